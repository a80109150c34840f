package segment

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/vfs"
)

// Run implements storage.Store.
func (s *Store) Run(ctx context.Context) error {
	s.remover.start()
	var g errgroup.Group
	g.Go(func() error { newFlusher(s).run(ctx); return nil })
	g.Go(func() error { s.cleaner.Run(ctx); return nil })
	g.Go(func() error { s.runRetention(ctx); return nil })
	g.Go(func() error { s.runCheckpoints(ctx); return nil })
	g.Go(func() error { s.runRepairs(ctx); return nil })
	g.Go(func() error { s.writeBuffers.run(ctx); return nil })
	<-ctx.Done()
	s.close()
	g.Wait()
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
			s.loadPostponed()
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

// loadPostponed loads the logs for whose recovery the disk had no space. One that no client uses would
// otherwise count as offline until the next startup.
func (s *Store) loadPostponed() {
	for _, l := range s.all() {
		if f := l.loadFailed.Load(); f != nil && transient(f.err) && !s.isClosing() {
			_ = l.ready() // it logs its errors
		}
	}
}

func (s *Store) tryCheckpoint() {
	err := s.checkpoint()
	s.thinSnapshots()
	if errors.Is(err, vfs.ErrDescriptors) {
		s.warnDescriptors(err)
		return
	}
	if err != nil {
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

// stop syncs and closes all logs. It writes the clean shutdown marker only if none
// failed.
func (s *Store) stop() error {
	s.syncs.Resize(s.bulkSyncs())
	var g errgroup.Group
	g.SetLimit(s.bulkSyncs())
	for _, l := range s.all() {
		g.Go(func() error { return l.shutdown() })
	}
	err := g.Wait()
	close(s.stopped)
	s.work.Wait()
	s.saveFailure()
	if err == nil {
		err = s.Healthy()
	}
	clean := false
	if err == nil {
		clean, err = s.markClean()
	}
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
		err = l.saveActive()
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
