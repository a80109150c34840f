package quota

import (
	"slices"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// ChargeLetters is ChargeTopic and Charge for n bytes of dead letters. Under each limit, they wait for
// its debt or for their part of its rate, whichever is shorter; see bucket.Throttle.ForLetters.
func (c *Client) ChargeLetters(topic string, n int, now time.Time) bucket.Throttle {
	at := c.clock.Ticks(now)
	longest := c.chargeOwn(model.Produce, n, at)
	if longest.Muted() {
		longest = longest.ForLetters(n)
	}
	excess := 0
	for _, l := range c.produceLimits(topic) {
		t, over := l.charge(n, bucket.MaxDebt, at)
		if t.Muted() {
			t = l.parts.shortenLetters(t, n)
		}
		longest = bucket.Larger(t, longest)
		excess = max(excess, over)
	}
	if rules := c.topicLimits(model.Produce, topic); len(rules) > 0 {
		c.noteTopic(model.Produce, rules, 0)
	}
	c.countBytes(model.Produce, n, excess, at)
	return longest
}

// JoinLetters is Join and JoinTopic for a Client that calls ChargeLetters. It does not queue behind
// held connections.
func (c *Client) JoinLetters(topic string, size int, now time.Time) *Mute {
	at := c.clock.Ticks(now)
	var longest bucket.Throttle
	if b := c.bucket(model.Produce); b != nil {
		longest = b.JoinLetters(size, at)
	}
	for _, l := range c.produceLimits(topic) {
		if l.isEnforced() {
			longest = bucket.Larger(l.bucket.JoinLetters(size, at), longest)
		}
	}
	if !longest.Muted() {
		return nil
	}
	return c.mute(longest)
}

// produceLimits returns the shared limits that a write to a topic is charged to.
func (c *Client) produceLimits(topic string) []*sharedLimit {
	return slices.Concat(c.record.State.binding.Load().limits[model.Produce], c.topicLimits(model.Produce, topic))
}
