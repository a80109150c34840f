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

	mu             sync.Mutex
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
	removed        bool              // no longer in shard.groups
	warnedThrottle bool              // a throttle longer than a session was logged

	// Guarded by timers.mu.
	deadline  time.Time // zero if not in the heap
	heapIndex int
}

// read calls f with the group locked, unless g is nil or was removed.
func (g *group) read(f func()) {
	defer fatal.OnPanic()
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.removed {
		f()
	}
}

// established reports whether the group's membership has anything to persist.
func (g *group) established() bool {
	m, isClassic := g.classic()
	return !isClassic || m.Established()
}

// unused reports whether the group has neither members nor offsets.
func (g *group) unused() bool { return !g.members.InUse() && !g.hasOffsets() }

func (g *group) hasOffsets() bool { return len(g.offsets.byID) > 0 || len(g.pending) > 0 }
