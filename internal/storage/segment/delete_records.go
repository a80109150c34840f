package segment

import (
	"context"
	"errors"
	"path"

	"go.uber.org/zap"

	"kaasd/internal/fatal"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// DeleteRecords implements storage.Log.
func (l *Log) DeleteRecords(_ context.Context, offset int64) (int64, error) {
	defer fatal.OnPanic()
	if err := l.ready(); err != nil {
		return -1, err
	}
	// The snapshot that replaces an internal log's records must depend neither on the WAL, nor on a sync that has overtaken
	// a failed flush. Damage would then take the whole state, and not only its latest changes.
	if l.tp.IsInternal() {
		if err := l.sync(true); err != nil && !transient(err) {
			return -1, err
		}
		if err := l.store.flushes.confirm(); err != nil {
			return -1, kafka.Hide(kafka.KafkaStorageError, err)
		}
	}
	l.syncMu.Lock()
	start, err := l.persistStart(offset)
	l.syncMu.Unlock()
	if err != nil {
		return -1, err
	}
	l.waiters.Wake()
	l.deleteSegmentsBelow(start)
	return start, nil
}

// persistStart durably advances the log start offset. The caller holds syncMu.
func (l *Log) persistStart(offset int64) (int64, error) {
	hw := l.hw.Load()
	if offset == -1 {
		offset = hw
	}
	if offset < 0 || offset > hw {
		return -1, kafka.Errorf(kafka.OffsetOutOfRange, "offset %d is not between 0 and the high watermark %d", offset, hw)
	}
	if start := l.start.Load(); offset <= start {
		return start, nil
	}
	if f := l.failed.Load(); f != nil {
		return -1, f.err
	}
	var err error
	if l.store.strict(l.tp) { // these records may be the only proof that a directory is obsolete; see sortOut
		err = l.store.syncDeletions()
	}
	fsys := l.store.o.FS
	if err == nil {
		err = l.writeStart(offset)
	}
	if err == nil {
		err = errors.Join(fsys.SyncDir(l.dir()), fsys.SyncDir(l.store.o.Dir))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		return -1, l.appendError(err)
	}
	l.advanceStart(offset)
	return offset, nil
}

// writeStart stores the log start offset. It is durable once the directory is synced.
func (l *Log) writeStart(offset int64) error {
	return vfs.WriteFile(l.store.o.FS, path.Join(l.dir(), startFile), encodeStart(l.tp, offset))
}

// advanceStart raises the log start offset in memory. The caller holds mu.
func (l *Log) advanceStart(offset int64) {
	if offset <= l.start.Load() {
		return
	}
	l.start.Store(offset)
	e := l.epochs.Load().TruncateStart(offset)
	l.epochs.Store(&e)
	l.epochsDirty = true
	l.waiters.Moved()
}

// deleteSegmentsBelow deletes the committed, sealed segments that end at or before
// offset. After a failure, the next retention pass or startup tries again.
func (l *Log) deleteSegmentsBelow(offset int64) {
	l.deleteSegmentsIf(offset, func() bool { return true })
}

// deleteSegmentsIf is deleteSegmentsBelow that asks proceed after its sync. It returns the size
// of the segments that have left the log.
func (l *Log) deleteSegmentsIf(offset int64, proceed func() bool) (deleted int64) {
	l.syncMu.Lock() // keep a sync from writing the index of a deleted segment
	defer l.syncMu.Unlock()
	l.mu.Lock()
	list, n := l.segments(), 0
	for n < len(list)-1 && list[n].next.Load() <= min(offset, l.hw.Load()) {
		n++
	}
	l.mu.Unlock()
	if n == 0 {
		return 0
	}
	// This writes the snapshots of sealed segments. It logs its errors, and a full disk
	// must not prevent the deletion.
	_ = l.syncLocked(false)
	if l.failed.Load() != nil { // after Delete, the paths may belong to a new topic
		return 0
	}
	if !proceed() {
		return 0
	}
	l.reportDeletion(l.deleteSegments(list, n))
	if l.start.Load() < list[n].base {
		return 0
	}
	return sizeOf(list[:n])
}

// reportDeletion counts and logs an error of deleteSegments.
func (l *Log) reportDeletion(err error) {
	if err == nil || l.failed.Load() != nil {
		return
	}
	l.store.metrics.errors.WithLabelValues("retain").Inc()
	if errors.Is(err, vfs.ErrDescriptors) {
		l.store.warnDescriptors(err)
		return
	}
	l.logger().Error("cannot delete old segments", zap.Error(err))
}

// deleteSegments deletes the first n segments of list. The caller holds syncMu.
func (l *Log) deleteSegments(list []*segment, n int) error {
	fsys, base := l.store.o.FS, list[n].base
	// A crash can leave any of these segments first. Without a snapshot, recovery
	// would forget the producers of the deleted batches.
	err := l.ensureSnapshots(list[:n+1])
	var postponed []byte // the snapshot at base, until there is space for it
	if errors.Is(err, vfs.ErrFull) {
		postponed, err = l.missingSnapshot(list[:n+1])
	}
	// A power failure can undo any of the removals. With the snapshot and the start offset, recovery repeats them.
	recorded := err == nil && postponed == nil
	if recorded && base > l.start.Load() {
		recorded = l.writeStart(base) == nil // a full disk must not prevent the deletion
	}
	if err == nil {
		// If a power failure lost the segment at base too, offsets would be reused.
		err = fsys.SyncDir(l.dir())
	}
	if errors.Is(err, vfs.ErrDescriptors) {
		return err
	}
	// The bytes leave the tenant's account next. Until the remover has them, the fair limits would fall.
	bytes := sizeOf(list[:n])
	l.store.remover.waiting.Add(bytes)
	defer l.store.remover.waiting.Add(-bytes)
	l.mu.Lock()
	l.setSegments(l.segments()[n:]) // syncMu keeps the first n segments in place
	l.advanceStart(base)
	l.mu.Unlock()
	for _, seg := range list[:n] {
		seg.retire()
		l.store.indexes.drop(seg)
	}
	if err == nil {
		err = l.removeSegments(list[:n], recorded)
	}
	l.store.requestCheckpoint()
	if err != nil || postponed == nil {
		return err
	}
	return errors.Join(vfs.WriteFile(fsys, l.snapshotPath(base), postponed), fsys.SyncDir(l.dir()))
}
