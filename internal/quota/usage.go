package quota

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// clientKey identifies a client.
type clientKey struct{ user, clientID string }

// compare orders clients by user and then by client ID.
func (k clientKey) compare(o clientKey) int {
	return cmp.Or(cmp.Compare(k.user, o.user), cmp.Compare(k.clientID, o.clientID))
}

// usageRecord is the usage of all connections with one user and client ID. Its counters
// are safe for concurrent use.
type usageRecord[T any] struct {
	clientKey
	bytes    [directions]traffic
	requests traffic // also counts throttles of every kind
	limits   T       // the caller's state of the client

	open     int               // connections
	closedAt int64             // ticks: when a connection last closed
	flushed  [directions]int64 // bytes already added to recent and to the peaks
	recent   float64           // bytes, multiplied by recentDecay each second
	series   clientSeries
}

// recentDecay halves a value in five minutes.
const recentDecay = 0.9977

// connections returns the number of open connections.
func (r *usageRecord[T]) connections() int { return r.open }

// counters returns the byte counters by direction, followed by the request counter.
func (r *usageRecord[T]) counters() [directions + 1]*traffic {
	return [...]*traffic{&r.bytes[Produce], &r.bytes[Fetch], &r.requests}
}

// usageTable holds a record for every connected client, and for the busiest
// disconnected ones. It is not safe for concurrent use.
type usageTable[T any] struct {
	records      map[clientKey]*usageRecord[T]
	disconnected int // records without a connection
	capacity     int // the maximum of disconnected

	other  usageRecord[T]               // sum of the evicted records
	folded [directions + 1]windowCounts // the series labeled kafka.OtherLabel

	userPeaks, clientPeaks peakTable
}

// newUsageTable returns a table for capacity disconnected clients, and as many peaks.
func newUsageTable[T any](capacity int) *usageTable[T] {
	return &usageTable[T]{
		records: map[clientKey]*usageRecord[T]{}, capacity: capacity,
		userPeaks: newPeakTable(capacity), clientPeaks: newPeakTable(capacity),
	}
}

// all yields the records in no order.
func (t *usageTable[T]) all(yield func(*usageRecord[T]) bool) { maps.Values(t.records)(yield) }

// evicted returns the sum of the evicted records.
func (t *usageTable[T]) evicted() *usageRecord[T] { return &t.other }

// connect counts a connection until disconnect is called.
func (t *usageTable[T]) connect(key clientKey) (r *usageRecord[T], created bool) {
	r = t.records[key]
	switch {
	case r == nil:
		created = true
		r = &usageRecord[T]{clientKey: key}
		t.records[key] = r
	case r.open == 0:
		t.disconnected--
	}
	r.open++
	return r, created
}

// disconnect counts the end of a connection.
func (t *usageTable[T]) disconnect(r *usageRecord[T], now int64) {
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

// evictLightest evicts a quarter of the disconnected records, which spreads the
// cost of sorting over many connections.
func (t *usageTable[T]) evictLightest(now int64) {
	candidates := make([]rankedClient[T], 0, t.disconnected)
	for _, r := range t.records {
		if r.open == 0 {
			candidates = append(candidates, rankedClient[T]{record: r, rank: [2]float64{r.weight(now)}})
		}
	}
	slices.SortFunc(candidates, func(a, b rankedClient[T]) int { return cmp.Compare(a.rank[0], b.rank[0]) })
	for _, c := range candidates[:len(candidates)/4+1] {
		t.evict(c.record, now)
	}
}

func (t *usageTable[T]) evict(r *usageRecord[T], now int64) {
	t.flush(r, now)
	r.series.exported = false
	t.report(r, now)
	for i, counter := range r.counters() {
		t.other.counters()[i].absorb(counter, now)
	}
	delete(t.records, r.clientKey)
	t.disconnected--
}

// flush adds the bytes since the previous flush to r.recent and to the peaks.
func (t *usageTable[T]) flush(r *usageRecord[T], now int64) {
	for k := range Kind(directions) {
		n := r.bytes[k].units.Load() - r.flushed[k]
		if n == 0 {
			continue
		}
		r.flushed[k] += n
		r.recent += float64(n)
		throttled := r.requests.throttledWithin(RateWindow, now)
		t.userPeaks.add(r.user, k, n, throttled, now)
		t.clientPeaks.add(r.clientID, k, n, throttled, now)
	}
}

// sample updates the rates and evicts the clients that disconnected idle ago. Call it
// once per second.
func (t *usageTable[T]) sample(idle time.Duration, now int64) {
	for _, counter := range t.other.counters() {
		counter.sample(now)
	}
	for _, r := range t.records {
		for _, counter := range r.counters() {
			counter.sample(now)
		}
		r.recent *= recentDecay
		t.flush(r, now)
		if r.open == 0 && toSeconds(now-r.closedAt) >= idle.Seconds() {
			t.evict(r, now)
		}
	}
}

// rankedClient is a record with a sort key.
type rankedClient[T any] struct {
	record *usageRecord[T]
	rank   [2]float64
}

// highestFirst orders clients by descending rank, and then by name.
func highestFirst[T any](a, b rankedClient[T]) int {
	if c := slices.Compare(b.rank[:], a.rank[:]); c != 0 {
		return c
	}
	return a.record.compare(b.record.clientKey)
}
