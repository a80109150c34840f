package group

import (
	"sync"
	"time"

	"kaasd/internal/fatal"
	"kaasd/internal/group/classic"
)

// group combines a membership state machine with the group's offsets.
type group struct {
	name string

	mu             sync.Mutex
	members        *classic.Group
	offsets        offsets
	pending        pendingOffsets
	charged        [numAccounts]int64 // bytes charged to each memory account
	removed        bool               // no longer in shard.groups
	warnedThrottle bool               // a throttle longer than a session was logged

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

// unused reports whether the group has neither members nor offsets.
func (g *group) unused() bool { return !g.members.InUse() && !g.hasOffsets() }

func (g *group) hasOffsets() bool { return len(g.offsets.byID) > 0 || len(g.pending) > 0 }
