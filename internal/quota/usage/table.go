// Package usage counts the traffic and throttled time of clients, whether or
// not they have a quota.
package usage

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
)

// Key identifies a client.
type Key struct{ User, ClientID string }

// compare orders clients by user and then by client ID.
func (k Key) compare(o Key) int {
	return cmp.Or(cmp.Compare(k.User, o.User), cmp.Compare(k.ClientID, o.ClientID))
}

// Client is the usage of all connections with one user and client ID. Its counters
// are safe for concurrent use.
type Client[T any] struct {
	Key
	Application string // see the function Application
	Bytes       [model.Directions]Counter
	Requests    Counter // also counts throttles of every kind
	Causes      Causes
	Waits       turns.Waits
	Rejection   LastRejection
	State       T // the caller's state of the client

	open     int                             // connections
	closedAt int64                           // ticks: when a connection last closed
	flushed  [model.Directions]bucket.Counts // already added to recent and to the peaks
	recent   float64                         // bytes, multiplied by recentDecay each second
	series   clientSeries

	previous, next *Client[T] // of the same user
}

// recentDecay halves a value in five minutes.
const recentDecay = 0.9977

// Connections returns the number of open connections.
func (r *Client[T]) Connections() int { return r.open }

// counters returns the byte counters by direction, followed by the request counter.
func (r *Client[T]) counters() [model.Directions + 1]*Counter {
	return [...]*Counter{&r.Bytes[model.Produce], &r.Bytes[model.Fetch], &r.Requests}
}

// Table holds a record for every connected client, and for the busiest
// disconnected ones. It is not safe for concurrent use.
type Table[T any] struct {
	OnEvict func(*Client[T]) // called for each record that leaves the table; may be nil

	records      map[Key]*Client[T]
	firstOfUser  map[string]*Client[T]
	disconnected int // records without a connection
	capacity     int // the maximum of disconnected

	other  Client[T]              // sum of the evicted records
	users  map[string]*userSeries // at most capacity
	folded Values                 // the series whose user is kafka.OtherLabel

	Peaks *peaks.Table
}

// NewTable returns a table for capacity disconnected clients, and peakBytes of memory for peaks.
func NewTable[T any](capacity, peakBytes int) *Table[T] {
	return &Table[T]{
		records: map[Key]*Client[T]{}, users: map[string]*userSeries{}, capacity: capacity,
		firstOfUser: map[string]*Client[T]{},
		Peaks:       peaks.NewTable(peakBytes, time.Now()),
	}
}

// All yields the records in no order.
func (t *Table[T]) All(yield func(*Client[T]) bool) { maps.Values(t.records)(yield) }

// OfUser yields the records of one user in no order, and visits no others.
func (t *Table[T]) OfUser(user string) iter.Seq[*Client[T]] {
	return func(yield func(*Client[T]) bool) {
		for r := t.firstOfUser[user]; r != nil && yield(r); {
			r = r.next
		}
	}
}

func (t *Table[T]) insert(r *Client[T]) {
	t.records[r.Key] = r
	r.next = t.firstOfUser[r.User]
	if r.next != nil {
		r.next.previous = r
	}
	t.firstOfUser[r.User] = r
}

func (t *Table[T]) remove(r *Client[T]) {
	delete(t.records, r.Key)
	if r.next != nil {
		r.next.previous = r.previous
	}
	switch {
	case r.previous != nil:
		r.previous.next = r.next
	case r.next != nil:
		t.firstOfUser[r.User] = r.next
	default:
		delete(t.firstOfUser, r.User)
	}
	r.previous, r.next = nil, nil
}

// Evicted returns the sum of the evicted records.
func (t *Table[T]) Evicted() *Client[T] { return &t.other }

// Connect counts a connection until disconnect is called.
func (t *Table[T]) Connect(key Key) (r *Client[T], created bool) {
	r = t.records[key]
	switch {
	case r == nil:
		created = true
		r = &Client[T]{Key: key, Application: Application(key.ClientID)}
		t.insert(r)
	case r.open == 0:
		t.disconnected--
	}
	r.open++
	return r, created
}

// Disconnect counts the end of a connection.
func (t *Table[T]) Disconnect(r *Client[T], now int64) {
	r.closedAt = now
	r.open--
	if r.open > 0 {
		return
	}
	t.disconnected++
	if t.disconnected > t.capacity {
		t.evictLightest(now)
	}
}

