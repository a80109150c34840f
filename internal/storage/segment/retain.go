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

// DeleteRecords moves the log's start forward, durably.
func (l *Log) DeleteRecords(_ context.Context, offset int64) (int64, error) {
	defer fatal.OnPanic()
	if err := l.ready(); err != nil {
		return -1, err
	}
	l.flushing.Lock()
	start, err := l.moveStart(offset)
	l.flushing.Unlock()
	if err != nil {
		return -1, err
	}
	l.waits.wake()
	l.drop(start)
	return start, nil
}

// moveStart needs flushing, which is what orders two of them.
func (l *Log) moveStart(offset int64) (int64, error) {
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
	fsys := l.store.o.FS
	err := vfs.WriteFile(fsys, path.Join(l.dir(), startFile), encodeStart(l.tp, offset))
	if err == nil {
		err = errors.Join(fsys.SyncDir(l.dir()), fsys.SyncDir(l.store.o.Dir))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		return -1, l.refuse(err)
	}
	l.begins(offset)
	return offset, nil
}

// begins notes that the log starts at offset now. It needs mu.
func (l *Log) begins(offset int64) {
	if offset <= l.start.Load() {
		return
	}
	l.start.Store(offset)
	e := l.epochs.Load().from(offset)
	l.epochs.Store(&e)
	l.unsaved = true
}

// drop takes the sealed segments that lie below offset out of the log, and
// unlinks them when the name of the segment that goes on is durable: without
// it a power cut would let the offsets begin anew.
func (l *Log) drop(offset int64) {
	l.flushing.Lock() // so that no sync writes an index beside a file that went
	defer l.flushing.Unlock()
	l.mu.Lock()
	list, n := l.segments(), 0
	for n < len(list)-1 && list[n].next.Load() <= min(offset, l.hw.Load()) {
		n++
	}
	l.mu.Unlock()
	if n == 0 || l.failed.Load() != nil { // after Delete, the paths may belong to a new topic
		return
	}
	err := l.store.o.FS.SyncDir(l.dir())
	if errors.Is(err, vfs.ErrDescriptors) { // the next pass finds the same segments
		l.store.metrics.errors.WithLabelValues("retain").Inc()
		l.store.tellShort(err)
		return
	}
	l.mu.Lock()
	l.setSegments(l.segments()[n:]) // only who holds flushing takes from its beginning
	l.begins(list[n].base)
	l.mu.Unlock()
	for _, seg := range list[:n] {
		seg.kill()
		l.store.indexes.drop(seg)
		if err == nil {
			err = seg.unlink()
		}
	}
	l.store.outdated()
	if err != nil && l.failed.Load() == nil {
		l.store.metrics.errors.WithLabelValues("retain").Inc()
		l.logger().Error("delete old segments", zap.Error(err))
	}
}
