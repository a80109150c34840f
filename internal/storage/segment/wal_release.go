package segment

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// A release begins when this part of the WAL is used. If it began earlier, each log would be synced more often.
	releaseFrom = 0.5

	// A release syncs one log at a time, which leaves the disk's queue to the commits. After slowAfter, it syncs
	// syncConcurrency logs. Syncs that share no flushes would otherwise keep a slow disk busy for minutes.
	slowAfter = 2 * time.Second

	// A release that would not end before hurryFrom syncs behindSyncs logs at a time. That mostly spares the commits
	// the hurry's queue, and halves the p99 of requests for 50 partitions.
	behindSyncs = 3

	// From hurryFrom on, the WAL is about to run out, and then every commit would take a sync. So the release
	// gets twice Options.FlushThreads more, whose syncs share the commits of the file system's journal. With 2,000
	// busy logs on a disk of 3,000 operations per second, 32 syncs give 23 MB/s, and 8 or 16 give 13.
	hurryFrom = 0.8

	// A log's copied batches are written to its own file from maxCopiedUnwritten on. Its next sync would otherwise
	// have megabytes to write, and a larger commit waits for that. On a volume of 125 MB/s, this lowers the p99 of
	// 16 KiB batches from 60 to 20 ms. With 2 MiB it stays at 47.
	maxCopiedUnwritten = 512 << 10

	// On a contended disk, more than maxCopyBytes are also written once per copiedInterval. The kernel writes
	// what is left of all logs at once every 30 s, without turns. Without this rule, the commits of 12 light logs
	// on a disk of 20 MB/s stop for 0.7 s at that interval.
	copiedInterval = 4 * time.Second
)

// walLog is a Log as the WAL sees it.
type walLog struct{ *Log }

func (l walLog) SyncedTo() (offset int64, offline bool) {
	if l.deleted.Load() {
		return math.MaxInt64, false
	}
	offline = l.failed.Load() != nil // first, so that the offset is final
	return l.commit.syncedEnd.Load(), offline
}

// writeCopied begins an early write if one is due after a commit through the WAL.
func (l *Log) writeCopied(to position, now time.Time) {
	unwritten := to.size - to.seg.writtenTo()
	overdue := unwritten > maxCopyBytes && now.Sub(l.commit.wroteCopied) > copiedInterval && l.store.isContended()
	due := unwritten >= maxCopiedUnwritten || overdue
	if !due || !l.takesTurns() || l.writingCopied.Swap(true) {
		return
	}
	l.commit.wroteCopied = now
	l.store.spawn(func() {
		defer l.writingCopied.Store(false)
		l.writeEarly(l.owner())
	})
}

// releaseIfShort begins a release if the WAL needs one.
func (s *Store) releaseIfShort() {
	if s.groups.wal.Fill() < releaseFrom || !s.releasing.TryLock() {
		return
	}
	started := s.spawn(func() {
		defer s.releasing.Unlock()
		s.releaseLocked()
	})
	if !started {
		s.releasing.Unlock()
	}
}

// releaseWAL syncs the logs that have copies in the WAL, and frees its files for reuse.
func (s *Store) releaseWAL() {
	if s.groups.wal != nil {
		s.releasing.Lock()
		defer s.releasing.Unlock()
		s.releaseLocked()
	}
}

func (s *Store) releaseLocked() {
	w := s.groups.wal
	needs := w.Seal()
	var logs []*Log
	for l := range needs {
		logs = append(logs, l.(walLog).Log)
	}
	slices.SortFunc(logs, func(a, b *Log) int { return cmp.Compare(a.serial, b.serial) })
	start, limit, hurried := time.Now(), 1, 2*s.o.FlushThreads
	var wg sync.WaitGroup
	synced, running := make(chan struct{}, max(hurried, syncConcurrency)), 0
	for i, l := range logs {
		fill := w.Fill()
		isBehind := (fill-releaseFrom)/(hurryFrom-releaseFrom) > float64(i+1)/float64(len(logs))
		switch {
		case limit < hurried && fill >= hurryFrom:
			limit = hurried
			s.syncs.Resize(s.o.FlushThreads + hurried)
		case limit < syncConcurrency && time.Since(start) > slowAfter:
			limit = syncConcurrency
		case limit == 1 && isBehind:
			limit = behindSyncs
		}
		for ; running >= limit; running-- {
			<-synced
		}
		if s.isClosing() { // the shutdown syncs every log
			break
		}
		if l.commit.syncedEnd.Load() >= needs[walLog{l}] {
			continue
		}
		running++
		wg.Go(func() {
			_ = l.sync(true) // it logs its errors, and the WAL keeps the copies
			synced <- struct{}{}
		})
	}
	wg.Wait()
	if !s.isClosing() {
		s.syncs.Resize(s.o.FlushThreads)
	}
	if err := w.Release(s.prepareRelease); err != nil {
		s.groups.warn(err)
	}
}

// prepareRelease must succeed between the syncs of logs and the removal of their copies.
func (s *Store) prepareRelease() error {
	// A deleted log needs no sync. If a power failure undid its deletion, it would seem to have lost records.
	if err := s.syncDeletions(); err != nil {
		return err
	}
	return s.flushes.confirm()
}