// Forget evicts a record at once, unless it has a connection or was evicted already.
func (t *Table[T]) Forget(r *Client[T], now int64) {
	if r.open == 0 && t.records[r.Key] == r {
		t.evict(r, now)
	}
}

// evictLightest evicts a quarter of the disconnected records, which spreads the
// cost of sorting over many connections.
func (t *Table[T]) evictLightest(now int64) {
	candidates := make([]Ranked[T], 0, t.disconnected)
	for _, r := range t.records {
		if r.open == 0 {
			candidates = append(candidates, Ranked[T]{Client: r, Rank: [2]float64{r.weight(now)}})
		}
	}
	slices.SortFunc(candidates, func(a, b Ranked[T]) int { return cmp.Compare(a.Rank[0], b.Rank[0]) })
	for _, c := range candidates[:len(candidates)/4+1] {
		t.evict(c.Client, now)
	}
}

func (t *Table[T]) evict(r *Client[T], now int64) {
	t.Peaks.SetTime(time.Now(), now)
	t.flush(r, now)
	r.series.exported = false
	t.report(r, now)
	for i, counter := range r.counters() {
		t.other.counters()[i].absorb(counter, now)
	}
	t.remove(r)
	t.disconnected--
	if t.OnEvict != nil {
		t.OnEvict(r)
	}
}

// flush adds the bytes since the previous flush to r.recent and to the peaks.
func (t *Table[T]) flush(r *Client[T], now int64) {
	var muted [model.Directions]bool
	isMuted := r.Requests.ThrottledWithin(bucket.RateWindow, now)
	for k := range muted {
		muted[k] = isMuted && r.Bytes[k].ThrottledWithin(bucket.RateWindow, now)
	}
	for k := range model.Kind(model.Directions) {
		// A quota on request time or mutations slows both directions.
		throttled := muted[k] || isMuted && !muted[model.Produce] && !muted[model.Fetch]
		total := r.Bytes[k].current(now)
		counts := total.Minus(r.flushed[k])
		// A mute can begin just after the bytes that caused it were flushed.
		mutedSince := throttled && r.flushed[k][unitsCount] > 0
		if counts == (bucket.Counts{}) && !mutedSince {
			continue
		}
		r.flushed[k] = total
		r.recent += float64(counts[unitsCount])
		t.Peaks.Add(peaks.Client{User: r.User, ClientID: r.ClientID, Application: r.Application}, k, peaks.Sample{
			Bytes: counts[unitsCount], Excess: counts[excessCount], Muted: time.Duration(counts[mutedNanosCount]), Throttled: throttled,
		})
	}
}

// PeakSnapshot is peaks.Table.Snapshot with the latest traffic. For only some client IDs it can be a second behind,
// because finding their clients would visit all. wall is the time of day at the tick now.
func (t *Table[T]) PeakSnapshot(selected peaks.Selection, wall time.Time, now int64) *peaks.Snapshot {
	t.Peaks.SetTime(wall, now)
	if selected.All || selected.AllUsers {
		for _, r := range t.records {
			t.flush(r, now)
		}
	}
	for _, user := range selected.Users {
		for r := range t.OfUser(user) {
			t.flush(r, now)
		}
	}
	return t.Peaks.Snapshot(selected)
}

// Sample updates the rates and evicts the clients that disconnected idle ago. Call it
// once per second.
func (t *Table[T]) Sample(idle time.Duration, now int64) {
	t.Peaks.SetTime(time.Now(), now)
	defer t.Peaks.EndSecond()
	for _, counter := range t.other.counters() {
		counter.Sample(now)
	}
	for _, r := range t.records {
		for _, counter := range r.counters() {
			counter.Sample(now)
		}
		r.Causes.sample(now)
		r.recent *= recentDecay
		t.flush(r, now)
		if r.open == 0 && bucket.ToSeconds(now-r.closedAt) >= idle.Seconds() {
			t.evict(r, now)
		}
	}
}

// Ranked is a record with a sort key.
type Ranked[T any] struct {
	Client *Client[T]
	Rank   [2]float64
}

// HighestFirst orders clients by descending rank, and then by name.
func HighestFirst[T any](a, b Ranked[T]) int {
	if c := slices.Compare(b.Rank[:], a.Rank[:]); c != 0 {
		return c
	}
	return a.Client.compare(b.Client.Key)
}
