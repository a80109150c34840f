package group

import (
	"cmp"
	"slices"
	"time"

	"kaasd/internal/kafka"
)

const (
	// lagHold is how long a series keeps the priority of its peak lag. The lag of a
	// healthy group is often zero, and a series with gaps resets alerts.
	lagHold = 20 * time.Minute
	// abandonedAfter is the time without a commit after which the lag of an empty
	// group no longer suggests an outage.
	abandonedAfter = 24 * time.Hour
)

// priority is a group's claim to its own series. Lower values come first.
type priority int

const (
	laggingWithMembers priority = iota
	laggingEmpty
	caughtUpWithMembers
	laggingAbandoned
	caughtUpEmpty
)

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

// assignSlots sorts samples by rank and labels those beyond maxSeries kafka.OtherLabel.
func (m *Metrics) assignSlots(samples []sample, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range samples {
		s := &samples[i]
		var lag int64
		for _, t := range s.Topics {
			lag += t.Lag
		}
		s.peak, s.hadSlot = m.slots[s.Name]
		if lag >= s.peak.records || s.Members == 0 || now.Sub(s.peak.at) >= lagHold {
			s.peak = peakLag{lag, now}
		}
	}
	slices.SortFunc(samples, func(a, b sample) int {
		priorityA, scoreA := a.rank(now)
		priorityB, scoreB := b.rank(now)
		return cmp.Or(cmp.Compare(priorityA, priorityB), cmp.Compare(scoreB, scoreA), cmp.Compare(a.label, b.label))
	})
	m.slots = map[string]peakLag{}
	for i, s := range samples {
		if i < m.maxSeries {
			m.slots[s.Name] = s.peak
		} else {
			samples[i].label = kafka.OtherLabel
		}
	}
}
