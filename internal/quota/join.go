package quota

import (
	"slices"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// Join decides whether a new connection must wait before its first request of
// kind k is read. Requests are charged even in debt, so without this a client
// could evade its quota by reconnecting for each one. size is what the request
// will be charged, or 0 if that is unknown. Join charges and announces nothing,
// and returns nil if the connection may proceed.
//
// A held connection waits for the debt that exists when it arrives. Held
// connections are released one by one, in order, at the bucket's rate; but see
// Mute.AllowOvertaking. For Request they do not queue, because that throttle is capped at one window;
// but see JoinPoolWork.
// A pool or topic rule does not hold a request that fits into an equal part of it.
// A produce quota does not hold a small one.
// Topic rules are separate; see JoinTopic.
func (c *Client) Join(k model.Kind, size int, now time.Time) *Mute {
	if c.rejected != nil {
		return nil // its first request closes it
	}
	at, maxWait := c.clock.Ticks(now), bucket.MaxDebt
	if k == model.Request {
		maxWait = c.enforcer.maxWorkThrottle()
	}
	var longest *Mute
	if b := c.bucket(k); b != nil {
		longest = c.join(b, size, k == model.Produce, maxWait, at)
	}
	if k >= sharedKinds {
		return longest
	}
	return LongerMute(longest, c.joinShared(c.record.State.binding.Load().limits[k], size, maxWait, now), now)
}

// JoinPoolWork is Join for the first request that Work charges. It waits for the whole debt
// of the pool's request time.
func (c *Client) JoinPoolWork(now time.Time) *Mute {
	if c.rejected != nil {
		return nil
	}
	return c.joinShared(c.record.State.binding.Load().limits[model.Request], 0, bucket.MaxDebt, now)
}

// HasProduceTopicLimits reports whether MustJoinTopic can return true.
func (c *Client) HasProduceTopicLimits() bool {
	return c.record.State.binding.Load().topics[model.Produce] != nil
}

// MustJoinTopic reports whether a topic has a produce rule that the connection has not joined.
func (c *Client) MustJoinTopic(topic string) bool {
	return slices.ContainsFunc(c.topicLimits(model.Produce, topic), func(l *sharedLimit) bool { return !c.joined[l] })
}

// JoinTopic is Join for the rules of a topic that the connection is about to produce to.
// It joins each rule once.
func (c *Client) JoinTopic(topic string, size int, now time.Time) *Mute {
	if c.rejected != nil {
		return nil
	}
	if c.joined == nil {
		c.joined = map[*sharedLimit]bool{}
	}
	var unjoined []*sharedLimit
	for _, l := range c.topicLimits(model.Produce, topic) {
		if !c.joined[l] {
			c.joined[l] = true
			unjoined = append(unjoined, l)
		}
	}
	return c.joinShared(unjoined, size, bucket.MaxDebt, now)
}

// joinShared returns the longest mute among limits. A looser limit that holds the connection
// would release it at its own rate, past a tighter one.
func (c *Client) joinShared(limits []*sharedLimit, size int, maxWait int64, now time.Time) (longest *Mute) {
	at := c.clock.Ticks(now)
	for _, l := range limits {
		if !l.isEnforced() {
			continue
		}
		maySpare := l.sparesLightConnections() && l.bucket.Debt(at) > 0
		if maySpare && l.parts.admit(l.bucket, c.id, l.bucket.SizeOrAverage(size), at) {
			continue
		}
		longest = LongerMute(longest, c.join(l.bucket, size, false, maxWait, at), now)
	}
	return longest
}

// LongerMute returns the longer of two mutes and ends the other. Either may be nil.
func LongerMute(a, b *Mute, now time.Time) *Mute {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	case a.Remaining(now) < b.Remaining(now):
		a, b = b, a
	}
	a.state.Replace(&b.state)
	b.Done()
	return a
}

func (c *Client) join(b *bucket.Bucket, size int, spareSmall bool, maxWait, at int64) (m *Mute) {
	b.Join(size, spareSmall, maxWait, at, func(t bucket.Throttle) *bucket.Mute {
		m = c.mute(t)
		return &m.state
	})
	return m
}
