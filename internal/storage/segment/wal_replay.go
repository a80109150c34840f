package segment

import (
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/segment/wal"
	"kaasd/internal/storage/vfs"
)

// walVolumePart is the part of a small volume that the WAL may take.
const walVolumePart = 32

func walDir(dataDir string) string { return path.Join(dataDir, wal.Dir) }

// prepareWAL creates the WAL's directory, and notes in p which of its files count. The caller
// then makes both durable.
func (s *Store) prepareWAL(p *properties) error {
	s.spare.plan(s.walSize())
	if p.hasWAL && !s.clean {
		var err error
		if s.replay, err = wal.Read(s.o.FS, walDir(s.o.Dir), p.walEpoch); err != nil {
			return fmt.Errorf("read the write-ahead log: %w", err)
		}
		if n := s.replay.BadBlocks; n > 0 {
			s.log.Warn("skipping unreadable blocks of the write-ahead log (check the disk)", zap.Int64("blocks", n))
		}
		if s.replay.Damage != "" {
			s.log.Error("the write-ahead log is damaged, and acknowledged records may be lost; recovering as after lost writes",
				zap.String("evidence", s.replay.Damage))
			p.markLost()
		}
		s.spare.remove()
	} else {
		p.walEpoch = p.epoch
	}
	if s.o.InMemory {
		return nil
	}
	err := s.o.FS.MkdirAll(walDir(s.o.Dir))
	if errors.Is(err, vfs.ErrFull) { // the broker must start, so that a topic can be deleted
		s.log.Warn("the disk has no space for a write-ahead log; until a restart, partitions sync their own files", zap.Error(err))
	} else if err != nil {
		return fmt.Errorf("create the write-ahead log: %w", err)
	}
	p.hasWAL = err == nil
	return nil
}

// startWAL removes the files that have been replayed, and lets commits use the WAL.
func (s *Store) startWAL() {
	if !s.props.Load().hasWAL {
		return
	}
	size, crashed := s.walSize(), s.replay != nil
	if s.needsReplay() {
		s.log.Warn("keeping the write-ahead log of the last run, because some partitions could not be written",
			zap.Int64("bytes", s.replay.Bytes))
		size -= s.replay.Bytes
	} else {
		s.dropReplayed()
	}
	s.spare.start(crashed)
	if size <= 0 {
		return
	}
	s.groups.wal = wal.NewWriter(wal.Options{
		FS: s.o.FS, Dir: walDir(s.o.Dir), Epoch: s.epoch, MaxBytes: size, Allocate: s.disk.allocateWAL, Hold: s.spare.hold,
	})
}

// walSize returns how large the WAL may get.
func (s *Store) walSize() int64 {
	if s.o.InMemory {
		return 0
	}
	size := min(s.o.WALBytes, s.o.MaxUnwrittenBytes) // its logs have up to that much in the page cache
	if total, err := s.o.FS.Total(s.o.Dir); err == nil {
		size = min(size, total/walVolumePart)
	}
	return size
}

// needsReplay reports whether the WAL of an earlier run has the only durable copy of some batches.
func (s *Store) needsReplay() bool {
	return s.replay != nil && slices.ContainsFunc(s.all(), (*Log).hasCopies)
}

func (l *Log) hasCopies() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.copies != nil
}

// finishReplay removes the files that startWAL has kept, once their logs are synced or deleted.
func (s *Store) finishReplay() {
	if s.replay == nil || s.needsReplay() || s.prepareRelease() != nil {
		return
	}
	if s.endRecovery() == nil { // otherwise the next checkpoint tries again
		s.dropReplayed()
	}
}

// dropReplayed removes the files of the earlier runs, which endRecovery has made obsolete.
func (s *Store) dropReplayed() {
	if s.replay != nil {
		s.replay.Close()
		s.replay = nil
	}
	s.removeWAL(s.epoch)
}

// removeWAL removes the files of the runs before a leader epoch, which must not count anymore.
func (s *Store) removeWAL(epoch int32) {
	if err := wal.Remove(s.o.FS, walDir(s.o.Dir), epoch); err != nil {
		s.log.Warn("cannot remove old files of the write-ahead log", zap.Error(err))
	}
}

