package segment

import (
	"cmp"
	"path"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/storage/vfs"
)

// These bound how long a log waits for the other logs of its group.
const (
	maxGroupLogs = 256
	// A log with more unwritten bytes costs the disk mainly bandwidth, which sharing does not save.
	maxSharedBytes = 64 << 10
)

// openJournal lets logs share a flush if the options and the file system allow it.
func (s *Store) openJournal() {
	const own = "each partition gets its own fsync"
	if !s.o.SharedFlush {
		s.log.Info(own, zap.String("reason", "log.flush.shared is false"))
		return
	}
	journal, err := s.o.FS.OpenJournal(path.Join(s.o.Dir, lockFile))
	if err != nil {
		s.log.Info(own, zap.String("reason", err.Error()))
		return
	}
	s.log.Info("partitions share flushes of the disk (set log.flush.shared=false to give each its own fsync)")
	s.journal = journal
}

// mayShareFlush reports whether the log's next sync could be part of a syncGroup.
func (l *Log) mayShareFlush() bool {
	// Every tenant waits for the internal logs, so they wait for no other log.
	if l.store.journal == nil || l.tp.IsInternal() {
		return false
	}
	list := l.segments()
	if len(list) == 0 {
		return false
	}
	active := list[len(list)-1]
	size := active.size.Load()
	return size > active.flushed.Load() && size-active.writtenTo() <= maxSharedBytes
}

// syncGroup is a set of logs that share one flush of the disk. Its user holds one of
// Store.syncs, and calls add and finally commit. It has the syncMu of each log until then.
type syncGroup struct {
	store *Store
	logs  []*Log
	jobs  []syncJob
	files []vfs.File // acquired from the active segments
	errs  []error    // of the files that have been written
	start time.Time  // of the first write
}

// add adds l, or returns false if that needs a sync of its own.
func (g *syncGroup) add(l *Log) bool {
	if !l.syncMu.TryLock() { // waiting would hold up the others, or deadlock with another group
		return false
	}
	added := g.addJob(l)
	if !added {
		l.syncMu.Unlock()
	}
	return added
}

// addJob takes the job of l if that is only to sync a small append. The caller holds l.syncMu.
func (g *syncGroup) addJob(l *Log) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed.Load() != nil || !l.mayShareFlush() {
		return false
	}
	// A new or a rolled log persists several files, and their order matters.
	if len(l.pending) > 0 || l.dirDirty || l.parentDirty {
		return false
	}
	j := l.takeJob(true) // without those flags it can be dropped
	if j.active == nil {
		return false
	}
	file, err := j.active.acquire()
	if err != nil {
		return false
	}
	if !j.active.coveredBy(g.store.journal) {
		j.active.release()
		return false
	}
	j.active.flushed.Store(j.size)
	g.logs = append(g.logs, l)
	g.jobs = append(g.jobs, j)
	g.files = append(g.files, file)
	return true
}

// write sends the logs that were added since the last call to the disk.
func (g *syncGroup) write() {
	if added := g.files[len(g.errs):]; len(added) > 0 {
		g.start = cmp.Or(g.start, time.Now())
		g.errs = append(g.errs, g.store.journal.Write(added)...)
	}
}

// commit makes the logs durable and unlocks them. A log whose sync fails is offline afterwards.
func (g *syncGroup) commit() {
	if len(g.logs) == 0 {
		return
	}
	g.write()
	commitErr := g.store.journal.Commit(g.files)
	g.store.metrics.syncTime.Observe(time.Since(g.start).Seconds())
	if len(g.logs) == 1 {
		g.store.metrics.syncedAlone.Inc()
	} else {
		g.store.metrics.syncedTogether.Add(float64(len(g.logs)))
	}
	for i, l := range g.logs {
		g.jobs[i].active.release()
		err := cmp.Or(g.errs[i], commitErr, g.jobs[i].active.inCache.end())
		if err != nil && l.failed.Load() == nil {
			_ = l.failPermanently("sync", err) // the kernel may have dropped the unwritten data, so no retry is safe
		}
		_ = l.endJob(g.jobs[i], err) // returns l.failed
		l.syncMu.Unlock()
	}
}
