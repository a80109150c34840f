package segment

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/limit"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

const (
	descriptorRetryDelay = 100 * time.Millisecond
	maxDescriptorRetries = 50 // before Wait or Sync fails
)

// transient reports whether err is a lack of disk space or file descriptors. No data was
// lost, and the operation can be retried.
func transient(err error) bool {
	return errors.Is(err, vfs.ErrFull) || errors.Is(err, vfs.ErrDescriptors)
}

// warnDescriptors logs descriptor exhaustion, rate-limited across all logs.
func (s *Store) warnDescriptors(err error) {
	if suppressed, ok := s.descriptorWarnings.Allow("", "", time.Now()); ok {
		s.log.Warn("out of file descriptors; log operations are delayed or rejected (raise the limit with LimitNOFILE or ulimit -n)",
			zap.Uint64("descriptors", vfs.Descriptors()), zap.Error(err), limit.Suppressed(suppressed))
	}
}

// reclaimDescriptor syncs one dirty log so that its file can be closed. This slows down
// a client that writes to very many partitions instead of starving the others of
// descriptors. The caller holds no log lock.
func (s *Store) reclaimDescriptor() {
	_ = s.reclaims.Acquire(context.Background(), 1) // fails only on cancellation
	defer s.reclaims.Release(1)
	l := s.popDirty()
	if l == nil || l.sync(l.cfg.Load().Flush != storage.FlushOS) != nil { // sync logs its errors
		return
	}
	if list := l.segments(); len(list) > 0 {
		s.files.evict(list[len(list)-1])
	}
}

// closeSynced closes the files whose fsync has succeeded, after the rest of the log's sync has found no
// descriptor or space. If they stayed open until that rest succeeds, such logs could hold all descriptors
// forever. The caller holds syncMu and mu.
func (l *Log) closeSynced() {
	for _, seg := range l.unsyncedSegments() {
		if seg.synced.Load() == seg.fileSize() {
			seg.pin(false)
			l.store.files.evict(seg)
		}
	}
}

// isOpen reports whether the active segment's file is open.
func (l *Log) isOpen() bool {
	list := l.segments()
	return len(list) > 0 && list[len(list)-1].isOpen()
}

func (s *segment) isOpen() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.file != nil
}

// evictingFS wraps a file system. When descriptors run out, it closes an idle segment
// file and retries.
type evictingFS struct {
	vfs.FS
	files *fileCache
}

// retry makes several attempts, because another goroutine may take the freed descriptor.
func (t evictingFS) retry(open func() error) error {
	err := open()
	if errors.Is(err, vfs.ErrDescriptors) {
		t.files.ranOut.Store(new(time.Now()))
	}
	for tries := 4; tries > 0 && errors.Is(err, vfs.ErrDescriptors) && t.files.evictOne(); tries-- {
		err = open()
	}
	return err
}

func (t evictingFS) Open(name string) (f vfs.File, err error) {
	err = t.retry(func() (err error) { f, err = t.FS.Open(name); return err })
	return f, err
}

func (t evictingFS) OpenWrite(name string) (f vfs.File, err error) {
	err = t.retry(func() (err error) { f, err = t.FS.OpenWrite(name); return err })
	return f, err
}

func (t evictingFS) ReadDir(name string) (names []string, err error) {
	err = t.retry(func() (err error) { names, err = t.FS.ReadDir(name); return err })
	return names, err
}

func (t evictingFS) SyncDir(name string) error {
	return t.retry(func() error { return t.FS.SyncDir(name) })
}
