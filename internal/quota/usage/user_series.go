package usage

import (
	"cmp"
	"maps"

	"kaasd/internal/kafka"
	"kaasd/internal/metric/series"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// userSeries sums the clients of one user that have no series of their own.
type userSeries struct {
	name     string
	total    Values
	counters [model.Directions + 1]series.Counter[bucket.Counts]
	exported bool
	usedAt   int64 // ticks
	since    int64 // ticks: when it was first exported, or 0
}

// weight counts a user that has a series double, so that similar users do not take turns.
func (u *userSeries) weight() float64 {
	weight := 1 + u.total.Bytes(model.Produce) + u.total.Bytes(model.Fetch)
	if u.exported {
		return weight * oldSeriesAdvantage
	}
	return weight
}

// foldedFor returns the sum to which a client of user adds if it has no series.
func (t *Table[T]) foldedFor(user string, now int64) *Values {
	u := t.users[user]
	if u == nil {
		if len(t.users) >= t.capacity {
			return &t.folded
		}
		u = &userSeries{name: user}
		t.users[user] = u
	}
	u.usedAt = now
	return &u.total
}

// scrapeUsers gives n users a series for their folded clients, and sums the rest in t.folded.
func (t *Table[T]) scrapeUsers(s *Scrape, n int, now int64) {
	update := func(u *userSeries, exported bool) {
		u.exported = exported
		for i := range u.counters {
			u.counters[i].Update(u.total.counts[i], exported, &t.folded.counts[i])
		}
	}
	fold := func(u *userSeries) {
		update(u, false)
		t.folded.Connections += u.total.Connections
	}
	heaviest := func(a, b *userSeries) int {
		return cmp.Or(cmp.Compare(b.weight(), a.weight()), cmp.Compare(a.name, b.name))
	}
	for _, u := range series.Assign(n, maps.Values(t.users), heaviest, fold) {
		update(u, true)
		u.since = cmp.Or(u.since, now)
		gauges := Values{Connections: u.total.Connections, Since: u.since}
		s.add(Key{kafka.Label(u.name), kafka.OtherLabel}, gauges, &u.counters)
	}
	for name, u := range t.users {
		u.total.Connections = 0
		if bucket.Age(u.usedAt, now) > series.Hold {
			delete(t.users, name)
		}
	}
}
