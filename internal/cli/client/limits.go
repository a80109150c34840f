package client

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// LimitHint ends the message of a failure that a limit can cause.
const LimitHint = "a quota or a tenant's limit can cause this too; on kaasd, see kaasd tenant describe"

// A command notes a throttle once its throttles add up to noteThrottlesFrom, if it is still
// running after noteThrottleDelay. It does not wait for the throttle of its last response.
const (
	noteThrottlesFrom = time.Second
	noteThrottleDelay = 500 * time.Millisecond
)

// throttleNote tells the user once that the command is waiting for a throttle.
type throttleNote struct {
	notef func(format string, args ...any)

	mu     sync.Mutex
	total  time.Duration
	timer  *time.Timer
	closed bool
}

var (
	_ kgo.HookBrokerThrottle = (*throttleNote)(nil)
	_ kgo.HookClientClosed   = (*throttleNote)(nil)
)

func (n *throttleNote) OnBrokerThrottle(_ kgo.BrokerMetadata, throttle time.Duration, _ bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.total += throttle
	if n.total < noteThrottlesFrom || n.timer != nil {
		return
	}
	n.timer = time.AfterFunc(noteThrottleDelay, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if !n.closed {
			n.notef("throttled: the broker throttles this command, now for %v "+
				"(on kaasd, kaasd tenant describe and kaasd quota top name the limit)", throttle)
		}
	})
}

func (n *throttleNote) OnClientClosed(*kgo.Client) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
}

// connectProgress records how far any connection got. That tells a limit from a wrong address or login.
type connectProgress struct {
	accepted atomic.Bool // including the TLS handshake
	ready    atomic.Bool // ApiVersions and any SASL exchange have succeeded
}

var (
	_ kgo.HookBrokerWrite   = (*connectProgress)(nil)
	_ kgo.HookBrokerConnect = (*connectProgress)(nil)
)

func (p *connectProgress) OnBrokerWrite(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	p.accepted.Store(true)
}

func (p *connectProgress) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		p.ready.Store(true)
	}
}

// explainDisconnect says why the broker closes connections.
func (c *Cluster) explainDisconnect(p *connectProgress) string {
	mechanisms, _ := c.OptValue(kgo.SASL).([]sasl.Mechanism)
	if len(mechanisms) > 0 && p.ready.Load() {
		return "accepted the login and then closed the connection; the tenant has probably reached its max_connections " +
			"or its fair limit (see kaasd tenant describe)"
	}
	return disconnectReason
}

// explainTimeout returns the suffix of a "cannot reach" message.
func (c *Cluster) explainTimeout(p *connectProgress, err error) string {
	switch {
	case isDisconnect(err) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE):
		return ": the broker " + c.explainDisconnect(p)
	case p.ready.Load():
		return ": the broker responded at first, and then held the connection; a limit on request time probably throttles it " +
			"(see kaasd tenant describe), or the broker is overloaded or not ready"
	case p.accepted.Load():
		return explainDialError(err) + "; " + LimitHint
	}
	return explainDialError(err)
}
