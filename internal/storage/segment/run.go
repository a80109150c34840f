package segment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// Run implements storage.Store.
func (s *Store) Run(ctx context.Context) error {
	s.remover.start()
	running, stopTasks := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	for _, run := range []func(context.Context){newPeriodicCommitter(s).run, s.cleaner.Run, s.runRetention, s.runCheckpoints, s.bufferBudget.run} {
		tasks.Go(func() { run(running) })
	}
	select {
	case <-ctx.Done():
	case <-s.flushes.failed:
	}
	stopTasks()
	if err := s.flushes.err(); err != nil {
		s.reportFlush("stopping, because a flush of the disk has failed; the next start recovers the logs", zap.Error(err))
		for _, l := range s.all() { // this ends the waits of their clients
			l.fail(kafka.Hide(kafka.KafkaStorageError, err))
		}
		s.saveFailure()
	}
	<-ctx.Done()
	s.close()
	tasks.Wait()
	s.checkFiles()
	return s.stop()
}

// runCheckpoints writes a checkpoint at each interval, and one second after a request.
func (s *Store) runCheckpoints(ctx context.Context) {
	tick := time.NewTicker(s.o.CheckpointInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			s.checkFiles()
			s.recoverPostponed()
			s.releaseWAL() // a backfill requests a checkpoint every second, which must not sync every quiet log
		case <-s.stale:
			if !ctxtime.Sleep(ctx, time.Second) {
				return
			}
		}
		s.saveFailure()
		s.tryCheckpoint()
	}
}

// recoverPostponed loads and syncs the logs for whose recovery the disk had no space. One that no client uses would
// otherwise count as offline, or keep the old WAL, until the next startup.
func (s *Store) recoverPostponed() {
	for _, l := range s.all() {
		if s.isClosing() {
			return
		}
		if f := l.loadFailed.Load(); f != nil && transient(f.err) {
			_ = l.ready() // it logs its errors
		}
		if s.replay != nil && l.hasCopies() {
			_ = l.sync(true) // likewise
		}
	}
	s.finishReplay()
}

func (s *Store) tryCheckpoint() {
	err := s.checkpoint()
	s.thinSnapshots()
	if errors.Is(err, vfs.ErrDescriptors) {
		s.warnDescriptors(err)
		return
	}
	if err != nil && s.flushes.err() == nil {
		s.log.Warn("cannot write checkpoint; recovery after a crash will take longer", zap.Error(err))
	}
}

// close prevents new background work.
func (s *Store) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closing = true
	close(s.closed)
}

// bulkSyncs returns how many logs are synced at once in a shutdown or a recovery, when no client needs the disk.
// Concurrent syncs share its flushes. With 16, 2,000 new logs took over 30 s on a disk with flushes of 30 ms.
// Each needs two descriptors.
func (s *Store) bulkSyncs() int { return max(min(s.o.MaxOpenSegments/2, 256), s.o.FlushThreads) }

// stop syncs and closes all logs. It writes the clean shutdown marker only if none has failed, and the disk has space.
func (s *Store) stop() error {
	s.syncs.Resize(s.bulkSyncs())
	var g errgroup.Group
	g.SetLimit(s.bulkSyncs())
	var full atomic.Pointer[error]
	for _, l := range s.all() {
		g.Go(func() error {
			err := l.shutdown()
			if isSpaceError(err) {
				full.Store(&err)
				return nil
			}
			return err
		})
	}
	err := g.Wait()
	close(s.stopped)
	s.work.Wait()
	err = cmp.Or(s.Healthy(), err)
	clean := false
	if err == nil && full.Load() == nil {
		clean, err = s.markClean()
		if lacksSpace(err) {
			full.Store(new(err))
			err = s.Healthy()
		}
	}
	if err == nil && full.Load() != nil {
		s.log.Warn("the disk is full, so the next start takes longer; no acknowledged record is lost", zap.Error(*full.Load()))
		s.markSynced()
	}
	s.saveFailure()
	s.closeWAL(clean)
	if closeErr := s.lock.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return fmt.Errorf("close data directory %s: %w", s.o.Dir, err)
	}
	return nil
}

