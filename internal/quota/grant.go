package quota

import (
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// Grant is a reservation that a fetch takes from the balance before it reads. Unless its
// Throttle mutes, the caller must call Settle exactly once.
type Grant struct {
	// Bytes is how much the fetch may return. The first batch is returned whole even if
	// it is larger.
	Bytes int
	// Throttle is set if the fetch must return an empty response. Nothing is reserved in
	// that case.
	Throttle bucket.Throttle

	client *Client
	kind   model.Kind
	own    bucket.Claim // on the client's quota; shared limits can make Bytes smaller
}

// Settle charges the size of the response and returns the throttle to announce. It
// refunds the unused reservation, or adds the excess to the debt. Pass 0 if the fetch
// found no data.
func (g Grant) Settle(used int, now time.Time) bucket.Throttle {
	c, at := g.client, g.client.clock.Ticks(now)
	var own, shared bucket.Throttle
	if g.own.Held() {
		own = g.own.Settle(&c.slot, used, at)
	} else {
		c.enforcer.meters[g.kind].CountUnlimited(used)
	}
	excess := 0
	if c.fetch != nil {
		shared, excess = c.fetch.client.settle(used, at)
	}
	c.countBytes(g.kind, used, excess, at)
	return bucket.Larger(shared, own)
}

// ReleaseSlots follows Settle. If topic rules throttle the connection, it frees the turns in the
// other limits that the connection will miss.
func (g Grant) ReleaseSlots(byRule bucket.Throttle) {
	if !byRule.Muted() {
		return
	}
	c := g.client
	if b := c.bucket(g.kind); b != nil {
		b.ReleaseSlot(&c.slot, byRule)
	}
	for _, l := range c.record.State.binding.Load().limits[g.kind] {
		l.bucket.ReleaseSlot(c.sharedFetch().slot(l), byRule)
	}
}
