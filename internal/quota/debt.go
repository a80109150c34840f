package quota

import (
	"time"

	"kaasd/internal/quota/model"
)

// FetchInDebt reports whether Take would throttle a fetch with a backlog. It reserves nothing.
func (c *Client) FetchInDebt(now time.Time) bool {
	at := c.clock.Ticks(now)
	if b := c.bucket(model.Fetch); b != nil && b.Blocks(&c.slot, at) {
		return true
	}
	for _, l := range c.record.State.binding.Load().limits[model.Fetch] {
		if l.isEnforced() && l.bucket.Blocks(c.sharedFetch().slot(l), at) {
			return true
		}
	}
	return false
}
