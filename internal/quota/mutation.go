package quota

import "time"

// Mutate charges created or deleted partitions (KIP-599). Newer API versions are strict:
// while the bucket is in debt, Mutate charges nothing and returns false with the time to
// repay; otherwise it charges, possibly into debt, without a throttle. If strict is
// false it behaves like Charge.
func (c *Client) Mutate(partitions int, strict bool, now time.Time) (t Throttle, ok bool) {
	b := c.bucket(Mutation)
	switch {
	case b == nil:
		return c.enforcer.meters[Mutation].countUnlimited(partitions), true
	case strict:
		return b.tryCharge(minDebt, 0, partitions, c.clock.ticks(now))
	}
	return b.charge(partitions, c.clock.ticks(now)), true
}
