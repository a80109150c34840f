package segment

import (
	"errors"
	"path"
	"slices"
	"sync"
	"time"

	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/vfs"
)

const maxSnapshotBytes = 1 << 30

// snapshotPath returns the name of the file with the producer state at offset.
func (l *Log) snapshotPath(offset int64) string {
	return path.Join(l.dir(), baseName(offset)+snapshotSuffix)
}

// missingSnapshot returns the producer state at the base of the last segment in list, or
// nil if a valid snapshot file has it. A file is missing if the disk was slow or full, or
// after a recovery, compaction or thinning. The state is then rebuilt from an older file and
// the batch headers. The caller holds syncMu.
func (l *Log) missingSnapshot(list []*segment) ([]byte, error) {
	state := producer.NewState(producer.NewLimiter(l.store.o.ProducerBytes), new(sync.Mutex))
	now, last, from := time.Now().UnixMilli(), len(list)-1, 0
	for i := last; i >= 0; i-- {
		raw, err := vfs.ReadFile(l.store.o.FS, l.snapshotPath(list[i].base), maxSnapshotBytes)
		if errors.Is(err, vfs.ErrDescriptors) {
			return nil, err
		}
		if err == nil && state.Restore(raw, now) == nil {
			from = i
			break
		}
	}
	if from == last {
		return nil, nil
	}
	for _, seg := range list[from:last] {
		for b, err := range seg.headers() {
			if errors.Is(err, vfs.ErrDescriptors) {
				return nil, err
			}
			if err == nil { // a damaged segment must remain deletable
				state.Apply(b, now)
				state.Advance(b.NextOffset())
			}
		}
	}
	// Otherwise each rebuilt snapshot would pass all producers that ever wrote to the next.
	l.mu.Lock()
	state.DropExpired(l.producers)
	l.mu.Unlock()
	return state.Snapshot(), nil
}

// ensureSnapshots writes the snapshots that recovery needs if any segment of list becomes the
// first. The last one that the checkpoint covers serves all before it. The caller holds syncMu.
func (l *Log) ensureSnapshots(list []*segment) error {
	for i := max(lastBaseUpTo(list, l.lastCheckpointed()), 1); i < len(list); i++ {
		snapshot, err := l.missingSnapshot(list[:i+1])
		if snapshot != nil {
			err = vfs.WriteFile(l.store.o.FS, l.snapshotPath(list[i].base), snapshot)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ensureSnapshotAt writes the snapshot at the base of a segment, unless it exists or the
// segment has been deleted. The earlier segments must be synced. The caller holds syncMu.
func (l *Log) ensureSnapshotAt(base int64) error {
	list := l.segments()
	i := slices.IndexFunc(list, func(s *segment) bool { return s.base == base })
	if i < 0 {
		return nil
	}
	snapshot, err := l.missingSnapshot(list[:i+1])
	if snapshot == nil {
		return err
	}
	return vfs.WriteFile(l.store.o.FS, l.snapshotPath(base), snapshot) // the swap syncs the directory
}
