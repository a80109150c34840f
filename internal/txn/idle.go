package txn

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"kaasd/internal/tenant"
)

// maxScanAge is how long a scan of the IDs is used. It delays the effect of a new policy.
// No ID is kept for less than a scan, so one that is used after it is not missed.
const maxScanAge = 10 * time.Second

// A tenant gets minimumIDs on each broker even if other tenants' idle IDs must expire for them,
// and loses none of those to another. minimumBytes keeps long names and large transactions from
// taking more that way.
const (
	minimumIDs   = 10
	minimumBytes = 64 << 10
)

// idleIDs finds the ID that a tenant needs least, among all shards of a broker. One scan
// serves all tenants for a while, so a client that retries at a full budget costs little.
type idleIDs struct {
	mu        sync.Mutex
	shards    map[*shard]struct{}
	scannedAt time.Time
	byTenant  map[tenant.Name][]idleID // by keepUntil; nil if a scan is due
}

// idleID is an ID that had no open transaction when it was scanned.
type idleID struct {
	shard     *shard
	entry     *entry
	holding   *tenant.Holding
	tenant    tenant.Name
	keepUntil int64
}

// keepUntil returns the time, in Unix ms, after which an ID may expire early to free memory.
//
// A probed ID goes much sooner. At each restart, Flink's sink initializes all IDs that it has
// probed since its last checkpoint, and more. In a restart loop they would fill any budget,
// never become idle, and displace the IDs of that checkpoint. Losing one only ends a probe early.
func (s state) keepUntil(maxTimeout time.Duration) int64 {
	if s.probed() {
		return s.UpdatedAt + min(maxTimeout, maxScanAge).Milliseconds()
	}
	return s.UpdatedAt + maxTimeout.Milliseconds()
}

// noteRetry stores a repeated EndTxn as a use of the ID, unless it was used recently. Flink
// repeats its last commits at every restart, and cannot recover without them.
func (s *shard) noteRetry(now time.Time, e *entry) {
	if e.state.idle(now, s.opts.MaxTimeout/10) {
		used := e.state
		used.UpdatedAt = now.UnixMilli()
		_ = s.write(now, e, &update{State: used}) // the retry succeeds anyway, and the next one tries again
	}
}

func (x *idleIDs) add(s *shard) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.shards[s] = struct{}{}
	x.byTenant = nil
}

func (x *idleIDs) remove(s *shard) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.shards, s)
	x.byTenant = nil
}

// dropScan frees the result of the last scan, which may refer to expired IDs.
func (x *idleIDs) dropScan() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.byTenant = nil
}

// demand is a tenant's need for the space of an idle ID.
type demand struct {
	*tenant.Rejection
	forMinimum bool // any other tenant may have to give it
}

// expireOne expires an ID for d, and reports whether it did.
func (x *idleIDs) expireOne(now time.Time, d demand, maxTimeout time.Duration) bool {
	donors := d.Donors()
	for {
		id, found := x.pop(now, d, donors, maxTimeout)
		if !found {
			return false
		}
		expired, err := id.expire(now)
		if expired || err != nil {
			return expired
		}
	}
}

// pop takes a tenant's ID that is furthest past its keepUntil. If d is for the minimum, the tenant is
// the largest other one that can give. Otherwise or failing that, it is the first donor that can.
func (x *idleIDs) pop(now time.Time, d demand, donors []tenant.Name, maxTimeout time.Duration) (idleID, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.byTenant == nil || now.Sub(x.scannedAt) > min(maxTimeout, maxScanAge) {
		x.scan(now, maxTimeout)
	}
	var oldest *idleID
	if d.forMinimum {
		for name, ids := range x.byTenant {
			if name == d.Tenant || !x.canGive(now, name, d.Tenant) {
				continue
			}
			if oldest == nil || givesBefore(ids, x.byTenant[oldest.tenant]) {
				oldest = &ids[0]
			}
		}
	}
	for _, name := range donors {
		if oldest == nil && x.canGive(now, name, d.Tenant) {
			oldest = &x.byTenant[name][0]
		}
	}
	if oldest == nil {
		return idleID{}, false
	}
	x.byTenant[oldest.tenant] = x.byTenant[oldest.tenant][1:]
	return *oldest, true
}

// givesBefore orders the IDs of two tenants, so that those who filled the budget give way first.
// Age only breaks a tie, because a paused producer's ID can be older than thousands of abandoned ones.
func givesBefore(a, b []idleID) bool {
	if len(a) != len(b) {
		return len(a) > len(b)
	}
	return a[0].keepUntil < b[0].keepUntil
}

// canGive reports whether the first ID of donor may expire for recipient. The caller holds mu.
func (x *idleIDs) canGive(now time.Time, donor, recipient tenant.Name) bool {
	ids := x.byTenant[donor]
	if len(ids) == 0 || now.UnixMilli() <= ids[0].keepUntil {
		return false
	}
	if donor == recipient || donor.IsZero() {
		return true
	}
	// The Ledger's count includes IDs that are being expired, or are about to be rejected.
	return len(ids) > minimumIDs && !ids[0].holding.WithinLimit(tenant.TransactionalIDs)
}

func (x *idleIDs) scan(now time.Time, maxTimeout time.Duration) {
	x.scannedAt = now
	x.byTenant = map[tenant.Name][]idleID{}
	for s := range x.shards {
		for _, e := range s.all() {
			e.inspect(func() {
				if e.state.Status != Ongoing && !e.holding.IsExempt() {
					name := e.holding.Tenant()
					x.byTenant[name] = append(x.byTenant[name], idleID{s, e, e.holding, name, e.state.keepUntil(maxTimeout)})
				}
			})
		}
	}
	for _, ids := range x.byTenant {
		slices.SortFunc(ids, func(a, b idleID) int { return cmp.Compare(a.keepUntil, b.keepUntil) })
	}
}

// expire deletes the ID unless it has changed since the scan. The caller holds the semaphore
// of another ID, so it must not wait for this one.
func (id idleID) expire(now time.Time) (expired bool, err error) {
	s, e := id.shard, id.entry
	select {
	case e.semaphore <- struct{}{}:
	default:
		return false, nil
	}
	defer func() { <-e.semaphore }()
	due := false
	e.inspect(func() {
		finished := e.state.Status != Ongoing && len(e.decisions) == 0
		unchanged := !e.removed && e.state.keepUntil(s.opts.MaxTimeout) == id.keepUntil
		due = finished && unchanged && e.holding.Tenant() == id.tenant
	})
	if !due {
		return false, nil
	}
	if err := s.write(now, e, &update{State: newState()}); err != nil {
		return false, err
	}
	s.remove(e)
	s.opts.Metrics.evicted.Inc()
	return true, nil
}
