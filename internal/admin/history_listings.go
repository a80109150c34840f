package admin

import (
	"cmp"
	"slices"
	"time"
)

// listingPause is the time between two listings, as a multiple of what one takes. Listing
// visits every partition and offset, so a large broker repeats a sample instead.
const listingPause = 200

// GroupLag is the lag of a group in a Sample, in records.
type GroupLag struct {
	Group string `json:"group"`
	Lag   int64  `json:"lag"`
}

// listingSampler derives the topics and groups of a Sample from their listings.
type listingSampler struct {
	listedAt, next time.Time
	counters       map[string][2]int64 // the bytes that each topic had received and sent at listedAt
	topics         []Rates
	groups         []GroupLag
}

func (l *listingSampler) sample(d *Deps, now time.Time) ([]Rates, []GroupLag) {
	if !now.Before(l.next) {
		start := time.Now()
		l.sampleTopics(d.Topics(), now)
		l.sampleGroups(d.Groups())
		l.next = now.Add(listingPause * time.Since(start))
	}
	return l.topics, l.groups
}

func (l *listingSampler) sampleTopics(topics []Topic, now time.Time) {
	seconds := now.Sub(l.listedAt).Seconds()
	counters := map[string][2]int64{}
	var rates []Rates
	for _, t := range topics {
		if t.ReceivedBytes == nil || t.SentBytes == nil {
			continue
		}
		counters[t.Name] = [2]int64{*t.ReceivedBytes, *t.SentBytes}
		before, known := l.counters[t.Name]
		received, sent := *t.ReceivedBytes-before[0], *t.SentBytes-before[1]
		if known && received >= 0 && sent >= 0 { // a topic that was created again starts at 0
			rates = append(rates, Rates{Topic: t.Name, Produce: float64(received) / seconds, Fetch: float64(sent) / seconds})
		}
	}
	slices.SortStableFunc(rates, func(a, b Rates) int { return cmp.Compare(b.Produce+b.Fetch, a.Produce+a.Fetch) })
	l.topics = boundedList(rates, Rates.nameBytes)
	l.counters = counters
	l.listedAt = now
}

func (l *listingSampler) sampleGroups(groups []Group) {
	lags := make([]GroupLag, len(groups))
	for i, g := range groups {
		lags[i] = GroupLag{g.Name, g.Lag}
	}
	slices.SortFunc(lags, func(a, b GroupLag) int { return cmp.Or(cmp.Compare(b.Lag, a.Lag), cmp.Compare(a.Group, b.Group)) })
	l.groups = boundedList(lags, func(g GroupLag) int { return len(g.Group) })
}