// closeWAL follows the shutdown of all logs. The marker of a clean shutdown makes the files obsolete.
func (s *Store) closeWAL(clean bool) {
	if s.replay != nil {
		s.replay.Close()
	}
	if s.groups.wal != nil {
		s.groups.wal.Close()
	}
	if clean && s.props.Load().hasWAL {
		s.removeWAL(s.epoch + 1)
	}
}

// addReplayedDirs adds to the partitions with a directory those whose directory the replay must create.
func (s *Store) addReplayedDirs(found map[kafka.TopicPartition]bool, topics *catalog) {
	if s.replay == nil {
		return
	}
	for tp, c := range s.replay.Logs {
		l := s.logs[tp]
		// The directory of a synced log was durable. Only the metadata knows whether it is deleted or lost.
		checkpointed := l != nil && l.id == c.ID && l.checkpointed != nil && l.checkpointed.recoveryPoint > 0
		hasGap := s.replay.Damage == "" && endOfRun(c.List, 0) < c.List[len(c.List)-1].Next
		isNew := !checkpointed && !hasGap && c.List[0].Base == 0
		isLost := checkpointed && topics != nil
		if topics.serves(tp, c.ID) && (isNew || isLost) {
			found[tp] = true
		}
	}
}

// copiesOf returns what the WAL of the earlier runs has of a partition, or nil.
func (s *Store) copiesOf(tp kafka.TopicPartition) *wal.Copies {
	if s.replay == nil {
		return nil
	}
	return s.replay.Logs[tp]
}

// claimCopies gives the log its copies in the WAL, unless they are of a deleted topic. It gets the results of
// readTopicID. If it fails, the copies must wait for the next startup. The caller holds mu.
//
// A directory is created only after the earlier deletions are durable (ensureDir), so one with
// another ID is newer than the copies. One without an ID has never been synced, and the WAL has
// all that was acknowledged in it.
func (l *Log) claimCopies(hasID bool, readErr error) error {
	c := l.store.copiesOf(l.tp)
	switch {
	case c == nil:
		return nil
	case c.ID == l.id:
	case readErr != nil:
		l.setID(kafka.TopicID{}) // the checkpoint's may be that of a deleted topic
		l.checkpointed, l.copies = nil, c.List
		return readErr
	case !hasID && c.List[0].Base == 0:
		l.setID(c.ID)
		l.checkpointed = nil
	default:
		return nil
	}
	l.copies = c.List
	return nil
}

// endOfRun returns the offset up to which copies continue each other from the offset end.
func endOfRun(copies []wal.Copy, end int64) int64 {
	for _, c := range copies {
		if c.Base <= end {
			end = max(end, c.Next)
		}
	}
	return end
}

func (l *Log) hasCopiesAfter(offset int64) bool {
	return slices.ContainsFunc(l.copies, func(c wal.Copy) bool { return c.Next > offset })
}

// continuing returns the log's copies that end after the batches found so far. Those of a run before the last
// batch were lost behind damage, and their offsets have been used again.
func (r *recovery) continuing() []wal.Copy {
	epoch := int32(-1)
	if epochs := r.epochs.TruncateEnd(r.end); len(epochs) > 0 {
		epoch = epochs[len(epochs)-1].Epoch
	}
	i := slices.IndexFunc(r.l.copies, func(c wal.Copy) bool { return c.Next > r.end && c.Epoch >= epoch })
	if i < 0 {
		return nil
	}
	return r.l.copies[i:]
}

// walReplaces reports whether the replay will put back all that a truncation at pos in segment i removes,
// apart from final zeros.
func (r *recovery) walReplaces(i int, pos int64) bool {
	end := r.end
	for _, c := range r.continuing() {
		if c.Base > end || c.Next <= end {
			continue
		}
		data := make([]byte, c.Size())
		if c.Read(data) != nil {
			return false
		}
		for b := range batchesFrom(data, end) {
			end = b.NextOffset()
			pos += b.Size()
		}
	}
	for _, seg := range r.list[i:] {
		if zeros, _ := r.allZeros(seg, max(pos, 0)); !zeros {
			return false
		}
		pos -= seg.size.Load()
	}
	return end > r.end
}

