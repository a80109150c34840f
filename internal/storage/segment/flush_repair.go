package segment

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// syncedPart is the start of a segment that is known to be on the disk.
type syncedPart struct {
	size     int64
	failures uint64 // of the flushWatch, before any later byte was written
}

// markSynced notes that the job's batches are on the disk. The caller holds syncMu.
func (j syncJob) markSynced() {
	for _, s := range j.pending {
		s.seg.synced.size = s.seg.size.Load()
	}
	if j.active != nil {
		j.active.synced = syncedPart{j.size, j.failures}
	}
}

// unconfirmedSync is a log's last sync. Clients get its result at once, but the checkpoint and the WAL's release
// get it only when the syncs that have overlapped it have succeeded. If one fails, the job runs again. Only a second
// fault before that can lose its batches.
type unconfirmedSync struct {
	job     syncJob
	from    int64 // the recovery point before it
	running overlap
}

// confirmed returns the part of a recovery point that no overlapping sync can undo.
func (l *Log) confirmed(recoveryPoint int64) int64 {
	if u := l.unconfirmed.Load(); u != nil && !u.running.succeeded() {
		return min(u.from, recoveryPoint)
	}
	return recoveryPoint
}

// confirmSync waits for the overlap of the last sync, and repeats that if necessary. The caller holds syncMu.
func (l *Log) confirmSync() error {
	u := l.unconfirmed.Load()
	if u == nil {
		return nil
	}
	var err error
	if !u.running.wait() {
		again := u.job
		again.onlyBatches = true // a read rebuilds an index that is damaged
		err = l.store.flushes.confirm(func() error { return l.runJob(again) })
	}
	if f := l.failed.Load(); f != nil {
		return f.err
	}
	if transient(err) {
		return kafka.Hide(kafka.KafkaStorageError, err)
	}
	if err != nil && !errors.Is(err, errSegmentDeleted) {
		l.store.lostAcknowledged.Store(true)
		return l.failPermanently("sync", err)
	}
	u.job.markSynced()
	l.unconfirmed.Store(nil)
	return nil
}

// runRepairs syncs the logs that a failed flush may have reached. The page cache still has what the disk
// may have lost, but may drop it at any time.
func (s *Store) runRepairs(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case err := <-s.flushes.failed:
			s.metrics.errors.WithLabelValues("flush").Inc()
			s.log.Error("a flush of the disk has failed; checking the unsynced records and writing them again (check the disk)",
				zap.Error(err))
		}
		s.saveFailure()
		forEach(s.all(), flushConcurrency, func(l *Log) {
			if l.confirmed(math.MaxInt64) < math.MaxInt64 && l.failed.Load() == nil {
				_ = l.sync(true) // it logs its errors
			}
		})
		s.releaseWAL()
		s.requestCheckpoint()
		if !ctxtime.Sleep(ctx, time.Second) { // these steps can fail too
			return
		}
	}
}

// rewriteUnsynced checks the batches after the synced part of a segment, and writes them over themselves.
// It writes the very bytes that it has checked, so the kernel may evict a page at any time.
func rewriteUnsynced(file vfs.File, to position) error {
	w := newScanner(file, to.size)
	defer w.close()
	next := int64(-1)
	for pos := to.seg.synced.size; pos < to.size; {
		b, err := w.header(pos)
		if err == nil {
			b, err = w.batch(b, pos)
		}
		if err == nil {
			// The checksum does not cover the base offset.
			follows := next < 0 || b.BaseOffset() == next
			next = b.NextOffset()
			isLast := pos+b.Size() == to.size
			if !follows || isLast && next != to.end {
				err = fmt.Errorf("batch has the wrong offset %d", b.BaseOffset())
			}
		}
		if err != nil {
			return fmt.Errorf("a failed flush of the disk has damaged %s at byte %d: %w", to.seg.logPath, pos, err)
		}
		if _, err := file.WriteAt(b, pos); err != nil {
			return err
		}
		pos += b.Size()
	}
	return nil
}
