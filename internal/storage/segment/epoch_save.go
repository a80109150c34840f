package segment

import (
	"errors"
	"fmt"
	"path"
	"sync"

	"kaasd/internal/storage/vfs"
)

// saveEpochs replaces the leader epoch files that are out of date, and returns the errors of
// those that still are. Any error that is not transient takes its log offline. Calls must
// not overlap, and the caller holds no log lock.
func (s *Store) saveEpochs(logs []*Log) map[*Log]error {
	var mu sync.Mutex
	unsaved := map[*Log]error{}
	threads := syncConcurrency
	if s.isClosing() {
		threads = s.bulkSyncs()
	}
	forEach(logs, threads, func(l *Log) {
		if err := l.saveEpochs(); err != nil {
			mu.Lock()
			defer mu.Unlock()
			unsaved[l] = err
		}
	})
	for l, err := range unsaved {
		if errors.Is(err, vfs.ErrDescriptors) { // the other logs may have taken the last ones
			unsaved[l] = l.saveEpochs()
		}
	}
	return unsaved
}

// saveEpochs replaces the log's leader epoch file if that is out of date. After a failure, it leaves
// that to the next checkpoint.
func (l *Log) saveEpochs() error {
	l.mu.Lock()
	outdated := l.state != nil && l.epochsDirty
	if outdated {
		l.epochsDirty = false
	}
	l.mu.Unlock()
	if !outdated {
		return nil
	}
	err := l.writeEpochs()
	if err == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.epochsDirty = true
	f := l.failed.Load()
	intact := f == nil || f.err == errStopped
	if intact && !transient(err) {
		_ = l.failPermanently("sync", err)
	}
	return fmt.Errorf("write %s: %w", path.Join(l.dir(), epochFile), err)
}

func (l *Log) writeEpochs() error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	if l.deleted.Load() { // the directory may belong to a new topic
		return l.errDeleted()
	}
	l.store.awaitSyncSlot(l.syncTenant)
	defer l.store.syncs.Release()
	if err := vfs.WriteFile(l.store.o.FS, path.Join(l.dir(), epochFile), encodeEpochs(*l.epochs.Load())); err != nil {
		return err
	}
	return l.store.o.FS.SyncDir(l.dir())
}
