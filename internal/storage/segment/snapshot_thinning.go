package segment

import (
	"sort"

	"go.uber.org/zap"

	"kaasd/internal/storage"
)

// Each roll writes a snapshot of all producers, which can be far larger than the segment and
// counts against no tenant. Recovery needs the newest one that the checkpoint covers, and that
// of the first segment in case the checkpoint is lost. Those between only save retention from
// reading the segments that it deletes, so they stay only where they are cheap.
const (
	smallSnapshotBytes = storage.SegmentOverhead / 4 // the tenant is charged for this much
	snapshotSpacing    = 32                          // bytes of batches for each byte of a larger snapshot
)

// thinning is how far the snapshots of a log have been thinned.
type thinning struct {
	next    int64 // base of the first segment whose snapshot is undecided
	spacing int64 // bytes of batches from the last snapshot that stays up to next
}

// thinSnapshots removes the snapshots of loaded logs that the last checkpoint has made needless.
func (s *Store) thinSnapshots() {
	for _, l := range s.all() {
		if err := l.thinSnapshots(); err != nil {
			l.logger().Warn("cannot remove an old producer snapshot", zap.Error(err))
		}
	}
}

func (l *Log) thinSnapshots() error {
	if list, _ := l.unthinned(); len(list) < 2 {
		return nil
	}
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	if l.failed.Load() != nil { // after Delete, the paths may belong to a new topic
		return nil
	}
	fsys := l.store.o.FS
	list, progress := l.unthinned()
	sizes := make([]int64, len(list)) // 0 for a missing snapshot
	newest := 0
	for i, seg := range list {
		if size, err := fsys.Stat(l.snapshotPath(seg.base)); err == nil {
			sizes[i] = size
			newest = i
		}
	}
	for i, seg := range list[:newest] {
		cheap := sizes[i] <= max(smallSnapshotBytes, progress.spacing/snapshotSpacing)
		switch {
		case sizes[i] == 0:
		case cheap || seg == l.segments()[0]:
			progress.spacing = 0
		default:
			if err := fsys.Remove(l.snapshotPath(seg.base)); err != nil && !isNotExist(err) {
				return err
			}
		}
		progress.spacing += seg.size.Load()
		progress.next = list[i+1].base
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.thinned = progress
	return nil
}

// unthinned returns the segments whose snapshots are undecided and covered by the checkpoint.
func (l *Log) unthinned() ([]*segment, thinning) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == nil {
		return nil, thinning{}
	}
	list := l.segments()
	covered := list[:lastBaseUpTo(list, l.checkpointedTo.Load())+1]
	return covered[max(lastBaseUpTo(covered, l.thinned.next), 0):], l.thinned
}

// lastBaseUpTo returns the index of the last segment that begins at or below offset, or -1.
func lastBaseUpTo(list []*segment, offset int64) int {
	return sort.Search(len(list), func(i int) bool { return list[i].base > offset }) - 1
}
