package quota

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// A search for an offset by time reads whole batches and returns a few bytes, so without a limit
// a client could keep the disk busy. Its size is known only afterwards, and its response cannot be
// cut, so one request can cause any debt. Fetches must not wait for that. Each fetch limit
// therefore has a second balance for searches, with the same rate and burst.
//
// The clients that owe it repay at equal parts of the rate, and each waits only for its own debt.
// A connection's first search is not throttled, so that a consumer can read from where it sought.

// maxSearchers is the number of clients with a debt of their own at one limit. Further ones share
// a debt, so that changing the client ID gains nothing.
const maxSearchers = 16

// searchBalances has the balances that are not full, by the bucket of their fetch limit.
type searchBalances struct {
	mu       sync.Mutex
	byBucket map[*bucket.Bucket]*searchBalance
}

type searchBalance struct {
	debts  []searchDebt
	at     int64 // ticks: when debts were last updated
	joined int   // new connections that did not wait for a debt
}

type searchDebt struct {
	client *clientRecord // nil for those beyond maxSearchers
	bytes  float64
}

// BeginSearch returns the wait before a request that searches topics, or nil. Like Join, it lets
// a few new connections pass during one debt. Only the connection's goroutine may call it.
func (c *Client) BeginSearch(topics []string, now time.Time) *Mute {
	c.repeatsSearch = c.hasSearched
	if t := c.searchWait(c.searchLimits(topics...), c.clock.Ticks(now)); t.Muted() {
		return c.mute(t)
	}
	return nil
}

func (c *Client) searchWait(limits []*bucket.Bucket, at int64) (longest bucket.Throttle) {
	all := &c.enforcer.searches
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, b := range limits {
		s := all.find(b, at)
		if s == nil {
			continue
		}
		t := s.throttle(b, c.record, at)
		if t.Muted() && !c.hasSearched && s.joined < bucket.MaxJoin {
			s.joined++
			continue
		}
		longest = bucket.Larger(t, longest)
	}
	return longest
}

// ChargeSearch charges the n bytes that a search has read after BeginSearch. Calls must not overlap.
func (c *Client) ChargeSearch(topic string, n int, now time.Time) (longest bucket.Throttle) {
	c.hasSearched = true
	c.record.Bytes[model.Fetch].Count(n, 0)
	limits, at := c.searchLimits(topic), c.clock.Ticks(now)
	all := &c.enforcer.searches
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, b := range limits {
		b.Drain(0, at) // an idle bucket would be evicted, and the debt with it
		s := all.find(b, at)
		if s == nil {
			s = all.add(b, at)
		}
		s.charge(c.record, n)
		if c.repeatsSearch {
			longest = bucket.Larger(s.throttle(b, c.record, at), longest)
		}
	}
	return longest
}

// searchLimits returns the distinct buckets that would throttle a fetch from topics.
func (c *Client) searchLimits(topics ...string) (buckets []*bucket.Bucket) {
	if b := c.bucket(model.Fetch); b != nil && b.IsLimited() {
		buckets = append(buckets, b)
	}
	add := func(limits []*sharedLimit) {
		for _, l := range limits {
			if l.isEnforced() && !slices.Contains(buckets, l.bucket) {
				buckets = append(buckets, l.bucket)
			}
		}
	}
	add(c.record.State.binding.Load().limits[model.Fetch])
	for _, topic := range topics {
		add(c.topicLimits(model.Fetch, topic))
	}
	return buckets
}

// find returns the current balance of a limit, or nil if it is full. The caller holds mu.
func (all *searchBalances) find(b *bucket.Bucket, now int64) *searchBalance {
	s := all.byBucket[b]
	if s == nil || s.repay(b, now) {
		return nil
	}
	return s
}

// add requires mu.
func (all *searchBalances) add(b *bucket.Bucket, now int64) *searchBalance {
	if all.byBucket == nil {
		all.byBucket = map[*bucket.Bucket]*searchBalance{}
	}
	all.byBucket[b] = &searchBalance{at: now}
	return all.byBucket[b]
}

func (all *searchBalances) drop(b *bucket.Bucket) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.byBucket, b)
}

// sweep forgets the balances that are full, or whose limit was removed.
func (all *searchBalances) sweep(now int64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.byBucket, func(b *bucket.Bucket, s *searchBalance) bool { return s.repay(b, now) })
}

// repay divides the bytes earned since the last call among the debts, and reports whether none is
// left. The rate is not divided among brokers, because their parts follow only the fetches.
func (s *searchBalance) repay(b *bucket.Bucket, now int64) (full bool) {
	if !b.IsLimited() {
		return true
	}
	if now-s.at > 0 {
		earned := bucket.ToSeconds(now-s.at) * b.ConfiguredRate()
		s.at = now
		slices.SortFunc(s.debts, func(a, b searchDebt) int { return cmp.Compare(a.bytes, b.bytes) })
		for i := range s.debts {
			paid := min(s.debts[i].bytes, earned/float64(len(s.debts)-i))
			s.debts[i].bytes -= paid
			earned -= paid
		}
		s.debts = slices.DeleteFunc(s.debts, func(d searchDebt) bool { return d.bytes <= 0 })
	}
	return len(s.debts) == 0
}

// debtOf returns the debt that a client's searches add to, or nil if they start one.
func (s *searchBalance) debtOf(client *clientRecord) *searchDebt {
	var shared *searchDebt
	for i := range s.debts {
		switch d := &s.debts[i]; d.client {
		case client:
			return d
		case nil:
			shared = d
		}
	}
	if len(s.debts) <= maxSearchers {
		return nil
	}
	return shared
}

func (s *searchBalance) charge(client *clientRecord, n int) {
	if d := s.debtOf(client); d != nil {
		d.bytes += float64(n)
		return
	}
	hasShared := slices.ContainsFunc(s.debts, func(d searchDebt) bool { return d.client == nil })
	if len(s.debts) >= maxSearchers && !hasShared {
		client = nil
	}
	s.debts = append(s.debts, searchDebt{client, float64(n)})
}

// throttle lasts until the client's debt is repaid, or until the burst covers all debts.
func (s *searchBalance) throttle(b *bucket.Bucket, client *clientRecord, now int64) bucket.Throttle {
	own := s.debtOf(client)
	if own == nil {
		return bucket.Throttle{}
	}
	var total, alongside float64
	for _, d := range s.debts {
		total += d.bytes
		alongside += min(d.bytes, own.bytes)
	}
	rate := b.ConfiguredRate()
	return b.ThrottleFor(min(alongside/rate, total/rate-b.Burst().Seconds()), now)
}
