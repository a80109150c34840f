package peaks

import (
	"slices"
	"sort"
	"strings"
	"time"
)

// Snapshot is an immutable copy of some of one broker's peaks. Its times are Unix seconds.
type Snapshot struct {
	Trials  Trials
	Samples int // that this run has added; it is not stored

	at      int64
	since   int64 // when measuring began
	resetAt int64 // since, if earlier peaks could not be read
	lostOn  [Days]lostDay
	tables  [kinds]snapshotTable
	hasMore bool // users, after those that it has; see Page
}

type snapshotTable struct {
	evictedAt int64
	histories []history // by name, after Sort
}

// Selection names what a Snapshot must have. The zero value selects only the broker's own peaks.
type Selection struct {
	All          bool // names of all kinds, and the trials
	Users        []string
	ClientIDs    []string
	AllUsers     bool
	AllClientIDs bool
	Trials       bool
}

// Snapshot copies the selected names, and drops those whose days have all expired. It leaves the sorting to
// Sort, so that the caller can release its lock first.
func (t *Table) Snapshot(selected Selection) *Snapshot {
	s := &Snapshot{Samples: t.samples, at: t.unix, since: t.since, resetAt: t.resetAt, lostOn: t.lostOn}
	whole := [kinds]bool{Broker: true, Users: selected.AllUsers, ClientIDs: selected.AllClientIDs}
	for kind, named := range [kinds][]string{Users: selected.Users, ClientIDs: selected.ClientIDs} {
		from, to := &t.names[kind], &s.tables[kind]
		to.evictedAt = from.evictedAt
		add := func(m *measured) {
			if int64(m.activeAt) < oldest(t.unix) && m.highest(dayOf(t.unix)) == 0 {
				from.remove(m)
				return
			}
			h := m.history
			for k := range h.directions {
				h.directions[k].limited = slices.Clone(h.directions[k].limited)
			}
			to.histories = append(to.histories, h)
		}
		if selected.All || whole[kind] {
			to.histories = make([]history, 0, len(from.byName))
			for _, m := range from.byName {
				add(m)
			}
			continue
		}
		for _, name := range slices.Compact(slices.Sorted(slices.Values(named))) {
			if m := from.byName[name]; m != nil {
				add(m)
			}
		}
	}
	return s
}

// Sort completes the result of Table.Snapshot.
func (s *Snapshot) Sort() *Snapshot {
	for _, table := range s.tables {
		slices.SortFunc(table.histories, func(a, b history) int { return strings.Compare(a.name, b.name) })
	}
	return s
}

// search returns the position of the first history that is not before a name.
func (t *snapshotTable) search(name string) int {
	return sort.Search(len(t.histories), func(i int) bool { return t.histories[i].name >= name })
}

// pageUsers keeps a page below the size of a call between brokers, even with a full month and long names.
const pageUsers = 10_000

// Page returns the users from a name on, as far as one call between brokers can take them. Only the first page
// has the rest of s.
func (s *Snapshot) Page(from string) *Snapshot {
	page := *s
	if from != "" {
		page = Snapshot{}
	}
	users := s.tables[Users].histories[s.tables[Users].search(from):]
	page.tables[Users].histories = users[:min(len(users), pageUsers)]
	page.hasMore = len(users) > pageUsers
	return &page
}

// NextPage returns the argument of Page for the users that s lacks.
func (s *Snapshot) NextPage() (from string, found bool) {
	users := s.tables[Users].histories
	if !s.hasMore || len(users) == 0 {
		return "", false
	}
	return users[len(users)-1].name + "\x00", true
}

// Append adds the next page.
func (s *Snapshot) Append(page *Snapshot) {
	s.tables[Users].histories = append(s.tables[Users].histories, page.tables[Users].histories...)
	s.hasMore = page.hasMore && len(page.tables[Users].histories) > 0
}

// HasExpired reports whether something that was last saved at a time has none of the days that are kept.
func HasExpired(saved, now time.Time) bool { return saved.Unix() < oldest(now.Unix()) }
