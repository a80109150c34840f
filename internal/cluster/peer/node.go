package peer

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// Options configure a Node. None of them can be reloaded.
type Options struct {
	// Self is node.id.
	Self kafka.BrokerID
	// Listen is cluster.listen, as host:port. Port 0 picks a free port.
	Listen string
	// Advertise is cluster.advertise, as host:port. The default is the bound
	// address. A wildcard host becomes the host name, and port 0 the bound port.
	Advertise string

	// Bind and Dial, if set, replace the operating system's network in tests.
	Bind func(network, address string) (net.Listener, error)
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Directory lists the registered brokers. Its methods must be safe for
// concurrent use and must not block.
type Directory interface {
	// Peer returns the address and certificate fingerprint of a broker.
	Peer(id kafka.BrokerID) (address, fingerprint string, ok bool)
	// IsMember reports whether any broker has the fingerprint.
	IsMember(fingerprint string) bool
}

// Node serves and sends the calls of one broker. It is safe for concurrent use.
type Node struct {
	self        kafka.BrokerID
	address     string
	certificate tls.Certificate
	listener    net.Listener
	dial        func(ctx context.Context, network, address string) (net.Conn, error)
	log         *zap.Logger
	logLimit    limit.LogLimiter
	metrics     *metrics
	serving     sync.WaitGroup // running handlers of remote calls

	mu        sync.RWMutex
	directory Directory // nil until SetDirectory
	handlers  map[string]handler
	clients   map[kafka.BrokerID]*client
	closed    bool
}

// Listen binds the address and creates the node's certificate. The caller must
// call Run or Close.
func Listen(opts Options, log *zap.Logger, reg prometheus.Registerer) (*Node, error) {
	certificate, err := newCertificate()
	if err != nil {
		return nil, fmt.Errorf("create the peer certificate: %w", err)
	}
	if opts.Bind == nil {
		opts.Bind = net.Listen
	}
	if opts.Dial == nil {
		opts.Dial = (&net.Dialer{Timeout: connectTimeout}).DialContext
	}
	listener, err := opts.Bind("tcp", opts.Listen)
	if err != nil {
		return nil, fmt.Errorf("cluster.listen: %w", err)
	}
	address, err := advertisedAddress(opts.Advertise, listener.Addr().(*net.TCPAddr))
	if err != nil {
		_ = listener.Close()
		return nil, fmt.Errorf("cluster.advertise: %w", err)
	}
	n := &Node{
		self:        opts.Self,
		address:     address,
		certificate: certificate,
		listener:    listener,
		dial:        opts.Dial,
		log:         log,
		metrics:     newMetrics(reg),
		handlers:    map[string]handler{},
		clients:     map[kafka.BrokerID]*client{},
	}
	hold.Handle(n, serveHold)
	return n, nil
}

func advertisedAddress(configured string, bound *net.TCPAddr) (string, error) {
	if configured == "" {
		configured = bound.String()
	}
	host, port, err := net.SplitHostPort(configured)
	if err != nil {
		return "", err
	}
	if port == "0" {
		port = strconv.Itoa(bound.Port)
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		if host, err = os.Hostname(); err != nil {
			return "", err
		}
	}
	return net.JoinHostPort(host, port), nil
}

// Self returns the ID of this broker.
func (n *Node) Self() kafka.BrokerID { return n.self }

// Address returns the host:port at which other brokers reach this one.
func (n *Node) Address() string { return n.address }

// Fingerprint returns the SHA-256 of the node's certificate, in hex.
func (n *Node) Fingerprint() string { return fingerprintOf(n.certificate.Certificate[0]) }

// SetDirectory sets the source of addresses and fingerprints. Until then the
// node can call only itself and rejects all callers.
func (n *Node) SetDirectory(d Directory) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.directory = d
}

func (n *Node) currentDirectory() Directory {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.directory
}

// Close releases the listener and idle connections. Later remote calls fail.
// Run closes the node itself; closing it again has no effect.
func (n *Node) Close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	_ = n.listener.Close()
	for _, c := range n.clients {
		c.transport.CloseIdleConnections()
	}
	clear(n.clients)
}
