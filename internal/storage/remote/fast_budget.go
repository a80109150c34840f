package remote

import (
	"maps"
	"math"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

const (
	maxCopyBytes = 16 << 10
	copyOverhead = 64 // bytes that a copy costs beyond its batch

	// A tenant is busy once its copies take more than this part of the broker's rate.
	busyShare = 1.0 / 16

	// Streams and tenants that have not written for forgetAfter are dropped from the budget.
	forgetAfter = 10 * time.Second
)

// copyBudget decides which batches get a copy in etcd. It is a token bucket that holds one
// second of the broker's rate.
//
// Suppose that the rate is 1,000 kB/s. A topic that gets more than that, in batches of any size,
// gets no copies, because most of its batches would wait for the bucket anyway. A tenant that
// copies over 62 kB/s must leave 500 kB of tokens to the quieter tenants. Each of its topics also
// leaves half a second of its own traffic, so that the tenant's quieter topics are served first.
// The offset commits of a group count as a topic of the group's tenant.
type copyBudget struct {
	tokens     float64
	refilledAt time.Time

	streams  map[stream]recentBytes      // of all batches
	tenants  map[tenant.Name]recentBytes // of the copies
	prunedAt time.Time
}

// stream is a topic, or the commits of one group to the topic that all groups share.
type stream struct {
	topic kafka.TopicID
	group string
}

// recentBytes decays by 1/e each second, so under a steady load it equals the bytes per second.
type recentBytes struct {
	bytes float64
	at    time.Time
}

func (r recentBytes) plus(bytes float64, now time.Time) recentBytes {
	return recentBytes{r.bytes*math.Exp(-now.Sub(r.at).Seconds()) + bytes, now}
}

func newCopyBudget() copyBudget {
	return copyBudget{streams: map[stream]recentBytes{}, tenants: map[tenant.Name]recentBytes{}}
}

// count adds a batch to the traffic of its stream. Call it for every batch, and before take.
func (b *copyBudget) count(s stream, size int, now time.Time) {
	if now.Sub(b.prunedAt) >= forgetAfter {
		b.prunedAt = now
		forgetIdle(b.streams, now)
		forgetIdle(b.tenants, now)
	}
	b.streams[s] = b.streams[s].plus(float64(size), now)
}

func forgetIdle[K comparable](recent map[K]recentBytes, now time.Time) {
	maps.DeleteFunc(recent, func(_ K, r recentBytes) bool { return now.Sub(r.at) >= forgetAfter })
}

// take charges a copy of a batch, or returns why it gets none. rate is in bytes per second.
func (b *copyBudget) take(s stream, owner tenant.Name, size int, rate float64, now time.Time) Fallback {
	streamRate := b.streams[s].bytes
	switch {
	case size > maxCopyBytes:
		return fallbackSize
	case streamRate > rate:
		return fallbackTopicRate
	}
	b.tokens = min(rate, b.tokens+rate*now.Sub(b.refilledAt).Seconds())
	b.refilledAt = now

	cost := float64(size + copyOverhead)
	copied := b.tenants[owner].plus(cost, now)
	reserve := 0.0
	if copied.bytes > busyShare*rate {
		reserve = (rate + streamRate) / 2
	}
	if b.tokens-cost < reserve {
		return fallbackBudget
	}
	b.tokens -= cost
	b.tenants[owner] = copied
	return ""
}
