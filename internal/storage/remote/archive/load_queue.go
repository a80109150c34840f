package archive

import (
	"slices"

	"kaasd/internal/limit/turns"
)

const (
	// maxRunningLoads is how many downloads a cache shares among all tenants. Fewer would leave the
	// link idle during a store's latency. With more, each gets less of the link, and takes longer.
	maxRunningLoads = 16

	// Loads that began together hold their slots until they all end: 1.7 s for 16 blocks at 40 MB/s.
	// So there are spareLoads further slots, for tenants that run fewer than fewLoads. They serve two such
	// tenants at once. With more, each download gets less of the link. Both values are guesses.
	spareLoads = 4
	fewLoads   = 2

	// maxPendingLoads bounds the loads that run or wait, which are 1 GiB of blocks. A tenant that has
	// few of those may also take one of sparePlaces; see hasPlace. With fewer of these, a few new
	// replays would lock out a quiet tenant until enough loads have ended.
	maxPendingLoads = 256
	sparePlaces     = 64
)

// loadQueue divides the downloads of one cache among tenants. Its owner's lock guards it.
//
// A load waits in the turns.Slots once for each tenant that wants it, and starts at the earliest of
// those turns. The other tenants keep their turns for their next loads.
type loadQueue struct {
	slots   *turns.Slots
	spares  int     // spare slots in use
	waiting []place // in order of arrival
	tenants map[turns.Tenant]*tenantLoads
	pending int // the sum of tenants
}

// tenantLoads counts the loads of a tenant that has any.
type tenantLoads struct {
	key     turns.Tenant
	running int
	pending int // running or waiting
}

// place is a tenant's request for a load that has not started.
type place struct {
	load   *load
	tenant *tenantLoads
	turn   <-chan struct{} // from Slots.Acquire
}

// load is the download of one value.
type load struct {
	start    chan struct{}  // closed when it has a slot
	wantedBy []*tenantLoads // until then
	payer    *tenantLoads   // from then on
	spare    bool           // its slot is a spare one
}

func newLoad() *load { return &load{start: make(chan struct{})} }

func (l *load) started() bool { return l.payer != nil }

func newLoadQueue() *loadQueue {
	return &loadQueue{slots: turns.New(maxRunningLoads), tenants: map[turns.Tenant]*tenantLoads{}}
}

// pendingOf returns how many loads of a tenant run or wait.
func (q *loadQueue) pendingOf(key turns.Tenant) int {
	if t := q.tenants[key]; t != nil {
		return t.pending
	}
	return 0
}

// want makes l start at a turn of the tenant, or earlier. It returns false if the tenant has no place.
func (q *loadQueue) want(l *load, key turns.Tenant) bool {
	t := q.tenants[key]
	if l.started() || slices.Contains(l.wantedBy, t) {
		return true
	}
	if !q.hasPlace(key) {
		return false
	}
	if t == nil {
		t = &tenantLoads{key: key}
		q.tenants[key] = t
	}
	q.addPending(t, 1)
	l.wantedBy = append(l.wantedBy, t)
	turn := q.slots.Acquire(func() turns.Tenant { return key })
	q.waiting = append(q.waiting, place{load: l, tenant: t, turn: turn})
	q.startLoads()
	return true
}

// hasPlace keeps a tenant that has filled the queue from locking out the others. Such a tenant adds
// nothing while spare places are in use, so they become free again as any loads end.
func (q *loadQueue) hasPlace(key turns.Tenant) bool {
	if q.pending < maxPendingLoads {
		return true
	}
	// To keep its part of the slots, a tenant needs a waiting load for each one that runs.
	needed := max(2*maxRunningLoads/len(q.tenants), fewLoads)
	return q.pending < maxPendingLoads+sparePlaces && q.pendingOf(key) < needed
}

// end frees the slot of a load that has started.
func (q *loadQueue) end(l *load) {
	l.payer.running--
	q.addPending(l.payer, -1)
	if l.spare {
		q.spares--
	} else {
		q.slots.Release()
	}
	q.startLoads()
}

func (q *loadQueue) addPending(t *tenantLoads, n int) {
	q.pending += n
	t.pending += n
	if t.pending == 0 {
		delete(q.tenants, t.key)
	}
}

// startLoads follows each Acquire and Release, so at most one place has been given a slot.
func (q *loadQueue) startLoads() {
	if i := slices.IndexFunc(q.waiting, place.hasSlot); i >= 0 {
		q.start(q.waiting[i])
	}
	for q.spares < spareLoads && len(q.waiting) > 0 {
		next := slices.MinFunc(q.waiting, func(a, b place) int { return a.tenant.running - b.tenant.running })
		if next.tenant.running >= fewLoads {
			return
		}
		q.slots.Cancel(next.tenant.key, next.turn)
		q.spares++
		next.load.spare = true
		q.start(next)
	}
}

func (p place) hasSlot() bool {
	select {
	case <-p.turn:
		return true
	default:
		return p.turn == nil
	}
}

// start runs a load for the tenant of p, and frees the places that other tenants have for it.
func (q *loadQueue) start(p place) {
	q.waiting = slices.DeleteFunc(q.waiting, func(other place) bool {
		if other.load == p.load && other != p {
			q.slots.Cancel(other.tenant.key, other.turn)
			q.addPending(other.tenant, -1)
		}
		return other.load == p.load
	})
	p.tenant.running++
	p.load.payer = p.tenant
	p.load.wantedBy = nil
	close(p.load.start)
}
