package quota

import (
	"cmp"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// maxWork caps a single charge of request time.
const maxWork = time.Hour

// Work charges request handler time (KIP-124) to the client's quota and to its pool.
//
// As in Kafka, the quota throttles for quota.window.size.seconds at most, and its debt
// carries over for up to quota.window.num windows. The pool throttles for the whole debt.
// With a cap, each further connection would raise the pool's limit.
func (c *Client) Work(d time.Duration, now time.Time) bucket.Throttle {
	n, at := workUnits(d), c.clock.Ticks(now)
	return bucket.Larger(c.chargePoolWork(n, at), c.chargeOwn(model.Request, n, at))
}

// UnacknowledgedWork is Work for a Produce request with acks=0. As in Kafka, the client's own
// quota exempts it; the pool does not.
func (c *Client) UnacknowledgedWork(d time.Duration, now time.Time) bucket.Throttle {
	n := workUnits(d)
	c.enforcer.exemptNanos.Add(int64(n))
	return c.chargePoolWork(n, c.clock.Ticks(now))
}

// KeepAliveWork is Work for a request that keeps a group member alive. The pool caps its
// throttle and its debt as a quota does, so that heartbeats get through and cannot starve the
// pool's other requests. other is time left over from a request of another kind, whose debt
// has no cap.
func (c *Client) KeepAliveWork(d, other time.Duration, now time.Time) bucket.Throttle {
	at := c.clock.Ticks(now)
	longest := c.chargeOwn(model.Request, workUnits(d+other), at)
	if other > 0 {
		c.chargePoolWork(workUnits(other), at)
	}
	for _, l := range c.record.State.binding.Load().limits[model.Request] {
		t, _ := l.chargeUpTo(c.id, workUnits(d), c.enforcer.maxWorkDebt(), at)
		longest = bucket.Larger(t.AtMost(c.enforcer.maxWorkThrottle()), longest)
	}
	return longest
}

func (c *Client) chargePoolWork(n int, at int64) bucket.Throttle {
	t, _ := c.chargeAll(c.record.State.binding.Load().limits[model.Request], n, at)
	return t
}

func workUnits(d time.Duration) int { return int(min(max(d, 0), maxWork)) }

// maxWorkThrottle and maxWorkDebt return the caps of KeepAliveWork in ticks. A model that has no
// windows gets Kafka's defaults.
func (e *Enforcer) maxWorkThrottle() int64 {
	return bucket.ToTicks(cmp.Or(e.model.Rules[model.Request].MaxThrottle, model.DefaultWindows().Size))
}

func (e *Enforcer) maxWorkDebt() int64 {
	w := model.DefaultWindows()
	return bucket.ToTicks(cmp.Or(e.model.Rules[model.Request].MaxDebt, time.Duration(w.Num)*w.Size))
}

// HasRequestQuotas reports whether any quota or pool limits request time. If not, callers
// can skip measuring it.
func (e *Enforcer) HasRequestQuotas() bool {
	return e.hasRequestQuotas.Load() || e.shared.limitsRequests.Load()
}
