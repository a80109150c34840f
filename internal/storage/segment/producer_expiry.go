package segment

import (
	"errors"
	"path"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/storage/vfs"
)

// producerTimesFile holds producer.State.Times. It is never synced: if it is stale, torn or
// missing, producers only expire later.
const producerTimesFile = "producer-times"

// expireProducers removes the idle producers of a loaded log.
func (l *Log) expireProducers(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state != nil {
		l.producers.Expire(now, l.store.o.ProducerExpiry)
	}
}

// saveProducerTimes writes producerTimesFile if it is out of date.
func (l *Log) saveProducerTimes() {
	l.mu.Lock()
	outdated := l.state != nil && l.dirExists && l.producers.Changes() != l.savedTimes
	l.mu.Unlock()
	if !outdated || l.store.o.InMemory {
		return
	}
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.mu.Lock()
	changes := l.producers.Changes()
	times := l.producers.Times(l.store.epoch, l.end.Load())
	l.mu.Unlock()
	if l.failed.Load() != nil { // after Delete, the path may belong to a new topic
		return
	}
	if err := vfs.WriteUnsynced(l.store.o.FS, path.Join(l.dir(), producerTimesFile), times); err != nil {
		if !transient(err) { // appends report a lack of space or descriptors
			l.logger().Warn("cannot save the producers' write times; a restart will delay their expiry", zap.Error(err))
		}
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.savedTimes = changes
}

// readProducerTimes continues the expiry of the recovered producers. Those that the file does
// not cover count from now, because record timestamps can have any age.
func (r *recovery) readProducerTimes() error {
	producers := r.st.producers
	if producers.Changes() == 0 {
		return nil
	}
	raw, err := vfs.ReadFile(r.fs, path.Join(r.dir, producerTimesFile), maxSnapshotBytes)
	if errors.Is(err, vfs.ErrDescriptors) {
		return err
	}
	if err == nil {
		producers.RestoreTimes(raw, r.epochs)
	}
	if missedPass := r.l.store.lastRetention.Load(); missedPass != nil {
		producers.Expire(*missedPass, r.l.store.o.ProducerExpiry)
	}
	return nil
}
