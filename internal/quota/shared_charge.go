package quota

import (
	"slices"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// ChargeTopic charges n produced bytes to the rules that match a topic. Call it for
// each topic of a request, and then Charge for the whole request.
func (c *Client) ChargeTopic(topic string, n int, now time.Time) bucket.Throttle {
	limits := c.topicLimits(model.Produce, topic)
	if len(limits) == 0 {
		return bucket.Throttle{}
	}
	t, excess := c.chargeAll(limits, n, c.clock.Ticks(now))
	c.noteTopic(model.Produce, limits, excess)
	return t
}

// HasFetchTopicLimits reports whether TopicThrottle and FetchTopic can have an effect.
func (c *Client) HasFetchTopicLimits() bool {
	return c.record.State.binding.Load().topics[model.Fetch] != nil
}

// TopicThrottle returns how long a fetch must leave out a topic. It reserves nothing, and
// lets a new or quiet connection go on to FetchTopic.
// The caller mutes the connection only if all topics of the fetch must wait.
func (c *Client) TopicThrottle(topic string, now time.Time) (longest bucket.Throttle) {
	for _, l := range c.topicLimits(model.Fetch, topic) {
		if l.isEnforced() {
			longest = bucket.Larger(l.bucket.Peek(c.sharedFetch().slot(l), c.clock.Ticks(now)), longest)
		}
	}
	return longest
}

// IsUnderRule reports whether fetches of a topic are charged to the source of a TopicThrottle.
func (c *Client) IsUnderRule(topic string, rule *bucket.Bucket) bool {
	return slices.ContainsFunc(c.topicLimits(model.Fetch, topic), func(l *sharedLimit) bool { return l.bucket == rule })
}

// StartTopicSlot lets the connection use its next slot in the source of a TopicThrottle now.
func (c *Client) StartTopicSlot(rule *bucket.Bucket, now time.Time) {
	for l, slot := range c.sharedFetch().slots {
		if l.bucket == rule {
			slot.Start(c.clock.Ticks(now))
		}
	}
}

// FetchTopic reserves up to want bytes from the rules that match a topic, passes that
// limit to read, and charges the size that read returns. A first batch may exceed
// the limit. If the topic is in debt, FetchTopic returns false and does not call read.
// Call it between Take and Grant.Settle.
func (c *Client) FetchTopic(topic string, want int, now time.Time, read func(limit int) int) bool {
	limits := c.topicLimits(model.Fetch, topic)
	if len(limits) == 0 {
		read(want)
		return true
	}
	f, at := c.sharedFetch(), c.clock.Ticks(now)
	limit, t := f.reserve(&f.topics, limits, want, c.slot.Unread, at)
	used := 0
	if !t.Muted() {
		used = read(limit)
	}
	_, excess := f.topics.settle(used, at)
	c.noteTopic(model.Fetch, limits, excess)
	return !t.Muted()
}

func (c *Client) topicLimits(k model.Kind, topic string) []*sharedLimit {
	return c.record.State.binding.Load().topics[k].find(topic)
}

// noteTopic records the most specific rule of a topic and its observed excess.
func (c *Client) noteTopic(k model.Kind, limits []*sharedLimit, excess int) {
	if last := limits[len(limits)-1]; c.record.State.lastTopic[k].Load() != last {
		c.record.State.lastTopic[k].Store(last)
	}
	if excess > 0 {
		c.topicExcess.Add(int64(excess))
	}
}

// countBytes counts a request as usage, and charges it to an observed quota. Bytes that exceed several
// limits count once.
func (c *Client) countBytes(k model.Kind, n, excess int, now int64) {
	excess = max(excess, c.observe(k, n, now))
	if c.topicExcess.Load() > 0 {
		excess = max(excess, int(c.topicExcess.Swap(0)))
	}
	c.record.Bytes[k].Count(n, excess)
}

// chargeAll returns the longest throttle and the largest observed excess.
func (c *Client) chargeAll(limits []*sharedLimit, n int, now int64) (longest bucket.Throttle, excess int) {
	for _, l := range limits {
		t, over := l.chargeUpTo(c.id, n, bucket.MaxDebt, now)
		longest, excess = bucket.Larger(t, longest), max(excess, over)
	}
	return longest, excess
}

// sharedFetch is a connection's fetch state in shared limits.
type sharedFetch struct {
	binding        *binding // that slots belongs to
	slots          map[*sharedLimit]*bucket.Slot
	client, topics reservations // of Take and of FetchTopic
}

func (c *Client) sharedFetch() *sharedFetch {
	if c.fetch == nil {
		c.fetch = &sharedFetch{}
	}
	if b := c.record.State.binding.Load(); b != c.fetch.binding {
		c.fetch.binding, c.fetch.slots = b, map[*sharedLimit]*bucket.Slot{}
	}
	return c.fetch
}

func (f *sharedFetch) slot(l *sharedLimit) *bucket.Slot {
	if f.slots[l] == nil {
		f.slots[l] = &bucket.Slot{Firm: true}
	}
	return f.slots[l]
}

// reservation is a fetch's claim on one shared limit. It holds nothing if the
// limit is not enforced or is in debt.
type reservation struct {
	limit *sharedLimit
	slot  *bucket.Slot
	claim bucket.Claim
}

type reservations []reservation

// reserve takes up to want bytes from each limit. It returns the smallest grant and
// the longest throttle. The caller must settle into, even if it is throttled.
func (f *sharedFetch) reserve(into *reservations, limits []*sharedLimit, want, unread int, now int64) (granted int, longest bucket.Throttle) {
	for _, l := range limits {
		r := reservation{limit: l}
		if l.isEnforced() {
			r.slot = f.slot(l)
			r.slot.Unread = unread
			var t bucket.Throttle
			r.claim, t = l.bucket.Take(r.slot, want, now)
			l.reserve(int64(r.claim.Reserved))
			want = r.claim.Granted
			longest = bucket.Larger(t, longest)
		}
		*into = append(*into, r)
	}
	return want, longest
}

// settle charges used bytes to each limit and empties the list. Its results are those
// of chargeAll.
func (rs *reservations) settle(used int, now int64) (longest bucket.Throttle, excess int) {
	for _, r := range *rs {
		if r.claim.Held() {
			longest = bucket.Larger(r.claim.Settle(r.slot, used, now), longest)
			r.limit.count(used, 0)
			r.limit.reserve(-int64(r.claim.Reserved))
		} else if used > 0 {
			t, over := r.limit.chargeUpTo(0, used, bucket.MaxDebt, now)
			longest, excess = bucket.Larger(t, longest), max(excess, over)
		}
	}
	clear(*rs)
	*rs = (*rs)[:0]
	return longest, excess
}
