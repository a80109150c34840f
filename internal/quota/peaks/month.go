package peaks

import (
	"slices"
	"sort"
	"strings"
	"time"

	"kaasd/internal/quota/model"
)

// Month is the peaks of all brokers, including those that have left.
type Month struct {
	Now       time.Time
	Snapshots []*Snapshot
	Brokers   int  // that are live; 0 on a single node
	IsShared  bool // they share each quota: quota.scope=cluster
	Missing   bool // the latest peaks of a live broker
}

// Since returns when the earliest of the days that are kept was first measured.
func (m *Month) Since() time.Time {
	since := m.Now.Unix()
	for _, s := range m.Snapshots {
		since = min(since, s.since)
	}
	return time.Unix(max(since, oldest(m.Now.Unix())), 0).UTC()
}

// IsIncomplete reports whether a broker has evicted names of a kind.
func (m *Month) IsIncomplete(kind Kind) bool {
	return slices.ContainsFunc(m.Snapshots, func(s *Snapshot) bool { return s.tables[kind].evictedAt >= oldest(m.Now.Unix()) })
}

// IncompleteTables names the tables that lack entries.
func (m *Month) IncompleteTables() (tables []string) {
	for kind := range kinds {
		if m.IsIncomplete(kind) {
			tables = append(tables, kind.String())
		}
	}
	if slices.ContainsFunc(m.Snapshots, func(s *Snapshot) bool { return s.Trials.DroppedAt >= oldest(m.Now.Unix()) }) {
		tables = append(tables, "observed_quotas")
	}
	return tables
}

// Names returns the names of a kind that have a prefix, in order.
func (m *Month) Names(kind Kind, prefix string) (names []string) {
	for _, s := range m.Snapshots {
		table := &s.tables[kind]
		for i := table.search(prefix); i < len(table.histories) && strings.HasPrefix(table.histories[i].name, prefix); i++ {
			if h := &table.histories[i]; int64(h.activeAt) >= oldest(m.Now.Unix()) {
				names = append(names, h.name)
			}
		}
	}
	if len(m.Snapshots) > 1 {
		slices.Sort(names)
	}
	return slices.Compact(names)
}

// Trial returns what all brokers have counted for one token bucket, under the value of quota.
func (m *Month) Trial(key TrialKey, quota Trial) (sum Trial) {
	for _, s := range m.Snapshots {
		if t := s.Trials.ByKey[key]; t.IsOf(quota) {
			sum = sum.Plus(t)
		}
	}
	return sum
}

// Trials yields those of each broker.
func (m *Month) Trials(yield func(TrialKey, Trial) bool) {
	for _, s := range m.Snapshots {
		for key, t := range s.Trials.ByKey {
			if !yield(key, t) {
				return
			}
		}
	}
}

// Traffic is what the brokers know of the clients of one token bucket.
type Traffic struct {
	month *Month
	parts []part
	names int
	// MayLack is set if a broker may have evicted some of it.
	MayLack bool
	// HasOthers is set if it includes clients that another quota limits.
	HasOthers bool
}

type part struct {
	*history
	of *Snapshot
}

// Of returns the traffic of some names together.
func (m *Month) Of(kind Kind, names ...string) Traffic {
	t := Traffic{month: m, names: len(names)}
	for _, s := range m.Snapshots {
		table := &s.tables[kind]
		for _, name := range names {
			evictedAt := table.evictedAt
			if i := table.search(name); i < len(table.histories) && table.histories[i].name == name {
				t.parts = append(t.parts, part{&table.histories[i], s})
				evictedAt = int64(table.histories[i].evictedAt)
			}
			t.MayLack = t.MayLack || evictedAt >= oldest(m.Now.Unix())
		}
	}
	return t
}

// IsEmpty reports whether no broker has the traffic.
func (t Traffic) IsEmpty() bool { return len(t.parts) == 0 }

// User returns the only user of a client ID.
func (t Traffic) User() (user string, isOnly bool) {
	if len(t.parts) == 0 {
		return "", false
	}
	user = t.parts[0].user
	return user, !slices.ContainsFunc(t.parts, func(p part) bool { return p.isShared || p.user != user })
}

// since returns from when on all brokers have the traffic.
func (t Traffic) since() int64 {
	now := t.month.Now.Unix()
	since := now
	for _, p := range t.parts {
		since = min(since, int64(p.firstAt))
	}
	for _, s := range t.month.Snapshots {
		since = max(since, s.resetAt)
	}
	return min(max(since, oldest(now)), now)
}

// combined is one day of all parts of a Traffic.
type combined struct {
	highest, sum [len(Spans)]float64 // of the parts
	proven       [len(Spans)]float64 // some part has reached this
	lost         [len(Spans)]float32
	throttled    bool
	estimated    bool    // see isEstimated
	muted        float32 // seconds
}

func (d *combined) hasTraffic() bool { return d.highest[secondSpan] > 0 || d.throttled }

// days returns the days that are kept, oldest first.
func (t Traffic) days(k model.Kind) (days [Days]combined) {
	today := dayOf(t.month.Now.Unix())
	for _, p := range t.parts {
		for i, one := range p.directions[k].days(today) {
			d := &days[i]
			d.throttled = d.throttled || one.flags&wasThrottled != 0
			d.estimated = d.estimated || one.flags&isEstimated != 0
			lost := &p.of.lostOn[one.number%Days]
			for span, l := range one.peaks {
				d.highest[span] = max(d.highest[span], l.most())
				d.sum[span] += l.most()
				if one.flags&isEstimated == 0 && lost.Number == one.number {
					d.proven[span] = max(d.proven[span], l.least())
					d.lost[span] = max(d.lost[span], lost.Seconds[span])
				}
			}
		}
		for _, l := range p.directions[k].limited {
			if i, isKept := position(l.number, today); isKept {
				days[i].muted = max(days[i].muted, l.muted)
			}
		}
	}
	return days
}

// need returns the most that one token bucket can have been charged.
func (t Traffic) need(d *combined, span int) float64 {
	if t.month.IsShared || t.names > 1 {
		return d.sum[span]
	}
	return d.highest[span]
}

// spanFor returns the position of the longest span that a burst covers on one broker, or -1.
func (m *Month) spanFor(burst time.Duration) int {
	seconds := burst.Seconds()
	if m.IsShared {
		seconds /= float64(max(m.Brokers, 1))
	}
	return sort.Search(len(Spans), func(i int) bool { return Spans[i] > seconds }) - 1
}
