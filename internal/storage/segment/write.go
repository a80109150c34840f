package segment

import (
	"errors"
	"fmt"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

// storeBatch puts a batch after the last one of the active segment. If its commit will be a copy in the WAL, it goes
// to the write buffer, and the file gets it later. On failure it leaves no partial batch. The caller holds mu.
func (l *Log) storeBatch(seg *segment, b record.Batch, cfg *storage.Config) error {
	pos := seg.size.Load()
	durable, _ := l.commit.positions()
	isCopied := cfg.Flush == storage.FlushAlways && l.mayUseWAL(durable, position{seg: seg, size: pos + int64(len(b))})
	if isCopied && seg.buffer.Load() == nil {
		seg.buffer.Store(&writeBuffer{log: l})
	}
	buffer := seg.buffer.Load()
	fits := func() bool { return isCopied && len(buffer.bytes())+len(b) <= maxCopyBytes }
	mayWait := l.store.writeBuffers.mayDelay()
	if !mayWait || !fits() || l.unwritable.Load() != nil {
		if err := l.writeBuffer(seg); err != nil {
			return err
		}
	}
	if mayWait && fits() && buffer.add(b, pos, false) {
		return nil
	}
	if err := l.writeBuffer(seg); err != nil { // the budget is spent
		return err
	}
	if err := l.writeDirectly(seg, b, cfg); err != nil {
		return err
	}
	if buffer != nil {
		buffer.noteDirectWrite()
		if mayWait || !fits() || !buffer.add(b, pos, true) {
			buffer.free() // it must end where the segment does
		}
	}
	return nil
}

// writeDirectly writes a batch to the end of a file that has all earlier ones.
func (l *Log) writeDirectly(seg *segment, b record.Batch, cfg *storage.Config) error {
	file, err := seg.acquire()
	if err != nil {
		return err
	}
	defer seg.release()
	_, err = file.WriteAt(b, seg.size.Load())
	if err == nil && cfg.Flush != storage.FlushOS {
		seg.pin(true)
	}
	if err != nil {
		if truncateErr := undoWrite(file, seg.size.Load()); truncateErr != nil {
			return l.failPermanently("truncate", errors.Join(err, truncateErr))
		}
	}
	return err
}

// undoWrite gives a file the size that it had before a failed write. The result of that write does not say whether
// it has grown, because os.File.WriteAt reports 0 bytes if the disk fills in the middle.
func undoWrite(file *segmentFile, size int64) error {
	if got, err := file.Size(); err == nil && got <= size {
		return nil
	}
	return file.Truncate(size)
}

// writeBuffer writes the batches that are only in the segment's buffer to its file. The buffer keeps those
// that still await their commit. seg may be nil. The caller holds mu.
//
// After a failure, the buffer and the WAL keep the batches, and the log rejects appends until a write succeeds.
// If the file still ends with a part of them, that write or a replay completes it.
func (l *Log) writeBuffer(seg *segment) error {
	if seg == nil || seg.buffer.Load() == nil {
		return nil
	}
	b := seg.buffer.Load()
	if b.hasUnwritten() {
		if err := l.writeUnwritten(seg, b); err != nil {
			l.unwritable.Store(new(err))
			return fmt.Errorf("write the buffered batches: %w", err)
		}
		l.unwritable.Store(nil)
	}
	keepFrom := int64(0)
	if durable, _ := l.commit.positions(); durable.seg == seg {
		keepFrom = durable.size
	}
	b.markWritten(keepFrom)
	return nil
}

func (l *Log) writeUnwritten(seg *segment, b *writeBuffer) error {
	file, err := seg.acquire()
	if err != nil {
		return err
	}
	defer seg.release()
	seg.pin(true)
	from := len(b.bytes()) - b.unwritten
	return l.store.spare.lendToBuffer(int64(b.unwritten), func() error {
		pos := b.start + int64(from)
		_, err := file.WriteAt(b.bytes()[from:], pos)
		if err != nil {
			_ = undoWrite(file, pos) // or a recovery would save the part of an unacknowledged batch as damage
		}
		return err
	})
}

// emptyBuffer is writeBuffer, and frees the buffer unless a commit still needs it. It logs its errors.
// The caller holds mu.
func (l *Log) emptyBuffer() error {
	seg := l.last()
	if seg == nil || l.failed.Load() != nil {
		return nil
	}
	if err := l.writeBuffer(seg); err != nil {
		return l.appendError(err)
	}
	if b := seg.buffer.Load(); len(b.bytes()) == 0 {
		b.free()
	}
	return nil
}

func (b *writeBuffer) hasUnwritten() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.unwritten > 0
}

func (b *writeBuffer) noteDirectWrite() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.appendedAt = time.Time{}
}
