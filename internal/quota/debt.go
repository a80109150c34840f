package quota

import "time"

// FetchInDebt reports whether Take would throttle a fetch. It reserves nothing.
func (c *Client) FetchInDebt(now time.Time) bool {
	at := c.clock.ticks(now)
	if b := c.bucket(Fetch); b != nil && b.blocks(&c.slot, at) {
		return true
	}
	for _, l := range c.record.limits.binding.Load().limits[Fetch] {
		if l.isEnforced() && l.bucket.blocks(c.sharedFetch().slot(l), at) {
			return true
		}
	}
	return false
}

// blocks reports whether take would return a throttle. Unlike peek, it leaves the
// connection's slot unchanged.
func (b *bucket) blocks(slot *fetchSlot, now int64) bool {
	lim := b.limit.Load()
	if lim.isUnlimited() {
		return false
	}
	_, blocked := b.fetchDebt(slot, lim, lim.clampToBurst(b.zeroAt.Load(), now), now)
	return blocked
}