// markClean writes the checkpoint and, once that is durable, the clean shutdown marker. It reports
// whether the marker is durable.
func (s *Store) markClean() (bool, error) {
	if err := s.checkpoint(); err != nil {
		return false, err
	}
	if err := s.Healthy(); err != nil { // the checkpoint syncs files of logs too
		return false, err
	}
	// With the marker, the next startup would take such a log's outdated entry for its offsets,
	// and would ignore its copies in the WAL.
	if !s.clean && slices.ContainsFunc(s.all(), (*Log).recoveryFailed) {
		return false, nil
	}
	err := vfs.WriteFile(s.o.FS, path.Join(s.o.Dir, cleanFile), nil)
	err = errors.Join(err, s.o.FS.SyncDir(s.o.Dir))
	return err == nil, err
}

// markSynced keeps the next startup from reporting lost writes, as it would after a reboot without the marker.
func (s *Store) markSynced() {
	if !slices.ContainsFunc(s.all(), (*Log).recoveryFailed) {
		_ = s.updateProperties(func(p *properties) { p.allSynced = true }) // such a report loses nothing
	}
}

// recoveryFailed reports whether the log's offsets are unknown because it could not be loaded.
func (l *Log) recoveryFailed() bool {
	return l.loadFailed.Load() != nil && !l.offsetsKnown.Load()
}

// shutdown syncs the log and takes it offline.
func (l *Log) shutdown() error {
	l.mu.Lock()
	was := l.failed.Load()
	l.stopping = true
	l.mu.Unlock()
	if was != nil {
		return nil // already logged
	}
	err := l.sync(true)
	if err == nil {
		l.saveProducerTimes()
		if err = l.saveActive(); lacksSpace(err) {
			err = spaceError{err}
		}
	}
	l.fail(errStopped)
	for _, seg := range l.segments() {
		seg.retire()
	}
	return err
}

// minSavedIndexBytes is the active segment size from which shutdown saves an index and a
// snapshot. Smaller segments are cheaper to rescan.
const minSavedIndexBytes = 1 << 20

// saveActive writes the active segment's index and a producer snapshot, so that the next
// load need not scan it.
func (l *Log) saveActive() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	seg := l.last()
	if l.state == nil || seg == nil || !l.indexDirty {
		return nil
	}
	if !l.id.IsZero() {
		if err := l.ensureDir(l.state); err != nil {
			return err
		}
	}
	// The active segment's aborts are not saved: loading replays its batches instead.
	if seg.size.Load() < minSavedIndexBytes || seg.aborts.Load() != noAborts {
		return nil
	}
	if err := l.saveIndex(seg, l.active); err != nil {
		return err
	}
	if err := vfs.WriteFile(l.store.o.FS, l.snapshotPath(l.end.Load()), l.producers.Snapshot()); err != nil {
		return err
	}
	if err := l.removeStaleSnapshots(); err != nil {
		return err
	}
	return l.store.o.FS.SyncDir(l.dir())
}

// removeStaleSnapshots removes the snapshots of earlier shutdowns, which are at neither
// a segment boundary nor the log end. The caller holds mu.
func (l *Log) removeStaleSnapshots() error {
	names, err := l.store.o.FS.ReadDir(l.dir())
	if err != nil {
		return err
	}
	keep := map[int64]bool{l.end.Load(): true}
	for _, seg := range l.segments() {
		keep[seg.base] = true
	}
	for _, name := range names {
		if offset, ok := parseBase(name, snapshotSuffix); ok && !keep[offset] {
			if err := l.store.o.FS.Remove(path.Join(l.dir(), name)); err != nil {
				return err
			}
		}
	}
	return nil
}
