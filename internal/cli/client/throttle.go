package client

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/ctxtime"
)

// mutationTimeout limits the retries of one request that a mutation quota rejects.
const mutationTimeout = 5 * time.Minute

// throttles knows when the throttles that brokers have announced to a client end.
type throttles struct {
	mu  sync.Mutex
	end time.Time
}

var _ kgo.HookBrokerThrottle = (*throttles)(nil)

func (t *throttles) OnBrokerThrottle(_ kgo.BrokerMetadata, throttle time.Duration, _ bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end = time.Now().Add(max(throttle, time.Until(t.end)))
}

func (t *throttles) remaining() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return max(time.Until(t.end), 0)
}

// throttledConn does not count a throttle against the timeout of a response. kgo waits for a throttle
// before it sends, but an overlapping request is already waiting on the muted connection.
type throttledConn struct {
	net.Conn
	throttles *throttles
}

func (c throttledConn) SetReadDeadline(deadline time.Time) error {
	if deadline.After(time.Now()) { // other values cancel a read, or remove the deadline
		deadline = deadline.Add(c.throttles.remaining())
	}
	return c.Conn.SetReadDeadline(deadline)
}

// retryMutation repeats a request while a mutation quota rejects it with a short throttle. Overlapping
// requests can exceed a quota that one request for each round trip stays within.
func (c *Cluster) retryMutation(ctx context.Context, send func() error) error {
	for deadline := time.Now().Add(mutationTimeout); ; {
		err := send()
		if !errors.Is(err, kerr.ThrottlingQuotaExceeded) {
			return err
		}
		wait := max(c.throttles.remaining(), 10*time.Millisecond)
		if wait > timeout || time.Now().After(deadline) || !ctxtime.Sleep(ctx, wait) {
			return err
		}
	}
}
