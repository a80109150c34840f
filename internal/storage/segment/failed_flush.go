package segment

import (
	"strconv"

	"go.uber.org/zap"
)

// maxCauseBytes keeps meta.properties within one sector, so that a full disk can overwrite it.
const maxCauseBytes = 160

// FlushFailed returns a channel that is closed once a flush of the disk has failed. The store then rejects all
// requests, and Healthy has the cause. The caller must end Run, because only a recovery can tell what the disk has.
func (s *Store) FlushFailed() <-chan struct{} { return s.flushes.failed }

// saveFailure notes a failed write or sync for the next startup. The disk may reject that too, so each
// checkpoint and the shutdown try again.
func (s *Store) saveFailure() {
	cause := s.flushes.err()
	if !s.live || cause == nil && !s.diskFailed.Load() {
		return
	}
	s.propsMu.Lock()
	defer s.propsMu.Unlock()
	p, fsys := *s.props.Load(), s.o.FS
	p.lostWrites = p.lostWrites || s.lostAcknowledged.Load()
	if p.allSynced {
		p.bootID = "" // the tail of a log may now be torn, as after a power failure
	}
	if cause != nil {
		fsys = s.files.fs // the failure cannot have reached a file that is written after it
		text := strconv.QuoteToASCII(cause.Error())
		text = text[1 : len(text)-1]
		p.failedFlush = text[max(len(text)-maxCauseBytes, 0):]
		exposed := s.flushes.overtaken.Load() || !s.syncsBeforeAcknowledging()
		p.lostWrites = p.lostWrites || exposed && !s.starting
	}
	if p != *s.props.Load() {
		_ = s.saveProperties(fsys, p)
	}
}

// syncsBeforeAcknowledging reports whether a sync or the WAL has had each acknowledged batch.
func (s *Store) syncsBeforeAcknowledging() bool { return s.o.FlushAlways && s.props.Load().allSynced }

// reportFlush counts and logs a failed flush.
func (s *Store) reportFlush(message string, cause zap.Field) {
	s.metrics.errors.WithLabelValues("flush").Inc()
	s.metrics.failedFlush.SetToCurrentTime()
	s.log.Error(message+" (check the disk, and the kernel's log)", cause)
}

// resumeStart lets a start go on after a failed flush, and reports whether there was one. The caller must repeat the
// writes and syncs that may have overlapped it. Nothing else may use the store meanwhile.
func (s *Store) resumeStart() bool {
	cause := s.flushes.err()
	if cause == nil {
		return false
	}
	s.reportFlush("a flush of the disk has failed during the recovery", zap.Error(cause))
	s.diskFailed.Store(true)
	s.lastRun.bootID = "" // see saveFailure
	s.saveFailure()
	s.flushes.reset()
	return true
}
