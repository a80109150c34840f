package backlog

import (
	"container/list"
	"time"

	"kaasd/internal/limit/turns"
)

const (
	// MinBytes is what any tenant may have unsynced, however slow the disk is.
	MinBytes = 4 << 20
	// maxLateBytes is the most that a tenant may have unsynced while one of its syncs is late. It does
	// not depend on early writes, which some file systems ignore and some disks only cache.
	maxLateBytes = 16 << 20

	// assumedWriters is how many tenants may be filling the memory before any has started a write.
	assumedWriters = 8

	// MinSlack keeps a short flush interval from holding back producers on a disk that keeps up.
	MinSlack = 250 * time.Millisecond

	// ReserveTime is how long a request keeps its reservation after its wait. A slow sender then loses it.
	ReserveTime = 250 * time.Millisecond
)

// bounds are the current limits of each account.
type bounds struct {
	turns.DiskSpeed
	unwritten int64         // bytes from which its producers wait
	early     int64         // bytes from which even its small runs are written early
	late      time.Duration // the age of a batch whose sync is late
}

// bounds gives each tenant what the disk writes for it in half a flush interval. The caller holds mu.
func (b *Backlog) bounds() bounds {
	o := &b.o
	speed := o.Disk.Speed()
	ofDisk := speed.Rate / max(speed.Tenants, float64(b.held)) * o.slack().Seconds()
	among := func(tenants int) int64 {
		ofMemory := o.MaxUnwrittenBytes / int64(tenants)
		return max(int64(min(ofDisk, float64(ofMemory))), MinBytes)
	}
	each := among(max(b.writing, b.held, 1))
	limits := bounds{DiskSpeed: speed, unwritten: each, early: each / 2, late: b.LateAfter()}
	if b.held == 0 && b.unwritten < o.MaxUnwrittenBytes {
		// Dividing memory that is not scarce would stop a tenant whenever another one starts a write.
		limits.unwritten = among(1)
		if b.unwritten >= o.MaxUnwrittenBytes/2 {
			limits.early = min(each, among(assumedWriters)) / 2
		}
	}
	return limits
}

func (o *Options) slack() time.Duration { return max(o.FlushInterval/2, MinSlack) }

// LateAfter returns the age from which a batch should have been synced.
func (b *Backlog) LateAfter() time.Duration {
	const forever = 365 * 24 * time.Hour // prevents an overflow
	return min(b.o.FlushInterval, forever) + min(b.o.slack(), forever)
}

// isAhead reports whether the tenant must wait for the disk.
func (a *account) isAhead(limits bounds) bool {
	if a.unwritten+a.reserved >= limits.unwritten {
		return true
	}
	if a.unsynced < min(limits.unwritten, maxLateBytes) {
		return false
	}
	return a.late > 0 || time.Since(a.runs.Front().Value.(*run).since) > limits.late
}

// heldRequest is a Produce request that has had to wait.
type heldRequest struct {
	account *account
	size    int64
	turn    chan struct{}
	place   *list.Element // in account.waiting, until its turn
	expiry  *time.Timer   // set while it counts in account.reserved
}

// Admit decides when a Produce request of size bytes is read. Unless turn is nil, the request waits
// until it is closed, and done must be called after its appends or to give up.
//
// Appends themselves never wait, so a tenant exceeds its bounds by the requests that were admitted together.
func (b *Backlog) Admit(writer turns.Tenant, size int) (turn <-chan struct{}, done func()) {
	if b.o.Disk == nil || writer == (turns.Tenant{}) {
		return nil, nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.accounts[writer]
	if !b.mustWait(a) {
		a = b.accounts[otherClientIDs(writer)] // see MaxRuns
		if writer.ClientID == "" || !b.mustWait(a) {
			return nil, nil
		}
	}
	r := &heldRequest{account: a, size: int64(size), turn: make(chan struct{})}
	r.place = a.waiting.PushBack(r)
	b.advance(a) // the limits may have changed since its last append
	return r.turn, func() { b.release(r) }
}

func (b *Backlog) mustWait(a *account) bool {
	return a != nil && (a.waiting.Len() > 0 || a.isAhead(b.bounds()))
}

func (b *Backlog) setHeld(a *account, held bool) {
	switch {
	case held && !a.held:
		b.held++
	case !held && a.held:
		b.held--
	}
	a.held = held
}

// admitWaiting ends the wait of as many requests as the limits allow. The caller holds mu.
func (b *Backlog) admitWaiting(a *account, limits bounds) {
	for a.waiting.Len() > 0 && !a.isAhead(limits) {
		r := a.waiting.Remove(a.waiting.Front()).(*heldRequest)
		r.place = nil
		a.reserved += r.size
		r.expiry = time.AfterFunc(ReserveTime, func() { b.release(r) })
		close(r.turn)
	}
}

// release gives up the place or the reservation of r. It may be called repeatedly.
func (b *Backlog) release(r *heldRequest) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case r.place != nil:
		r.account.waiting.Remove(r.place)
		r.place = nil
	case r.expiry != nil:
		r.expiry.Stop()
		r.expiry = nil
		r.account.reserved -= r.size
	default:
		return
	}
	b.advance(r.account)
}
