package segment

import (
	"errors"
	"fmt"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage/vfs"
)

// truncateLog ends the log at pos in segment i and saves the removed data in .cut files, unless the WAL replaces it.
// For a strict log it fails instead if the data may have been acknowledged, and for the other
// internal logs if the checkpoint says that it was synced.
func (r *recovery) truncateLog(i int, pos int64, reason error) error {
	seg := r.list[i]
	if r.l.cfg.Load().Strict {
		good, err := r.validBatchAfter(i, pos)
		if err != nil {
			return err
		}
		if good {
			return corruptionError(seg.path+logSuffix, pos, r.end, reason)
		}
		if err := r.checkComplete(); err != nil { // fail before changing any file
			return err
		}
	}
	if r.l.tp.IsInternal() && r.l.checkpointed != nil && r.syncedPastEnd() {
		return fmt.Errorf("%s is corrupt at byte %d, offset %d: %w (%s)",
			seg.logPath, pos, r.end, reason, r.l.store.restoreAdvice(r.l.tp))
	}
	lost := sizeOf(r.list[i:]) - pos
	replaced := r.walReplaces(i, pos)
	// The truncation removes the evidence, and a crash may follow it.
	if err := r.noteLostWrites(seg, reason, replaced); err != nil {
		return err
	}
	if replaced {
		if err := r.removeSegments(i+1, false); err != nil {
			return err
		}
		return r.truncate(seg, pos)
	}
	kept, err := r.saveTail(seg, pos)
	if err != nil {
		return err
	}
	if err := r.removeSegments(i+1, true); err != nil {
		return err
	}
	if err := r.truncate(seg, pos); err != nil {
		return err
	}
	if lost > 0 {
		r.l.store.metrics.errors.WithLabelValues("cut").Inc()
		r.l.logger().Warn("truncated log after the last valid batch", zap.String("segment", seg.path+logSuffix), zap.Int64("position", pos),
			zap.Int64("offset", r.end), zap.Int64("bytes", lost), zap.String("kept", kept), zap.Error(reason))
	}
	return nil
}

// truncate shortens seg to pos, makes it the active segment, and removes the indexes and
// snapshots that this invalidates.
func (r *recovery) truncate(seg *segment, pos int64) error {
	if err := r.shorten(seg, pos); err != nil {
		return err
	}
	seg.size.Store(pos)
	seg.next.Store(r.end)
	r.removePending(seg)
	if seg.live == nil {
		seg.live = newIndex(seg.base)
	}
	for _, suffix := range []string{indexSuffix, timeSuffix, abortSuffix} {
		if err := r.fs.Remove(seg.path + suffix); err != nil && !isNotExist(err) {
			return err
		}
	}
	for _, offset := range r.snaps {
		if offset > r.end {
			if err := r.fs.Remove(r.l.snapshotPath(offset)); err != nil && !isNotExist(err) {
				return err
			}
		}
	}
	r.st.dirDirty = true
	// The next commit may sync only the WAL. If a power failure then brought back the old tail, its batches
	// could take the place of the acknowledged ones.
	if err := r.sync(seg); err != nil {
		return err
	}
	return r.fs.SyncDir(r.dir)
}

// removePending removes seg from the sealed segments that await a sync.
func (r *recovery) removePending(seg *segment) {
	if n := len(r.st.pending); n > 0 && r.st.pending[n-1].seg == seg {
		r.st.pending = r.st.pending[:n-1]
	}
}

// removeSegments removes the segments from i on, last first, so that a crash leaves no
// gap. If keep is set, those with data are renamed to .cut files.
func (r *recovery) removeSegments(i int, keep bool) error {
	for n := len(r.list) - 1; n >= i; n-- {
		seg := r.list[n]
		zeros, err := r.allZeros(seg, 0)
		if err != nil {
			return err
		}
		if keep && !zeros {
			if err := r.fs.Rename(seg.path+logSuffix, r.cutName(seg, 0)); err != nil {
				return err
			}
		}
		seg.retire()
		if err := seg.unlink(r.fs.Remove); err != nil {
			return err
		}
		r.list = r.list[:n]
		r.removePending(seg)
		r.st.dirDirty = true
	}
	return nil
}

// saveTail copies the bytes from pos on to a .cut file and returns its name. It skips a
// tail of zeros.
func (r *recovery) saveTail(seg *segment, pos int64) (string, error) {
	zeros, err := r.allZeros(seg, pos)
	if err != nil || zeros {
		return "", err
	}
	name := r.cutName(seg, pos)
	err = r.copyToFile(name, seg, pos, seg.size.Load())
	if errors.Is(err, vfs.ErrFull) && !r.syncedPastEnd() { // the partition matters more than a torn write
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("%s is damaged at byte %d; save the rest of it: %w", seg.logPath, pos, err)
	}
	// A power failure must not keep the truncation and lose the copy.
	return name, r.fs.SyncDir(r.dir)
}

// cutName returns the name for the bytes of seg from pos on. The leader epoch keeps it from replacing
// the file of an earlier startup.
func (r *recovery) cutName(seg *segment, pos int64) string {
	name := fmt.Sprintf("%s.%d", seg.path, pos)
	if vfs.Exists(r.fs, name+cutSuffix) {
		name = fmt.Sprintf("%s.%d", name, r.l.store.epoch)
	}
	return name + cutSuffix
}

// allZeros reports whether seg contains only zeros from pos on.
func (r *recovery) allZeros(seg *segment, pos int64) (bool, error) {
	file, err := seg.acquire()
	if err != nil {
		return false, err
	}
	defer seg.release()
	buf := r.l.store.buffers.Get()
	defer r.l.store.buffers.Put(buf)
	for size := seg.size.Load(); pos < size; {
		part := buf[:min(int64(len(buf)), size-pos)]
		_, err := readFull(file, part, pos)
		if vfs.IsUnreadable(err) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		if !isZeros(part) {
			return false, nil
		}
		pos += int64(len(part))
	}
	return true, nil
}

// validBatchAfter reports whether a valid batch follows pos in segment i or a later one.
// If so, the corruption is not just a torn last write.
func (r *recovery) validBatchAfter(i int, pos int64) (bool, error) {
	for n, seg := range r.list[i:] {
		file, err := seg.acquire()
		if err != nil {
			return false, err
		}
		data := make([]byte, seg.size.Load())
		_, err = readFull(r.salvage(file), data, 0)
		seg.release()
		if err != nil {
			return false, err
		}
		if n == 0 {
			data = data[min(pos+1, int64(len(data))):]
		}
		if containsBatch(data, r.end) {
			return true, nil
		}
	}
	return false, nil
}

// containsBatch reports whether a valid batch with a base offset of at least first
// starts at any byte of data.
func containsBatch(data []byte, first int64) bool {
	for at := 0; at+record.HeaderSize <= len(data); at++ {
		b := record.Batch(data[at:])
		if b.Magic() != record.Magic2 || b.BaseOffset() < first || b.Size() > int64(len(b)) || b.Size() < record.HeaderSize {
			continue
		}
		if b[:b.Size()].Check() == nil {
			return true
		}
	}
	return false
}
