package fetch

import (
	"math/rand/v2"
	"time"

	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
)

// skipTopicsInDebt marks the partitions that a topic rule keeps out of the next read.
// It returns the shortest of their throttles, and reports whether all are marked.
// at returns the topic name and the mark of each of the n partitions.
func skipTopicsInDebt(c *request.Call, n int, at func(i int) (topic string, skipped *bool)) (shortest bucket.Throttle, all bool) {
	quotas := c.Quotas()
	limited := quotas.HasFetchTopicLimits()
	all = limited && n > 0
	var t bucket.Throttle
	var previous string
	for i := range n {
		topic, skipped := at(i)
		if limited && (i == 0 || topic != previous) {
			t, previous = quotas.TopicThrottle(topic, c.FetchTime), topic
		}
		*skipped = t.Muted()
		all = all && t.Muted()
		if t.Muted() && (!shortest.Muted() || t.Millis() < shortest.Millis()) {
			shortest = t
		}
	}
	return shortest, all
}

func (f *fetchCall) skipTopicsInDebt() (shortest bucket.Throttle, all bool) {
	f.startPassedTurns()
	shortest, all = skipTopicsInDebt(f.c, len(f.partitions), func(i int) (string, *bool) {
		return f.partitions[i].name, &f.partitions[i].skipped
	})
	noneReadable := all || len(f.partitions) == 0
	if !noneReadable || !f.session.Incremental() || !f.c.Quotas().HasFetchTopicLimits() {
		return shortest, all
	}
	if t := f.sessionThrottle(); t.Muted() {
		return t, true
	}
	return shortest, false
}

// sessionThrottle returns the shortest throttle among the topics of the session, including those
// that are idle. It stops at the first topic that is not in debt.
func (f *fetchCall) sessionThrottle() (shortest bucket.Throttle) {
	quotas, topics := f.c.Quotas(), f.c.Topics()
	f.session.EachTopic(func(name string, id kafka.TopicID) bool {
		if topic, ok := topics.TopicByID(id); ok && f.byID {
			name = topic.Name
		}
		t := quotas.TopicThrottle(name, f.c.FetchTime)
		if !t.Muted() || !shortest.Muted() || t.Millis() < shortest.Millis() {
			shortest = t
		}
		return t.Muted()
	})
	return shortest
}

// wakeAt returns the deadline, or the end of a topic's throttle if that is earlier.
func wakeAt(c *request.Call, deadline time.Time, t bucket.Throttle) time.Time {
	if end := c.FetchTime.Add(time.Duration(t.Millis()) * time.Millisecond); t.Muted() && end.Before(deadline) {
		return end
	}
	return deadline
}

// chargeTopics trims the records to the balances of their topic rules and charges
// them. It throttles the fetch only if all of its topics are then in debt.
func (f *fetchCall) chargeTopics() {
	if !f.c.Quotas().HasFetchTopicLimits() {
		return
	}
	if f.order == nil && f.turns.active() {
		f.orderByTurn()
	}
	for _, fp := range f.order {
		f.chargeTopic(fp)
	}
	if n := len(f.partitions); f.order == nil && n > 0 {
		// No turns are known yet, so start at a random partition. Unlike a shuffle, that costs
		// nothing when no rule cuts the response.
		first := rand.IntN(n)
		for i := range n {
			f.chargeTopic(&f.partitions[(first+i)%n])
		}
		if f.cut {
			f.orderByTurn()
		}
	}
	if t, all := f.skipTopicsInDebt(); all {
		f.c.AddThrottle(t)
	}
}

func (f *fetchCall) chargeTopic(fp *fetchPartition) {
	trim := func(limit int) int { return f.trim(fp, limit) }
	if fp.records != nil && !f.c.Quotas().FetchTopic(fp.name, fp.records.Size(), f.c.FetchTime, trim) {
		fp.skipped = true
		trim(0)
	}
	f.cut = f.cut || fp.skipped
}

// trim reduces a partition's records to limit bytes and returns their size. The first
// batch stays whole unless the partition is skipped.
func (f *fetchCall) trim(fp *fetchPartition, limit int) int {
	size := fp.records.Size()
	if size <= limit {
		return size
	}
	others := f.found - size
	fp.records.Release()
	fp.records, f.found = nil, 0
	if fp.err = f.readOne(fp, limit); fp.err != nil {
		fp.offsets = unknownOffsets
	}
	f.cut = true
	fp.short = false // it has used up what its rule allows
	size, f.found = f.found, f.found+others
	return size
}
