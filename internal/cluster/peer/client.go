package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

const (
	connectTimeout = 5 * time.Second
	idleTimeout    = 2 * time.Minute
	pingInterval   = 3 * time.Second
)

var errOtherCertificate = errors.New("not the one that the broker registered")

// keepAlive detects a peer that is paused or cut off, and fails its calls.
func keepAlive() *http.HTTP2Config {
	return &http.HTTP2Config{SendPingTimeout: pingInterval, PingTimeout: connectTimeout}
}

// client holds the connections to one process.
type client struct {
	address, fingerprint string
	transport            *http.Transport
}

func (n *Node) newClient(address, fingerprint string) *client {
	return &client{address: address, fingerprint: fingerprint, transport: &http.Transport{
		DialContext:         n.dial,
		TLSHandshakeTimeout: connectTimeout,
		IdleConnTimeout:     idleTimeout,
		DisableCompression:  true,
		ForceAttemptHTTP2:   true,
		HTTP2:               keepAlive(),
		TLSClientConfig: &tls.Config{
			MinVersion:         tls.VersionTLS13,
			Certificates:       []tls.Certificate{n.certificate},
			InsecureSkipVerify: true, // VerifyConnection pins the certificate instead.
			VerifyConnection: func(state tls.ConnectionState) error {
				if remoteFingerprint(&state) != fingerprint {
					return fmt.Errorf("the certificate at %s is %w (check its cluster.advertise)", address, errOtherCertificate)
				}
				return nil
			},
		},
	}}
}

// client returns the client for the broker's current registration.
func (n *Node) client(broker kafka.BrokerID) (*client, error) {
	directory := n.currentDirectory()
	if directory == nil {
		return nil, errors.New("this broker has not joined the cluster")
	}
	address, fingerprint, registered := directory.Peer(broker)

	n.mu.Lock()
	defer n.mu.Unlock()
	if c := n.clients[broker]; c != nil {
		if registered && c.address == address && c.fingerprint == fingerprint {
			return c, nil
		}
		c.transport.CloseIdleConnections()
		delete(n.clients, broker)
	}
	switch {
	case n.closed:
		return nil, net.ErrClosed
	case !registered:
		return nil, errors.New("not registered")
	}
	c := n.newClient(address, fingerprint)
	n.clients[broker] = c
	return c, nil
}

// call runs a method on another broker. req and resp are pointers.
func (n *Node) call(ctx context.Context, broker kafka.BrokerID, method string, req, resp any) (err error) {
	defer func(start time.Time) { n.metrics.observe(method, err, time.Since(start)) }(time.Now())
	request, err := encode(req)
	if err != nil {
		return err
	}
	c, err := n.client(broker)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	status, body, err := c.post(ctx, pathPrefix+method, request)
	if err != nil {
		if !errors.Is(ctx.Err(), context.Canceled) {
			n.logUnreachable(broker, c.address, err)
		}
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return parseResponse(status, body, resp)
}

func (c *client) post(ctx context.Context, path string, request []byte) (status int, body []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+c.address+path, bytes.NewReader(request))
	if err != nil {
		return 0, nil, err
	}
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(http.MaxBytesReader(nil, resp.Body, maxBodyBytes))
	return resp.StatusCode, body, err
}

func parseResponse(status int, body []byte, resp any) error {
	switch status {
	case http.StatusOK:
		return decode(body, resp)
	case statusFailed:
		var f failure
		if err := decode(body, &f); err != nil {
			return err
		}
		return kafka.Errorf(f.Code, "%s", f.Message)
	default:
		return fmt.Errorf("%w: HTTP status %d: %.200s", ErrUnavailable, status, bytes.TrimSpace(body))
	}
}

func (n *Node) logUnreachable(broker kafka.BrokerID, address string, err error) {
	if suppressed, ok := n.logLimit.Allow("call", strconv.Itoa(int(broker)), time.Now()); ok {
		n.log.Warn("cannot reach a broker (if it is running, check its cluster.listen and cluster.advertise)",
			zap.Int32("broker", int32(broker)), zap.String("address", address),
			zap.Error(err), limit.Suppressed(suppressed))
	}
}
