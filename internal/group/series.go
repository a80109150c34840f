package group

import (
	"cmp"
	"slices"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/metric/series"
)

// abandonedAfter is the time without a commit after which the lag of an empty group no
// longer suggests an outage.
const abandonedAfter = 24 * time.Hour

// priority is a group's claim to its own series. Lower values come first.
type priority int

const (
	laggingWithMembers priority = iota
	laggingEmpty
	caughtUpWithMembers
	laggingAbandoned
	caughtUpEmpty
)

// peakLag ranks a series for series.Hold, because the lag of a healthy group is often zero.
type peakLag struct {
	records int64
	at      time.Time
}

// sample is one group at the time of a scrape.
type sample struct {
	Status
	label   string
	peak    peakLag
	hadSlot bool
}

// rank returns the group's priority and its score within it. Higher scores come first.
func (s *sample) rank(now time.Time) (priority, int64) {
	lagging, score := s.peak.records > 0, s.peak.records
	if s.hadSlot {
		score = 2*score + 1 // a series yields only to more than twice its lag
	}
	switch {
	case s.Members > 0 && lagging:
		return laggingWithMembers, score
	case s.Members > 0:
		return caughtUpWithMembers, score
	case !lagging:
		return caughtUpEmpty, s.LastCommit
	case now.Sub(time.UnixMilli(s.LastCommit)) < abandonedAfter:
		return laggingEmpty, s.LastCommit
	}
	return laggingAbandoned, s.LastCommit
}

// assignSlots returns the first maxSeries samples by rank, and then the others with the
// label kafka.OtherLabel.
func (m *Metrics) assignSlots(samples []sample, now time.Time) []sample {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range samples {
		s := &samples[i]
		var lag int64
		for _, t := range s.Topics {
			lag += t.unread()
		}
		s.peak, s.hadSlot = m.slots[s.Name]
		if lag >= s.peak.records || s.Members == 0 || now.Sub(s.peak.at) >= series.Hold {
			s.peak = peakLag{lag, now}
		}
	}
	compare := func(a, b sample) int {
		priorityA, scoreA := a.rank(now)
		priorityB, scoreB := b.rank(now)
		return cmp.Or(cmp.Compare(priorityA, priorityB), cmp.Compare(scoreB, scoreA), cmp.Compare(a.label, b.label))
	}
	var folded []sample
	own := series.Assign(m.maxSeries, slices.Values(samples), compare, func(s sample) {
		s.label = kafka.OtherLabel
		folded = append(folded, s)
	})
	m.slots = map[string]peakLag{}
	for _, s := range own {
		m.slots[s.Name] = s.peak
	}
	return append(own, folded...)
}
