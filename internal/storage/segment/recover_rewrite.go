package segment

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage/vfs"
)

// errRewrite marks an I/O error of a rewrite, as opposed to corrupt data.
var errRewrite = errors.New("write the recovered batches to the disk")

// syncedOffset returns the offset below which the log is known to have been synced.
func (r *recovery) syncedOffset() int64 {
	if m := r.l.checkpointed; m != nil {
		return m.recoveryPoint
	}
	// The log is newer than the checkpoint, or the checkpoint is lost. A producer snapshot
	// is written only after everything below its offset has been synced.
	if len(r.snaps) > 0 {
		return r.snaps[len(r.snaps)-1]
	}
	return 0
}

// needsRewrite reports whether a failed sync may have left b, a batch of seg, only in the page cache.
func (r *recovery) needsRewrite(seg *segment, b record.Batch) bool {
	if !r.l.store.live || r.trusted || r.rewritten == seg {
		return false
	}
	// skipLostOffsets writes the only new batch below the recovery point.
	placeholder := seg == r.list[len(r.list)-1] && seg.size.Load() == record.HeaderSize
	// A producer snapshot proves nothing here, because the sync before it may have overtaken a failed flush.
	m := r.l.checkpointed
	return placeholder || m == nil || b.NextOffset() > m.recoveryPoint
}

// rewriteSegment puts seg on the disk from pos on. Its scanner w then reads those bytes anew, because
// the kernel may have evicted a page between an earlier read and the rewrite.
func (r *recovery) rewriteSegment(seg *segment, w *scanner, pos int64) error {
	shared, err := r.fs.Shared(seg.logPath)
	if shared {
		err = r.unshare(seg, seg.size.Load())
	}
	// Without space for a copy, the backup's file gets the same bytes and a new modification time.
	if (err == nil && !shared) || errors.Is(err, vfs.ErrFull) {
		err = r.rewrite(w.file, pos)
	}
	var file vfs.File
	if err == nil {
		file, err = seg.acquire() // unshare has replaced the file
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errRewrite, err)
	}
	seg.release() // the scan holds another reference
	w.file = r.salvage(file)
	w.n = 0
	r.rewritten = seg
	return nil
}

// rewriteTopicID puts the topic ID file of a new log on the disk. The log's first sync does that,
// but it may have failed or never run.
func (r *recovery) rewriteTopicID() error {
	m := r.l.checkpointed
	synced := m != nil && m.recoveryPoint > 0
	if !r.l.store.live || !r.hadID || synced {
		return nil
	}
	file, err := r.l.store.files.fs.OpenWrite(path.Join(r.dir, metadataFile))
	if err != nil {
		return err
	}
	return errors.Join(r.rewrite(file, 0), file.Close())
}

// rewrite writes a file's bytes from pos on over themselves, and syncs them.
//
// Linux keeps a writeback error that no process has seen, and reports it to the next sync of the
// file. So the first sync can fail on a healthy disk. It may also have failed on its own writes,
// which is why the second attempt writes the bytes again.
func (r *recovery) rewrite(file vfs.File, pos int64) error {
	size, err := file.Size()
	if err != nil {
		return err
	}
	s := r.l.store
	for attempt := 1; ; attempt++ {
		if err := r.copyRange(&readableWriter{file, pos}, file, pos, size); err != nil {
			return err
		}
		err := s.flushes.sync(file.Sync)
		if err == nil || attempt == 2 {
			return err
		}
		if s.starting && !s.concurrent {
			s.resumeStart() // rewrites come first in a load, so nothing else awaits a sync
		}
	}
}

// sync puts a segment on the disk that the recovery has changed.
func (r *recovery) sync(seg *segment) error { return r.l.store.syncSegment(seg, writebackStep) }

// salvage makes the unreadable blocks of a segment read as zeros, so that they count as damage. A power failure
// can leave one where the disk was writing. After a clean shutdown, the log stays offline instead.
func (r *recovery) salvage(file vfs.File) vfs.File {
	if s := r.l.store; s.clean || !s.live {
		return file
	}
	return &vfs.Salvaged{File: file}
}

func badBlocks(file vfs.File) int64 {
	if s, ok := file.(*vfs.Salvaged); ok {
		return s.BadBlocks()
	}
	return 0
}

// mayEndInBadBlock reports whether a synced batch that ends at a position needs its checksum verified. A power
// failure during a later append can have destroyed the block that both share.
func mayEndInBadBlock(w *scanner, end int64) bool {
	file, ok := w.file.(*vfs.Salvaged)
	if ok && end > w.at+int64(w.n) {
		_, _ = file.ReadAt(make([]byte, 1), end-1) // the next header meets any other error
	}
	return badBlocks(w.file) > 0
}

// readableWriter writes what has been read from a file over itself, except for its bad blocks. Zeros in
// their place would hide that they may have had acknowledged batches.
type readableWriter struct {
	file vfs.File
	pos  int64
}

func (w *readableWriter) Write(p []byte) (written int, err error) {
	for err == nil && written < len(p) {
		part := p[written:]
		mayBeBad := badBlocks(w.file) > 0
		if mayBeBad {
			part = part[:min(int64(len(part)), vfs.BlockSize-w.pos%vfs.BlockSize)]
		}
		if !mayBeBad || !isZeros(part) {
			_, err = w.file.WriteAt(part, w.pos)
		}
		written += len(part)
		w.pos += int64(len(part))
	}
	return written, err
}

func isZeros(p []byte) bool { return len(bytes.TrimLeft(p, "\x00")) == 0 }

// copyRange copies the bytes [pos, end) of a file.
func (r *recovery) copyRange(to io.Writer, from vfs.File, pos, end int64) error {
	buf := r.l.store.buffers.Get()
	defer r.l.store.buffers.Put(buf)
	n, err := io.CopyBuffer(to, io.NewSectionReader(from, pos, end-pos), buf)
	if err == nil && n < end-pos {
		return io.ErrUnexpectedEOF
	}
	return err
}

// copyToFile atomically replaces a file with the bytes [pos, end) of seg. The name is durable only
// after SyncDir.
func (r *recovery) copyToFile(name string, seg *segment, pos, end int64) error {
	// Each use of the log repeats a failed recovery, which must not fill the disk each time.
	if free, err := r.fs.Free(r.dir); err == nil && free < end-pos {
		return fmt.Errorf("%w: the copy needs %d bytes, and %d are free", vfs.ErrFull, end-pos, free)
	}
	from, err := seg.acquire()
	if err != nil {
		return err
	}
	defer seg.release()
	temp := name + vfs.TempSuffix
	to, err := r.fs.OpenWrite(temp)
	if err != nil {
		return err
	}
	err = to.Truncate(0)
	if err == nil {
		err = r.copyRange(io.NewOffsetWriter(to, 0), r.salvage(from), pos, end)
	}
	if err == nil {
		// Otherwise a power failure after the rename could lose batches that were synced.
		err = to.Sync()
	}
	err = errors.Join(err, to.Close())
	if err == nil {
		err = r.fs.Rename(temp, name)
	}
	if err != nil {
		r.l.store.removeTempFile(temp)
	}
	return err
}
