package quota

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// clientKey identifies a client. The ID is truncated by TruncateClientID.
type clientKey struct{ user, clientID string }

func (k clientKey) compare(o clientKey) int {
	return cmp.Or(cmp.Compare(k.user, o.user), cmp.Compare(k.clientID, o.clientID))
}

// clientRecord is the usage of all connections with one user and client ID.
type clientRecord struct {
	clientKey
	bytes    [directions]traffic
	requests traffic // also counts throttles of every kind

	binding       atomic.Pointer[binding]                 // current while connections > 0
	lastTopic     [directions]atomic.Pointer[sharedLimit] // the topic rule charged last
	throttledBy   [directions]atomic.Pointer[sharedLimit] // nil: the client's own quota
	throttledKind atomic.Uint32                           // Kind of the last throttle

	// Guarded by Enforcer.usageMu.
	membership
	connections int
	closedAt    int64             // ticks: when a connection last closed
	flushed     [directions]int64 // bytes already added to recent and to the peaks
	recent      float64           // bytes, multiplied by recentDecay each second
	series      clientSeries
}

// recentDecay halves a value in five minutes.
const recentDecay = 0.9977

// counters returns the byte counters by direction, followed by the request counter.
func (r *clientRecord) counters() [directions + 1]*traffic {
	return [...]*traffic{&r.bytes[Produce], &r.bytes[Fetch], &r.requests}
}

// usageTable holds a record for every connected client, and for the busiest
// disconnected ones. It is guarded by Enforcer.usageMu.
type usageTable struct {
	records      map[clientKey]*clientRecord
	disconnected int          // records without a connection
	capacity     int          // the maximum of disconnected
	other        clientRecord // sum of the evicted records

	userPeaks, clientPeaks peakTable
}

func newUsageTable(capacity int) *usageTable {
	return &usageTable{
		records: map[clientKey]*clientRecord{}, capacity: capacity,
		userPeaks: newPeakTable(capacity), clientPeaks: newPeakTable(capacity),
	}
}

// PoolFullError reports a connection beyond the max_connections of its pool.
type PoolFullError struct {
	Pool  string
	Limit int
}

func (e *PoolFullError) Error() string {
	return fmt.Sprintf("pool %q has reached its max_connections of %d", e.Pool, e.Limit)
}

// connect counts a connection until disconnect is called, even if its pool is full.
func (e *Enforcer) connect(user, clientID string) (*clientRecord, *PoolFullError) {
	e.usageMu.Lock()
	defer e.usageMu.Unlock()
	key := clientKey{user, TruncateClientID(clientID)}
	r := e.usage.records[key]
	if r == nil {
		r = &clientRecord{clientKey: key, membership: e.shared.match(key)}
		e.usage.records[key] = r
	} else if r.connections == 0 {
		e.usage.disconnected--
	}
	if r.connections++; r.connections == 1 {
		r.binding.Store(e.shared.bind(r, e.ticksOf(time.Now())))
	}
	r.binding.Load().addConnections(1)
	if p := r.pool; p != nil && !p.Observe && p.MaxConnections > 0 && p.tenant.connections > p.MaxConnections {
		p.rejected++
		return r, &PoolFullError{p.Name, p.MaxConnections}
	}
	return r, nil
}

func (e *Enforcer) disconnect(r *clientRecord) {
	e.usageMu.Lock()
	defer e.usageMu.Unlock()
	r.binding.Load().addConnections(-1)
	r.closedAt = e.ticksOf(time.Now())
	if r.connections--; r.connections > 0 {
		return
	}
	r.binding.Store(unbound) // do not retain an old policy
	if e.usage.disconnected++; e.usage.disconnected > e.usage.capacity {
		e.usage.evictLightest(r.closedAt)
	}
}

// evictLightest evicts a quarter of the disconnected records, which spreads the
// cost of sorting over many connections.
func (t *usageTable) evictLightest(now int64) {
	candidates := make([]rankedClient, 0, t.disconnected)
	for _, r := range t.records {
		if r.connections == 0 {
			candidates = append(candidates, rankedClient{r, [2]float64{r.weight(now)}})
		}
	}
	slices.SortFunc(candidates, func(a, b rankedClient) int { return cmp.Compare(a.rank[0], b.rank[0]) })
	for _, c := range candidates[:len(candidates)/4+1] {
		t.evict(c.record, now)
	}
}

func (t *usageTable) evict(r *clientRecord, now int64) {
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
func (t *usageTable) flush(r *clientRecord, now int64) {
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

// sampleUsage updates the rates of clients and shared limits, and evicts clients
// that disconnected Options.Idle ago. It is called once per second.
func (e *Enforcer) sampleUsage(now int64) {
	e.usageMu.Lock()
	defer e.usageMu.Unlock()
	for _, counter := range e.usage.other.counters() {
		counter.sample(now)
	}
	for _, r := range e.usage.records {
		for _, counter := range r.counters() {
			counter.sample(now)
		}
		r.recent *= recentDecay
		e.usage.flush(r, now)
		if r.connections == 0 && toSeconds(now-r.closedAt) >= e.options.Idle.Seconds() {
			e.usage.evict(r, now)
		}
	}
	e.shared.sample(now)
}
