package group

import (
	"sync"
	"time"

	"kaasd/internal/fatal"
	"kaasd/internal/group/deadletter"
	"kaasd/internal/tenant"
)

// group combines a membership state machine with the group's offsets.
type group struct {
	name string

	// Use lock and unlock. Changing a field takes both mutexes, and reading it takes either. An append releases
	// view, so that monitoring goes on while a write to the disk hangs.
	mu, view sync.Mutex

	members        machine
	unsaved        bool           // the log needs the whole state of members
	saved          int64          // log offset after the last record of members
	written        int64          // log offset after the last record of any kind
	storedClassic  bool           // the last record of members is a classic group's
	storedInUse    bool           // the last record of members has any
	pauses         map[string]int // muted connections by member ID
	offsets        offsets
	repeatedAt     int64 // time of the last commit that was not written, in Unix ms
	pending        pendingOffsets
	letters        *deadletter.Queue // nil unless it has been a share group
	owner          tenant.Owner
	ownerUnsaved   bool              // the log needs owner
	holding        *tenant.Holding   // nil during replay
	idleBytes      int64             // its part of maxIdleBytes; if not 0, holding is empty
	rejection      *tenant.Rejection // of the current request
	requester      tenant.Owner      // likewise; zero unless it has called claim
	heldUntil      time.Time         // nothing expires before; see write
	removed        bool              // no longer in shard.groups
	warnedThrottle bool              // a throttle longer than a session was logged

	// Guarded by timers.mu.
	deadline  time.Time // zero if not in the heap
	heapIndex int
}

func (g *group) lock() {
	g.mu.Lock()
	g.view.Lock()
}

func (g *group) unlock() {
	g.view.Unlock()
	g.mu.Unlock()
}

// read calls f with the group locked, unless g is nil or was removed.
func (g *group) read(f func()) {
	if g != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.observe(f)
	}
}

// observe is read that never waits for the disk. f must change nothing, and can see a change whose
// record has not been appended yet, which a later wait for the log may not cover.
func (g *group) observe(f func()) {
	defer fatal.OnPanic()
	if g == nil {
		return
	}
	g.view.Lock()
	defer g.view.Unlock()
	if !g.removed {
		f()
	}
}

// nextDeadline returns when the locked group's timer is due, or zero for never.
func (g *group) nextDeadline() time.Time {
	next := g.members.NextDeadline()
	if !next.IsZero() && next.Before(g.heldUntil) {
		return g.heldUntil
	}
	return next
}

// established reports whether the group's membership has anything to persist.
func (g *group) established() bool {
	m, isClassic := g.classic()
	return !isClassic || m.Established()
}

// unused reports whether the group has neither members nor offsets.
func (g *group) unused() bool { return !g.members.InUse() && !g.hasOffsets() }

func (g *group) hasOffsets() bool { return len(g.offsets.byID) > 0 || len(g.pending) > 0 }
