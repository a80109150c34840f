package server

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"kaasd/internal/limit"
)

// Options configures a Server. No option is reloadable.
type Options struct {
	Listeners []Listener // listeners; at least one
	// Advertise, if set, updates a listener's advertised address for each new connection.
	Advertise func(Listener) Listener
	// ContainerHost holds the source addresses of a container's published ports. These
	// clients are sent to localhost.
	ContainerHost []netip.Addr

	MaxConnections      int // max.connections; by default derived from ConnectionMemory
	MaxConnectionsPerIP int // max.connections.per.ip
	Handshakes          int // concurrent TLS handshakes across all listeners

	IdleTimeout  time.Duration // connections.max.idle.ms; 0 is no limit
	LoginTimeout time.Duration // from accept until Session.Established, including the TLS handshake
	WriteTimeout time.Duration // connections.write.timeout.ms
	DrainTimeout time.Duration // shutdown.timeout

	MaxRequestBytes  int   // socket.request.max.bytes; Session.Admit may be stricter
	MaxLoginBytes    int   // sasl.server.max.receive.size, until Session.Established
	RequestMemory    int64 // queued.max.request.bytes
	ConnectionMemory int64 // limit.Budgets.Connections; 0 is unlimited

	MaxPipelined int // responses per connection that may wait for fsync

	// ResetNewConnections sends a TCP reset in place of EOF if the broker stops or cannot
	// serve a connection's first requests, so that clients try another broker.
	ResetNewConnections bool

	Admitter Admitter // nil admits every connection
}

// DefaultOptions returns the defaults, without listeners.
func DefaultOptions() Options {
	return Options{
		MaxConnections:      math.MaxInt32,
		MaxConnectionsPerIP: math.MaxInt32,
		Handshakes:          512,
		IdleTimeout:         10 * time.Minute,
		LoginTimeout:        30 * time.Second,
		WriteTimeout:        30 * time.Second,
		DrainTimeout:        30 * time.Second,
		MaxRequestBytes:     100 << 20,
		MaxLoginBytes:       512 << 10,
		RequestMemory:       limit.NewBudgets(0).Requests,
		MaxPipelined:        5,
	}
}

// Estimated memory per connection in bytes. The TLS value lies between that of an idle
// connection and the worst case.
const (
	plaintextConnBytes = 8 << 10
	tlsConnBytes       = 32 << 10
)

// minConnections are allowed regardless of ConnectionMemory.
const minConnections = 64

func (o Options) hasMaxConnections() bool { return o.MaxConnections != DefaultOptions().MaxConnections }

// connectionLimit returns max.connections if set, and otherwise the number that fits in
// ConnectionMemory.
func (o Options) connectionLimit() int {
	if o.hasMaxConnections() || o.ConnectionMemory == 0 {
		return o.MaxConnections
	}
	cost := int64(plaintextConnBytes)
	if o.tlsListeners() > 0 {
		cost = tlsConnBytes
	}
	return int(min(max(o.ConnectionMemory/cost, minConnections), int64(o.MaxConnections)))
}

// Validate reports every invalid option.
func (o Options) Validate() error {
	errs := o.validateListeners()
	for _, c := range []struct {
		name    string
		value   int64
		minimum int64
	}{
		{"max.connections", int64(o.MaxConnections), 1},
		{"max.connections.per.ip", int64(o.MaxConnectionsPerIP), 1},
		// Each TLS accept loop holds a slot while it waits.
		{"concurrent handshakes", int64(o.Handshakes), int64(max(o.tlsListeners(), 1))},
		{"connections.max.idle.ms", o.IdleTimeout.Milliseconds(), 0},
		{"login timeout in ms", o.LoginTimeout.Milliseconds(), 1},
		{"connections.write.timeout.ms", o.WriteTimeout.Milliseconds(), 1},
		{"shutdown.timeout in ms", o.DrainTimeout.Milliseconds(), 0},
		{"socket.request.max.bytes", int64(o.MaxRequestBytes), 1},
		{"sasl.server.max.receive.size", int64(o.MaxLoginBytes), 1},
		{"queued.max.request.bytes", o.RequestMemory, 1 << 20},
		{"memory.limit", o.ConnectionMemory, 0},
		{"pipelined responses", int64(o.MaxPipelined), 1},
	} {
		if c.value < c.minimum {
			errs = append(errs, fmt.Errorf("%s %d: must be at least %d", c.name, c.value, c.minimum))
		}
	}
	return errors.Join(errs...)
}

var protocols = []Protocol{Plaintext, SASLPlaintext, SSL, SASLSSL}

func (o Options) tlsListeners() int {
	n := 0
	for _, l := range o.Listeners {
		if l.Protocol.TLS() {
			n++
		}
	}
	return n
}

func (o Options) validateListeners() []error {
	if len(o.Listeners) == 0 {
		return []error{errors.New("listeners: at least one is needed")}
	}
	var errs []error
	seen := map[string]bool{}
	for _, l := range o.Listeners {
		if l.Name == "" {
			errs = append(errs, fmt.Errorf("listeners: %q has no name", l.Address))
		}
		if seen[l.Name] {
			errs = append(errs, fmt.Errorf("listeners: duplicate name %s", l.Name))
		}
		seen[l.Name] = true
		if !slices.Contains(protocols, l.Protocol) {
			errs = append(errs, fmt.Errorf("listeners: %s: protocol %q is not one of %v", l.Name, l.Protocol, protocols))
		}
		if l.Protocol.TLS() != (l.TLS != nil) {
			errs = append(errs, fmt.Errorf("listeners: %s: certificates must be set for TLS protocols and only for those (protocol is %s)", l.Name, l.Protocol))
		}
		if err := checkAddress(l.Address); err != nil {
			errs = append(errs, fmt.Errorf("listeners: %s: %w", l.Name, err))
		}
	}
	return errs
}

func checkAddress(address string) error {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("address %q is not host:port", address)
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return fmt.Errorf("port %q of %q is not between 0 and 65535", port, address)
	}
	return nil
}
