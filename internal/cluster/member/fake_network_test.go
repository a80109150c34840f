package member

import (
	"context"
	"time"

	"kaasd/internal/cluster/peer"
	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
)

// route is how the other brokers reach one. A change replaces it.
type route struct {
	dial   peer.Outcome // of new calls
	end    peer.Outcome // of open calls; set before broken is closed
	broken chan struct{}
}

func newRoute(dial peer.Outcome) *route { return &route{dial: dial, broken: make(chan struct{})} }

// disconnect ends the open calls to the broker with one outcome, and gives later calls another.
func (b *testBroker) disconnect(open, later peer.Outcome) {
	old := b.route.Swap(newRoute(later))
	old.end = open
	close(old.broken)
}

func (b *testBroker) reconnect() { b.disconnect(peer.Answered, peer.Answered) }

func (b *testBroker) crash() {
	b.link.CutOff()
	b.disconnect(peer.Closed, peer.Refused)
}

// hold implements Options.Hold.
func (c *testCluster) hold(ctx context.Context, id kafka.BrokerID, d time.Duration) peer.Outcome {
	r := newRoute(peer.Refused)
	c.locked(func() {
		if b := c.brokers[id]; b != nil {
			r = b.route.Load()
		}
	})
	if r.dial == peer.Silent {
		ctxtime.Sleep(ctx, 5*time.Second)
	}
	if r.dial != peer.Answered {
		return r.dial
	}
	select {
	case <-time.After(d):
		return peer.Answered
	case <-r.broken:
		return r.end
	case <-ctx.Done():
		return peer.Silent
	}
}
