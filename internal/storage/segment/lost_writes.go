package segment

import (
	"errors"
	"fmt"
	"path"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/limit"
	"kaasd/internal/storage/vfs"
)

// StoppedCleanly reports whether the directory is new, or the last run synced and closed it.
func (s *Store) StoppedCleanly() bool { return s.fresh || s.clean }

// MayHaveLostWrites reports whether acknowledged writes of an earlier run may be gone:
//
//   - The directory is a backup, or MarkRestored or MarkLostWrites was called.
//   - A sync failed without Options.FlushAlways, a sync has overtaken a failed flush, or a file has vanished.
//   - The run ended uncleanly without Options.FlushAlways, and either the kernel may have
//     restarted since, a log is shorter than at that run's last checkpoint, or a log has
//     damage that a killed process cannot leave.
//   - The run ended uncleanly, and recovery has truncated a log below its recovery point, the WAL is damaged,
//     or a log has damage although the kernel has not restarted.
//
// It stays true across restarts until AcknowledgeLostWrites.
func (s *Store) MayHaveLostWrites() bool {
	return s.props.Load().lostWrites || s.lostAcknowledged.Load()
}

// MarkLostWrites durably sets MayHaveLostWrites. It must precede the appends of producers.
func (s *Store) MarkLostWrites() error {
	s.metrics.lostUnsynced.SetToCurrentTime()
	if err := s.updateProperties((*properties).markLost); err != nil {
		return err
	}
	for _, l := range s.all() {
		l.mu.Lock()
		if l.state != nil {
			l.allowResume()
		}
		l.mu.Unlock()
	}
	return nil
}

func (p *properties) markLost() {
	p.lostWrites = true
	p.lostEpoch = p.epoch
}

// noteLostWrites sets MayHaveLostWrites if a truncation in seg may take acknowledged batches. That
// finds a failed sync which the disk has kept saveFailure from noting. replaced says that the WAL has the tail.
func (r *recovery) noteLostWrites(seg *segment, reason error, replaced bool) error {
	s := r.l.store
	if !s.live || s.clean || s.strict(r.l.tp) && !r.unreadable || s.props.Load().lostWrites {
		return nil
	}
	interruptedAppend := seg == r.list[len(r.list)-1] && errors.Is(reason, record.ErrIncomplete)
	// Without a reboot, the page cache has kept all writes, so this is a bad block and not a torn tail.
	rebooted := s.lastRun.bootID == "" || s.lastRun.bootID != s.o.BootID
	unacknowledged := interruptedAppend || s.lastRun.allSynced && (rebooted || replaced)
	// An unreadable block may have had synced batches too.
	if unacknowledged && !r.syncedPastEnd() && (replaced || !r.unreadable) {
		return nil
	}
	r.l.logger().Warn("writes were lost; recovering as after a power failure",
		zap.String("evidence", "a log has damage that a process crash cannot leave"), zap.Int64("end_offset", r.end))
	s.metrics.lostUnsynced.SetToCurrentTime()
	return s.updateProperties((*properties).markLost)
}

// AcknowledgeLostWrites durably resets MayHaveLostWrites.
func (s *Store) AcknowledgeLostWrites() error {
	return s.updateProperties(func(p *properties) { p.lostWrites = s.lostAcknowledged.Load() })
}

// detectLostWrites checks that the recovered logs have everything that the last run had written
// at its checkpoint. A process crash keeps that, but a volume snapshot omits the page cache.
func (s *Store) detectLostWrites(logs []*Log) error {
	if s.MayHaveLostWrites() {
		return s.MarkLostWrites() // for the logs that were recovered before another showed the loss
	}
	if s.lastRun.allSynced {
		return nil
	}
	crashed := s.lastRun.epoch
	if s.lastRun.hasWAL {
		crashed = s.lastRun.walEpoch // an interrupted recovery leaves it alone
	}
	for _, l := range logs {
		m := l.checkpointed
		// The entry of an earlier run may predate a loss that has been repaired.
		if m == nil || m.epoch < crashed || l.state == nil || l.end.Load() >= m.end {
			continue
		}
		l.logger().Warn("writes were lost; recovering as after a power failure",
			zap.String("evidence", "a log ends below its checkpoint"),
			zap.Int64("offset", m.end), zap.Int64("end_offset", l.end.Load()))
		return s.MarkLostWrites()
	}
	return nil
}

// allowResume lets the idempotent producers that have not written since the last loss skip the
// sequences of lost batches. The caller holds mu.
func (l *Log) allowResume() {
	lostEpoch := l.store.props.Load().lostEpoch
	if lostEpoch == 0 {
		return
	}
	for _, e := range *l.epochs.Load() {
		if e.Epoch >= lostEpoch {
			l.producers.AllowResume(e.Start)
			return
		}
	}
}

// warnResumed reports a loss that b's producer cannot see, because it gets no error.
func (l *Log) warnResumed(b record.Batch, now time.Time) {
	const message = "an idempotent producer continues after records that a power failure or restore has lost"
	if n, ok := l.store.resumeWarnings.Allow(message, l.tp.String(), now); ok {
		l.logger().Warn(message, zap.Int64("producer_id", b.ProducerID()), zap.Int64("offset", b.BaseOffset()), limit.Suppressed(n))
	}
}

// MarkRestored makes the next broker on a copy of a data directory recover as after a power
// failure. It replaces a meta.properties that is missing or blank. The error wraps *vfs.LockedError if the
// directory is in use.
//
// It calls written with each file that it may have created, before a broker can use it.
func MarkRestored(fsys vfs.FS, dir string, written func(name string) error) error {
	_, _, err := inspectDir(fsys, dir)
	if _, lost := errors.AsType[*NoPropertiesError](err); err != nil && !lost {
		return err
	}
	// A broker that started now would miss the mark, and we would undo its leader epoch.
	lock, err := lockDir(fsys, dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := written(path.Join(dir, lockFile)); err != nil {
		return err
	}
	name := path.Join(dir, propertiesFile)
	raw, err := readPropertiesFile(fsys, dir)
	if _, lost := errors.AsType[*NoPropertiesError](err); lost {
		raw = replacementProperties(time.Now(), vfs.Exists(fsys, walDir(dir))).encode()
	} else if err != nil {
		return err
	}
	if err := writeProperties(fsys, dir, BackupProperties(raw)); err != nil {
		return fmt.Errorf("write %s: %w", propertiesFile, err)
	}
	if err := written(name); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
