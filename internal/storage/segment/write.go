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
	mayWait := l.store.bufferBudget.mayDelay()
	if !mayWait || !fits() || l.unwritable {
		if err := l.drainBuffer(seg); err != nil {
			return err
		}
	}
	if mayWait && fits() && buffer.add(b, pos, false) {
		return nil
	}
	if err := l.drainBuffer(seg); err != nil { // the budget is spent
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

// drainBuffer writes the batches that are only in the segment's buffer to its file. The buffer keeps those
// that still await their commit. seg may be nil. The caller holds mu.
//
// After a failure, the WAL keeps the batches. Without space or descriptors, so does the buffer, and the log rejects
// appends until a write succeeds. Any other failure takes it offline. If the file still ends with a part of the
// batches, a later write or a replay completes it.
func (l *Log) drainBuffer(seg *segment) error {
	if seg == nil || seg.buffer.Load() == nil {
		return nil
	}
	b := seg.buffer.Load()
	if b.hasUnwritten() {
		err := l.writeUnwritten(seg, b)
		l.unwritable = err != nil
		if err != nil {
			err = fmt.Errorf("write the buffered batches: %w", err)
			if transient(err) || l.failed.Load() != nil {
				return err
			}
			return l.failPermanently("append", err)
		}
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
	return appendTo(file, b.bytes()[from:], b.start+int64(from))
}

// appendTo writes batches to the end of a file. After a failure it removes their first part if it can, which a recovery
// would save as damage.
func appendTo(file *segmentFile, batches []byte, size int64) error {
	_, err := file.WriteAt(batches, size)
	if err != nil {
		_ = undoWrite(file, size)
	}
	return err
}

// emptyBuffer is drainBuffer, and frees the buffer unless a commit still needs it. It logs its errors.
// The caller holds mu.
func (l *Log) emptyBuffer() error {
	seg := l.last()
	if seg == nil || l.failed.Load() != nil {
		return nil
	}
	if err := l.drainBuffer(seg); err != nil {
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
