package usage

import (
	"cmp"
	"slices"
	"time"
	"unsafe"

	"kaasd/internal/quota/model"
)

// Peak is the highest one-minute rate of a user, client ID or application, in bytes per second.
// In the first minute of its traffic it is the average so far.
type Peak struct {
	Name      string  `json:"name"`
	Produce   float64 `json:"produce"`
	Fetch     float64 `json:"fetch"`
	Throttled bool    `json:"throttled"` // its demand may be higher

	// The bytes of the busiest second.
	ProduceSecond float64 `json:"produce_second"`
	FetchSecond   float64 `json:"fetch_second"`

	ProduceLimited Limited   `json:"produce_limited,omitzero"`
	FetchLimited   Limited   `json:"fetch_limited,omitzero"`
	LastActiveAt   time.Time `json:"last_active_at,omitzero"`
}

// Limited is what limits of any kind have done to the traffic of one direction, or would have done.
type Limited struct {
	ThrottledSeconds float64   `json:"throttled_seconds,omitempty"`
	ExcessBytes      float64   `json:"observed_excess_bytes,omitempty"`
	LastThrottledAt  time.Time `json:"last_throttled_at,omitzero"`
	LastExcessAt     time.Time `json:"last_excess_at,omitzero"`
}

// Peaks lists the peaks of today and the 31 days before it, by name.
type Peaks struct {
	Since           time.Time `json:"since"`
	MeasuredSeconds float64   `json:"measured_seconds"`
	Incomplete      bool      `json:"incomplete,omitempty"` // the users with the lowest peaks did not fit into memory
	Total           Peak      `json:"total"`                // of all clients together
	Users           []Peak    `json:"users"`
	ClientIDs       []Peak    `json:"client_ids"`
	Applications    []Peak    `json:"applications"`
	BurstSeconds    float64   `json:"burst_seconds"` // of a user's quota
}

// Peaks returns the peak rates. wall is the time of day at the tick now.
func (t *Table[T]) Peaks(wall time.Time, now int64) Peaks {
	t.flushAll(wall, now)
	b := &t.peaks
	oldest := int64(dayOf(b.unix)-peakDays) * secondsPerDay
	since := max(b.since, oldest)
	p := Peaks{
		Since: time.Unix(since, 0).UTC(), MeasuredSeconds: float64(b.unix - since),
		Incomplete: b.users.evictedAt > oldest,
		Users:      b.users.list(b.unix, now), ClientIDs: b.clientIDs.list(b.unix, now), Applications: b.applications.list(b.unix, now),
	}
	if total := b.total.list(b.unix, now); len(total) > 0 {
		p.Total = total[0]
	}
	for _, peaks := range [][]Peak{p.Users, p.ClientIDs, p.Applications} {
		slices.SortFunc(peaks, func(a, b Peak) int { return cmp.Compare(a.Name, b.Name) })
	}
	return p
}

func (t *Table[T]) flushAll(wall time.Time, now int64) {
	t.peaks.setTime(wall)
	for _, r := range t.records {
		t.flush(r, now)
	}
}

// allPeaks is the part of a Table that outlasts a restart. Its times are Unix seconds.
type allPeaks struct {
	since   int64 // when measuring began
	unix    int64 // the time of the latest sample
	changed bool  // since it was last encoded

	total, users, clientIDs, applications peakTable
}

// newPeaks divides the bytes among the tables. Users get most, because quotas are suggested for them.
func newPeaks(bytes int) allPeaks {
	now := time.Now().Unix()
	return allPeaks{
		since: now, unix: now, total: newPeakTable(1 << 20),
		users: newPeakTable(bytes * 2 / 3), clientIDs: newPeakTable(bytes / 6), applications: newPeakTable(bytes / 6),
	}
}

func (b *allPeaks) tables() [4]*peakTable {
	return [...]*peakTable{&b.total, &b.users, &b.clientIDs, &b.applications}
}

func (b *allPeaks) setTime(wall time.Time) {
	b.unix = wall.Unix()
	b.since = min(b.since, b.unix) // the clock may have been set back
}

// add counts the traffic of a client under each of its names.
func (b *allPeaks) add(c Key, application string, k model.Kind, s peakSample, now int64) {
	b.changed = true
	names := [...]string{"", c.User, c.ClientID, application}
	for i, t := range b.tables() {
		h := t.ensure(names[i], b.unix, now)
		t.bytes -= h.bytes()
		h.add(k, s, b.unix, now)
		t.bytes += h.bytes()
	}
}

// peakTable tracks as many names as fit into its memory, and prefers the highest peaks.
type peakTable struct {
	byName          map[string]*peakHistory
	bytes, maxBytes int
	evictedAt       int64
}

func newPeakTable(maxBytes int) peakTable {
	return peakTable{byName: map[string]*peakHistory{}, maxBytes: maxBytes}
}

// entryBytes is the memory of a name, without its days.
func entryBytes(name string) int {
	const mapSlot = 48
	return mapSlot + len(name) + int(unsafe.Sizeof(peakHistory{}))
}

func (t *peakTable) ensure(name string, unix, now int64) *peakHistory {
	if t.bytes > t.maxBytes {
		t.evictLowest(unix, now)
	}
	h := t.byName[name]
	if h == nil {
		h = newPeakHistory(now)
		t.byName[name] = h
		t.bytes += entryBytes(name)
	}
	return h
}

// evictLowest frees a quarter of the memory, which spreads the cost of sorting over many names.
func (t *peakTable) evictLowest(unix, now int64) {
	type ranked struct {
		name string
		rate float64
	}
	all := make([]ranked, 0, len(t.byName))
	for name, h := range t.byName {
		p := h.peak(name, unix, now)
		all = append(all, ranked{name, p.Produce + p.Fetch})
	}
	slices.SortFunc(all, func(a, b ranked) int { return cmp.Compare(a.rate, b.rate) })
	for _, r := range all {
		if t.bytes <= t.maxBytes*3/4 {
			return
		}
		if r.rate > 0 {
			t.evictedAt = unix
		}
		t.remove(r.name)
	}
}

func (t *peakTable) remove(name string) {
	t.bytes -= entryBytes(name) + t.byName[name].bytes()
	delete(t.byName, name)
}

// list returns the peaks in no order, and drops names whose peaks have expired.
func (t *peakTable) list(unix, now int64) []Peak {
	peaks := make([]Peak, 0, len(t.byName))
	for name, h := range t.byName {
		if p := h.peak(name, unix, now); p.Produce+p.Fetch > 0 {
			peaks = append(peaks, p)
		} else {
			t.remove(name)
		}
	}
	return peaks
}
