package segment

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"go.uber.org/zap"

	"kaasd/internal/storage/vfs"
)

// listFiles checks the topic ID, finishes an interrupted deletion or swap, finds the segments and snapshots,
// and removes temporary files.
func (r *recovery) listFiles() error {
	names, err := r.fs.ReadDir(r.dir)
	if isNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := r.checkID(); err != nil {
		return err
	}
	names = r.finishDeletion(names) // first, because a swap removes snapshots
	if s, ok := findSwap(r.fs, r.dir, names); ok {
		if err := s.finish(); err != nil {
			return fmt.Errorf("finish %s: %w", s.swapPath(), err)
		}
		return r.listFiles()
	}
	for _, name := range names {
		temporary := strings.HasSuffix(name, vfs.TempSuffix) || strings.HasSuffix(name, cleanedSuffix)
		if temporary && logFileName.MatchString(name) {
			r.l.store.removeTempFile(path.Join(r.dir, name))
		}
		if base, ok := parseBase(name, logSuffix); ok {
			r.bases = append(r.bases, base)
		}
		if offset, ok := parseBase(name, snapshotSuffix); ok {
			r.snaps = append(r.snaps, offset)
		}
	}
	return nil
}

func (r *recovery) checkID() error {
	id, err := readMetadata(r.fs, r.dir)
	if err != nil {
		return err
	}
	r.hadID = !id.IsZero()
	r.st.dirExists = r.hadID
	switch {
	case r.l.id.IsZero():
		r.l.setID(id)
	case !id.IsZero() && id != r.l.id:
		return fmt.Errorf("directory %s belongs to topic ID %s, not %s (move it away)", r.dir, id, r.l.id)
	}
	return nil
}

// plan builds the segment list and chooses the offset to verify from.
func (r *recovery) plan() error {
	for i, base := range r.bases {
		seg := r.l.store.newSegment(r.dir, base)
		size, err := r.fs.Stat(seg.path + logSuffix)
		if err != nil {
			return err
		}
		seg.size.Store(size)
		if i+1 < len(r.bases) {
			seg.next.Store(r.bases[i+1])
		}
		r.list = append(r.list, seg)
	}
	r.dropExpiredGap()
	m := r.l.checkpointed
	strict := r.l.cfg.Load().Strict
	switch {
	case m == nil || strict:
	case m.matches(r):
		r.trusted, r.verifyFrom = true, m.end
	default:
		r.verifyFrom = m.recoveryPoint
	}
	if m != nil {
		r.reportMissing(m)
		r.reportShortened(m)
	}
	return nil
}

// reportMissing logs synced segments that are missing from the directory,
// unless retention deleted them or the cleaner merged them into an earlier one.
func (r *recovery) reportMissing(m *checkpointEntry) {
	covered := r.deletedBelow
	for _, base := range m.bases {
		i, exists := slices.BinarySearch(r.bases, base)
		mayHaveExpired := i == 0 && len(r.bases) > 0 && !r.l.store.clean
		if exists || base < covered || mayHaveExpired || base >= m.recoveryPoint {
			continue
		}
		if i > 0 {
			covered = r.list[i-1].scanEnd()
		}
		if base >= covered {
			r.reportGap(base, "segment is missing; its records are lost")
		}
	}
}

// reportShortened logs the sealed segments that have lost synced batches, which reads skip.
// It reads them only if they have shrunk since the checkpoint, as they also do in compaction.
func (r *recovery) reportShortened(m *checkpointEntry) {
	n := len(m.bases)
	if n == 0 || n > len(r.bases) || !slices.Equal(m.bases, r.bases[:n]) {
		return
	}
	sealed := r.list[:n-1]
	if sizeOf(sealed) >= m.bytes-m.size {
		return
	}
	for _, seg := range sealed {
		if seg.scanEnd() < min(seg.next.Load(), m.recoveryPoint) {
			r.reportGap(seg.base, "synced batches are missing at the end of the segment")
		}
	}
}

func (r *recovery) reportGap(base int64, text string) {
	r.l.store.metrics.countGap()
	r.l.logger().Error(text, zap.String("segment", path.Join(r.dir, baseName(base)+logSuffix)))
}

// replaceStart takes the log start offset from the checkpoint, because its own file is corrupt.
func (r *recovery) replaceStart(cause error) (start int64) {
	if m := r.l.checkpointed; m != nil {
		start = m.start
	}
	r.l.logger().Warn("using the start offset of the checkpoint; if you have deleted records since, delete them again",
		zap.Int64("start_offset", start), zap.Error(cause))
	_ = r.l.writeStart(start) // otherwise the next load warns again
	return start
}

// readEpochs loads the leader epochs below the recovery point. Without a valid file, the
// whole log is scanned to rebuild them.
func (r *recovery) readEpochs() error {
	raw, err := vfs.ReadFile(r.fs, path.Join(r.dir, epochFile), maxSmallFileBytes)
	if err == nil {
		r.epochs, err = decodeEpochs(raw)
	}
	if errors.Is(err, vfs.ErrDescriptors) {
		return err
	}
	if err != nil && !isNotExist(err) {
		r.l.logger().Warn("cannot read leader epoch checkpoint; rebuilding it from the log", zap.Error(err))
	}
	if err != nil {
		r.trusted, r.verifyFrom, r.epochs = false, 0, nil
	}
	r.epochs = r.epochs.TruncateEnd(r.verifyFrom)
	return nil
}

// readProducers loads the newest valid snapshot at or below the recovery point. The one
// at the first segment also counts if the checkpoint is older, because it describes only
// deleted batches.
func (r *recovery) readProducers() error {
	if len(r.bases) == 0 {
		return nil
	}
	for _, offset := range r.snaps {
		if offset < r.bases[0] { // left by an interrupted deletion
			r.l.store.removeTempFile(r.l.snapshotPath(offset))
		}
	}
	for _, offset := range slices.Backward(r.snaps) {
		if offset < r.bases[0] || offset > max(r.verifyFrom, r.bases[0]) {
			continue
		}
		raw, err := vfs.SalvageFile(r.fs, r.l.snapshotPath(offset), maxSnapshotBytes)
		if err != nil {
			return err
		}
		if err := r.st.producers.Restore(raw, r.now.UnixMilli()); err == nil {
			r.replayFrom = offset
			return nil
		}
		r.l.logger().Warn("corrupt producer snapshot; rebuilding from older snapshots and the log", zap.Int64("offset", offset))
	}
	return nil
}
