package peaks

import (
	"cmp"
	"math"
	"slices"
	"time"
	"unsafe"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// Kind is a kind of name. Each has a table of its own.
type Kind uint8

// The kinds of name. The broker's is empty.
const (
	Broker Kind = iota
	Users
	ClientIDs
	Applications
	kinds
)

func (k Kind) String() string {
	return [kinds]string{"broker", "users", "client_ids", "applications"}[k]
}

// Client has the names under which a client's traffic counts.
type Client struct{ User, ClientID, Application string }

// Sample is what one client has counted in one direction since its previous sample.
type Sample struct {
	Bytes, Excess int64
	Muted         time.Duration
	Throttled     bool // lately
}

// Table measures the peaks of one broker. It is not safe for concurrent use.
type Table struct {
	// HasQuota returns a test for the names of a kind that are evicted last. It may be nil.
	HasQuota func(Kind) func(name string) bool

	since, resetAt int64 // see Snapshot
	unix           int64 // the time of day of the latest sample
	samples        int   // see Snapshot
	names          [kinds]names

	second  uint32 // the number of the second in progress
	beganAt int64  // ticks: when that began
	now     int64  // ticks of the latest sample
	lost    [len(Spans)]float64
	lostOn  [Days]lostDay // by day number modulo Days
}

// lostDay is the highest value of Table.lost on one day; see the package comment.
type lostDay struct {
	Number  uint16
	Seconds [len(Spans)]float32
}

// names holds as many names as fit into its memory.
type names struct {
	byName          map[string]*measured
	bytes, maxBytes int
	evictedAt       int64
}

// measured is a history and its moving averages.
type measured struct {
	history
	live [model.Directions]struct {
		averages [len(Spans)]float64
		second   uint32
		muted    float32 // the longest mute among the samples of one time, in seconds
		mutedAt  int64   // ticks: that time
	}
}

func (m *measured) bytes() int {
	const mapSlot = 40
	n := mapSlot + len(m.name) + int(unsafe.Sizeof(*m))
	for k := range m.directions {
		d := &m.directions[k]
		n += cap(d.past)*int(unsafe.Sizeof(day{})) + cap(d.limited)*int(unsafe.Sizeof(limitedDay{}))
	}
	return n
}

// NewTable returns a table that takes at most about the given bytes. Users get most, because most quotas are theirs.
func NewTable(bytes int, wall time.Time) *Table {
	t := &Table{since: wall.Unix(), unix: wall.Unix()}
	for k, maxBytes := range [kinds]int{Broker: math.MaxInt, Users: bytes / 5 * 4, ClientIDs: bytes / 10, Applications: bytes / 10} {
		t.names[k] = names{byName: map[string]*measured{}, maxBytes: maxBytes}
	}
	return t
}

// SetTime sets the time of the samples that follow. wall is the time of day at the tick now.
func (t *Table) SetTime(wall time.Time, now int64) {
	t.unix = wall.Unix()
	t.since = min(t.since, t.unix) // the clock may have been set back
	t.now = max(t.now, now)
	t.noteLostTime()
}

func (t *Table) noteLostTime() {
	today := &t.lostOn[dayOf(t.unix)%Days]
	if today.Number != dayOf(t.unix) {
		*today = lostDay{Number: dayOf(t.unix)}
	}
	for i, lost := range t.lost {
		today.Seconds[i] = max(today.Seconds[i], float32(lost+t.lateness()))
	}
}

// lateness returns how much longer than a second the one in progress has lasted. The time until the first traffic,
// such as that of a recovery, raises no peak.
func (t *Table) lateness() float64 {
	if t.samples == 0 {
		return 0
	}
	return max(bucket.ToSeconds(t.now-t.beganAt)-1, 0)
}

// EndSecond follows the samples of all clients. It does nothing until the second has lasted that long.
func (t *Table) EndSecond() {
	if t.now-t.beganAt < bucket.Second {
		return
	}
	for i, span := range Spans {
		t.lost[i] = (t.lost[i] + t.lateness()) * (1 - 1/span)
	}
	t.second++
	t.beganAt = t.now
}

// Add counts the traffic of a client under each of its names.
func (t *Table) Add(c Client, k model.Kind, s Sample) {
	t.samples++
	if t.samples == 1 {
		t.noteLostTime()
	}
	for kind, name := range [kinds]string{Users: c.User, ClientIDs: c.ClientID, Applications: c.Application} {
		m, isNew := t.ensure(Kind(kind), name)
		if Kind(kind) == ClientIDs && isNew {
			m.user = c.User
		} else if Kind(kind) == ClientIDs {
			m.noteUser(c.User, false)
		}
		before := m.bytes()
		t.add(m, k, s)
		t.names[kind].bytes += m.bytes() - before
	}
}

func (t *Table) add(m *measured, k model.Kind, s Sample) {
	d, live := &m.directions[k], &m.live[k]
	if d.latest.number != dayOf(t.unix) {
		d.begin(dayOf(t.unix), &direction{})
	}
	if s.Throttled {
		d.latest.flags |= wasThrottled
	}
	if s.Bytes > 0 {
		m.activeAt = uint32(t.unix)
		for i, span := range Spans {
			average := &live.averages[i]
			*average = *average*math.Pow(1-1/span, float64(t.second-live.second)) + float64(s.Bytes)/span
			if *average > d.latest.peaks[i].most() {
				d.latest.peaks[i] = levelOf(*average)
			}
		}
		live.second = t.second
	}

	if live.mutedAt != t.now {
		live.muted = 0
		live.mutedAt = t.now
	}
	if muted := float32(s.Muted.Seconds()); muted > live.muted { // the mutes of several clients overlap
		d.limitedToday().muted += muted - live.muted
		live.muted = muted
		d.throttledAt = uint32(t.unix)
	}
	if s.Excess > 0 {
		d.limitedToday().excess += float32(s.Excess)
		d.excessAt = uint32(t.unix)
	}
}

func (t *Table) ensure(kind Kind, name string) (m *measured, isNew bool) {
	n := &t.names[kind]
	if n.bytes > n.maxBytes {
		t.evict(kind)
	}
	if m = n.byName[name]; m != nil {
		return m, false
	}
	m = &measured{history: history{name: name, firstAt: uint32(t.unix), evictedAt: uint32(n.evictedAt)}}
	n.byName[name] = m
	n.bytes += m.bytes()
	return m, true
}

// evict frees an eighth of a table's memory, which spreads the cost of sorting over many names. It takes the names
// without a quota first, and among those the lowest peaks.
func (t *Table) evict(kind Kind) {
	n := &t.names[kind]
	hasQuota := func(string) bool { return false }
	if t.HasQuota != nil {
		hasQuota = t.HasQuota(kind)
	}
	type ranked struct {
		*measured
		rank int
	}
	all := make([]ranked, 0, len(n.byName))
	for name, m := range n.byName {
		r := ranked{m, int(m.highest(dayOf(t.unix)))}
		if r.rank > 0 && hasQuota(name) {
			r.rank += math.MaxUint16
		}
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b ranked) int { return cmp.Compare(a.rank, b.rank) })
	for _, r := range all {
		if r.rank > 0 && n.bytes <= n.maxBytes/8*7 {
			return
		}
		if r.rank > 0 {
			n.evictedAt = t.unix
		}
		n.remove(r.measured)
	}
}