// batchesFrom yields those batches of a copy that continue a log at the offset end, up to the first
// that is invalid.
func batchesFrom(data []byte, end int64) iter.Seq[record.Batch] {
	return func(yield func(record.Batch) bool) {
		for {
			b, rest, err := record.Next(data)
			if err != nil {
				return
			}
			data = rest
			if b.NextOffset() <= end {
				continue
			}
			if b.BaseOffset() != end || b.Check() != nil || !yield(b) {
				return
			}
			end = b.NextOffset()
		}
	}
}

// replay appends the copies that continue the log.
func (r *recovery) replay() error {
	if r.l.copies == nil {
		return nil
	}
	if err := r.l.ensureDir(r.st); err != nil {
		return err
	}
	if r.l.loadFailed.Load() != nil { // that attempt may have created the directory
		r.st.parentDirty, r.st.dirDirty = true, true
	}
	var data []byte
	for _, c := range r.continuing() {
		if c.Next <= r.end || c.Base > r.end { // after a gap, the copies of a later run may continue the log
			continue
		}
		data = slices.Grow(data[:0], c.Size())[:c.Size()]
		if err := c.Read(data); err != nil {
			return err
		}
		if err := r.appendCopy(c, data); err != nil {
			return fmt.Errorf("replay the write-ahead log: %w", err)
		}
	}
	return nil
}

// checkReplayed reports copies that do not continue the log. A directory without an ID is exempt, because
// it may be that of a deleted topic, whose synced files are gone.
func (r *recovery) checkReplayed() error {
	if len(r.continuing()) == 0 || !r.hadID {
		return nil
	}
	r.l.store.metrics.countGap()
	r.l.logger().Error("acknowledged batches are lost: the write-ahead log does not continue the log", zap.Int64("end_offset", r.end))
	return r.l.store.updateProperties((*properties).markLost)
}

// appendCopy appends those batches of a copy that the log lacks.
func (r *recovery) appendCopy(c wal.Copy, data []byte) error {
	for b := range batchesFrom(data, r.end) {
		seg, err := r.segmentForCopy(c.StartsSegment && c.Base == r.end)
		if err != nil {
			return err
		}
		// A sync of these offsets has been lost or has never run.
		r.verifyFrom, r.rewritten = min(r.verifyFrom, r.end), nil
		if err := r.appendBatch(seg, b, true); err != nil {
			return err
		}
	}
	return nil
}

// bufferCopy puts a batch into the write buffer, from which the log serves it until the disk has space.
func (r *recovery) bufferCopy(seg *segment, b record.Batch) error {
	// A killed process may have written the batch's group without a sync. No consumer may see what a power failure can take.
	if err := r.l.store.flushes.sync(r.l.store.replay.Sync); err != nil {
		return err
	}
	if seg.buffer.Load() == nil {
		seg.buffer.Store(&writeBuffer{log: r.l})
	}
	if !seg.buffer.Load().add(b, seg.size.Load(), false) {
		return vfs.ErrFull
	}
	return nil
}

// segmentForCopy returns the segment for the next batch. The log rolls where it did before the crash.
func (r *recovery) segmentForCopy(starts bool) (*segment, error) {
	if n := len(r.list); n > 0 {
		last := r.list[n-1]
		if last != r.replayed {
			if err := r.checkShared(); err != nil {
				return nil, err
			}
		}
		if last.size.Load() == 0 || !starts && !last.shared {
			r.replayed = last
			return last, nil
		}
		r.st.pending = append(r.st.pending, sealed{last, last.live, nil})
	}
	if err := r.addUnsyncedSegment(r.end); err != nil {
		return nil, err
	}
	r.st.dirDirty = true
	r.replayed = r.list[len(r.list)-1]
	return r.replayed, nil
}

// commitLoaded makes the batches that a load has found durable. Their copies are then obsolete, unless the replay
// has used the buffer. The caller holds syncMu, and the log serves no requests yet.
func (l *Log) commitLoaded() error {
	// Without space, reads find the indexes and the buffer in memory.
	if err := l.syncLocked(true); err != nil && !isSpaceError(err) {
		l.loadFailed.Store(&failure{err})
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	_, tip := l.commit.positions()
	l.commit.advance(tip)
	if !l.replayBuffered {
		l.copies = nil
	}
	return nil
}
