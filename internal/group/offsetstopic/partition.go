package offsetstopic

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"kaasd/internal/group/classic"
	"kaasd/internal/storage"
)

const (
	// entryOverhead is the estimated bytes of an entry without its value.
	entryOverhead = 112
	// slack is the least growth between compactions, and the allowance for old tombstones.
	slack = 512 << 10
)

// GroupLog is the part of storage.Log that decides which records are visible.
type GroupLog interface {
	Offsets() storage.Offsets
	Watch(w *storage.Waiter, from int64, r *storage.Registration)
}

// Partition is one partition of the topic. It is safe for concurrent use.
type Partition struct {
	log    GroupLog
	active atomic.Bool // values are kept, not only tombstones

	mu        sync.Mutex
	entries   []entry // by offset and by logEnd; never modified, so readers need no lock
	next      int64   // offset of the next entry
	compacted int64   // next at the last compaction
	live      int     // bytes at the last compaction, without visible tombstones
	added     int     // bytes since then
	waiters   storage.WaiterSet
}

type entry struct {
	key       Key
	value     []byte // nil in a tombstone
	offset    int64
	timestamp int64
	logEnd    int64 // the entry is visible once the group log has committed this far
}

func (e *entry) size() int {
	if e.value == nil { // it may hold the last reference to these
		return entryOverhead + len(e.key.Group) + len(e.key.Topic)
	}
	return entryOverhead + len(e.value)
}

// New returns an empty partition for a shard that is loaded at now.
func New(log GroupLog, now time.Time) *Partition {
	return &Partition{log: log, next: now.UnixMicro()}
}

// Activate makes the partition keep values. The caller must then add the whole state.
func (p *Partition) Activate() { p.active.Store(true) }

// Active reports whether Activate was called.
func (p *Partition) Active() bool { return p.active.Load() }

// AddCommit adds a committed offset.
func (p *Partition) AddCommit(k Key, c Commit) {
	if p.Active() {
		p.add(entry{key: k, value: c.encode(), timestamp: c.At})
	}
}

// AddGroup adds the metadata of a classic group.
func (p *Partition) AddGroup(now time.Time, name string, s *classic.Snapshot) {
	if p.Active() {
		p.add(entry{key: Key{Group: name}, value: encodeGroup(s), timestamp: now.UnixMilli()})
	}
}

// AddTombstone adds the deletion of a key.
func (p *Partition) AddTombstone(now time.Time, k Key) {
	p.add(entry{key: k, timestamp: now.UnixMilli()})
}

func (p *Partition) add(e entry) {
	log := p.log.Offsets()
	p.mu.Lock()
	defer p.mu.Unlock()
	e.offset = p.next
	e.logEnd = log.End
	if n := len(p.entries); n > 0 {
		e.logEnd = max(e.logEnd, p.entries[n-1].logEnd)
	}
	p.next++
	p.entries = append(p.entries, e)
	p.added += e.size()
	if p.added > p.live+slack {
		p.compact(log.HighWatermark)
	}
	p.waiters.Grew(int64(e.size()), true)
}

// compact keeps the last visible entry of each key, and all that are not yet visible. A
// tombstone survives at least one compaction, so that readers can follow a mass deletion.
func (p *Partition) compact(committed int64) {
	visible := p.visible(committed)
	seen := make(map[Key]bool, len(visible)/2)
	var kept []entry
	var tombstones int
	p.live = 0
	for _, e := range slices.Backward(visible) {
		if seen[e.key] {
			continue
		}
		seen[e.key] = true
		switch {
		case e.value != nil:
			p.live += e.size()
		case e.offset < p.compacted && tombstones > slack:
			continue
		default:
			tombstones += e.size()
		}
		kept = append(kept, e)
	}
	slices.Reverse(kept)
	for _, e := range p.entries[len(visible):] {
		p.live += e.size()
		kept = append(kept, e)
	}
	p.entries = kept
	p.compacted = p.next
	p.added = 0
}

// visible returns the entries whose changes lie below an offset of the group log.
func (p *Partition) visible(committed int64) []entry {
	return p.entries[:sort.Search(len(p.entries), func(i int) bool { return p.entries[i].logEnd > committed })]
}

// Watch wakes w when records may have become visible, until r is stopped. from is the
// high watermark that the caller last saw.
func (p *Partition) Watch(w *storage.Waiter, from int64, r *storage.Registration) {
	committed := p.log.Offsets().HighWatermark
	p.log.Watch(w, committed, r)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiters.Add(w, r)
	if offsetsOf(p.visible(committed)).HighWatermark != from {
		r.Wake()
	}
}