func (n *names) remove(m *measured) {
	n.bytes -= m.bytes()
	delete(n.byName, m.name)
}

// NoteLoss records that the peaks of earlier runs are missing, until Restore brings them.
func (t *Table) NoteLoss() { t.resetAt = t.since }

// Restore adds the peaks of an earlier run to those measured since, as far as they fit into memory.
func (t *Table) Restore(s *Snapshot) {
	t.since = min(t.since, s.since)
	t.resetAt = min(s.resetAt, t.unix)
	for _, lost := range s.lostOn {
		if to := &t.lostOn[lost.Number%Days]; to.Number < lost.Number {
			*to = lost
		} else if to.Number == lost.Number {
			for i := range to.Seconds {
				to.Seconds[i] = max(to.Seconds[i], lost.Seconds[i])
			}
		}
	}
	for kind := range kinds {
		n := &t.names[kind]
		for i := range s.tables[kind].histories {
			old := &s.tables[kind].histories[i]
			m, isNew := t.ensure(kind, old.name)
			if isNew {
				m.user = old.user
			}
			m.noteUser(old.user, old.isShared)
			m.firstAt, m.activeAt = min(m.firstAt, old.firstAt), max(m.activeAt, min(old.activeAt, uint32(t.unix)))
			if isNew || m.evictedAt == 0 {
				m.evictedAt = min(old.evictedAt, uint32(t.unix))
			}
			before := m.bytes()
			for k := range m.directions {
				m.directions[k].begin(dayOf(t.unix), &old.directions[k])
			}
			n.bytes += m.bytes() - before
		}
		n.evictedAt = max(n.evictedAt, min(s.tables[kind].evictedAt, t.unix))
	}
}
