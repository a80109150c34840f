package segment

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/limit"
	"kaasd/internal/limit/turns"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment/wal"
)

const (
	// maxCopyBytes is the most that a log commits through the WAL. More costs the disk mainly bandwidth,
	// which a second copy would double.
	maxCopyBytes = 64 << 10

	// A group takes no further round of commits once it is full. Every tenant has one commit in
	// the first round, unless that alone reaches maxRoundBytes.
	maxRoundBytes = 900 << 10

	// A group is full at what the disk writes in groupTime, within these bounds. Larger groups need fewer
	// flushes, but a quiet tenant waits for up to two of them.
	groupTime     = 4 * time.Millisecond
	minGroupBytes = 256 << 10
	maxGroupBytes = 832 << 10

	// commitDelay is how long a commit stays queued if no one waits for any. The other partitions of its
	// request thus get into the same group. On a slow disk it stays for half a group's time, up to maxCommitDelay,
	// so that a transaction's marker shares a flush with the next transaction's records.
	commitDelay    = time.Millisecond
	maxCommitDelay = 10 * time.Millisecond

	// A waiter writes its group itself while groups take less than maxInlineTime. That saves two changes
	// of goroutine, which matter only on such a disk. The waiter cannot be canceled meanwhile, so one with
	// a deadline never does so.
	maxInlineTime = 2 * time.Millisecond
)

// groupCommit commits the small appends of all logs through the WAL, one group at a time. A group never
// waits for more logs.
type groupCommit struct {
	store     *Store
	wal       *wal.Writer  // nil if there is none
	took      atomic.Int64 // the time of the last group, or 0
	preparing atomic.Bool
	warnings  limit.LogLimiter

	// These belong to the goroutine that has set writing.
	group   wal.Group
	commits []copiedCommit
	fullAt  int // bytes; 0 until a group has had minGroupBytes

	mu       sync.Mutex
	writing  bool
	delay    *time.Timer       // nil until it is first needed
	delaying bool              // delay is set
	internal []*Log            // every tenant waits for these, so they go first
	waiting  turns.Queue[*Log] // the other logs, by their last writer
}

// copiedCommit is a commit in the current group.
type copiedCommit struct {
	log *Log
	to  position
}

// mayUseWAL reports whether a commit of the range is likely to go through the WAL. The metadata log is
// read before any other, and under FlushOS a file does not stay open until its sync.
func (l *Log) mayUseWAL(from, to position) bool {
	cfg := l.cfg.Load()
	if l.store.groups.wal == nil || cfg.Strict || cfg.Flush == storage.FlushOS || to.seg == nil {
		return false
	}
	if from.seg == to.seg {
		return to.size-from.size <= maxCopyBytes
	}
	return to.size <= maxCopyBytes
}

// enqueue queues the commit of a log.
func (g *groupCommit) enqueue(l *Log, writer turns.Tenant) {
	if writer == (turns.Tenant{}) {
		writer = l.owner()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if l.tp.IsInternal() {
		g.internal = append(g.internal, l)
	} else {
		g.waiting.Push(writer, l)
	}
	// A timer that is set is left alone, because setting it can wake another thread.
	if g.writing || g.delaying {
		return
	}
	g.delaying = true
	delay := min(max(time.Duration(g.took.Load())/2, commitDelay), maxCommitDelay)
	if g.delay == nil {
		g.delay = time.AfterFunc(delay, g.endDelay)
		return
	}
	g.delay.Reset(delay)
}

func (g *groupCommit) endDelay() {
	g.mu.Lock()
	g.delaying = false
	g.mu.Unlock()
	g.start(true)
}

// start has the queued commits written, unless that is under way. If inline is set, the first group
// may be written during the call.
func (g *groupCommit) start(inline bool) {
	g.mu.Lock()
	started := !g.writing && g.hasCommits() && g.store.startTask()
	g.writing = g.writing || started
	g.mu.Unlock()
	if !started {
		return
	}
	took := time.Duration(g.took.Load())
	if inline && took > 0 && took < maxInlineTime && !g.writeGroup() {
		return
	}
	go func() {
		for g.writeGroup() {
		}
	}()
}

// hasCommits reports whether a log is queued. The caller holds mu.
func (g *groupCommit) hasCommits() bool { return len(g.internal)+g.waiting.Tenants() > 0 }

// writeGroup commits one group. If no commit is left, it ends the writing and returns false.
func (g *groupCommit) writeGroup() (more bool) {
	g.mu.Lock()
	unserved := g.waiting.Tenants()
	for g.group.Len() < maxRoundBytes {
		var l *Log
		if len(g.internal) > 0 {
			l, g.internal = g.internal[0], g.internal[1:]
		} else if g.waiting.Tenants() > 0 && (unserved > 0 || g.group.Len() < max(g.fullAt, minGroupBytes)) {
			l = g.waiting.Pop()
			unserved--
		} else {
			break
		}
		g.mu.Unlock()
		g.add(l)
		g.mu.Lock()
	}
	g.mu.Unlock()
	g.commit()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.writing = g.hasCommits()
	if !g.writing {
		g.store.endTask()
	}
	return g.writing
}

// add begins the commit of a log, and copies its batches into the group. If that fails, the log
// takes its own sync.
func (g *groupCommit) add(l *Log) {
	from, to := l.commit.begin(l)
	switch {
	case from.end >= to.end: // the log has been synced meanwhile
		l.commit.finish(l, nil)
	case l.failed.Load() == nil && l.mayUseWAL(from, to) && l.copyTo(&g.group, from, to):
		g.commits = append(g.commits, copiedCommit{l, to})
	default:
		g.store.spawn(l.commitAlone)
	}
}

// copyTo adds the batches of a range to the group, with an entry for each segment. It reports whether it
// has added all of them.
func (l *Log) copyTo(group *wal.Group, from, to position) bool {
	list := l.segments()
	first, last := lastBaseUpTo(list, from.end), lastBaseUpTo(list, to.seg.base)
	if first < 0 || last < first || list[last] != to.seg {
		return false
	}
	start := int64(0)
	if list[first].base != from.end {
		if list[first] != from.seg {
			return false
		}
		start = from.size
	}
	size := sizeOf(list[first:last]) + to.size - start
	if size > maxCopyBytes {
		return false
	}
	for _, seg := range list[first : last+1] {
		e := wal.Entry{TopicPartition: l.tp, ID: l.id, Base: max(seg.base, from.end), StartsSegment: start == 0}
		if seg == to.seg {
			e.Next, e.Size = to.end, int(to.size-start)
		} else { // it is sealed
			e.Next, e.Size = seg.next.Load(), int(seg.size.Load()-start)
		}
		if group.Add(walLog{l}, e, func(batches []byte) error { return seg.readAt(batches, start) }) != nil {
			return false
		}
		start = 0
	}
	return true
}

// readAt avoids the file if it can. On XFS, a read waits for a blocked write to the same file, and so would the
// commits of all logs.
func (s *segment) readAt(p []byte, pos int64) error {
	if inFile, err := s.buffer.Load().readEnd(p, pos); err != nil || inFile == 0 {
		return err
	}
	file, err := s.acquire()
	if err != nil {
		return err
	}
	defer s.release()
	_, err = readFull(file, p, pos)
	return err
}

// commit writes the group, and finishes its commits.
func (g *groupCommit) commit() {
	defer func() {
		g.group.Reset()
		clear(g.commits)
		g.commits = g.commits[:0]
	}()
	if len(g.commits) == 0 {
		return
	}
	s, start := g.store, time.Now()
	err := g.wal.Commit(&g.group)
	took := time.Since(start)
	g.took.Store(max(int64(took), 1))
	if size := g.group.Len(); size >= minGroupBytes {
		g.fullAt = int(min(int64(size)*int64(groupTime)/g.took.Load(), maxGroupBytes))
	}
	s.releaseIfShort()
	if err != nil {
		g.warn(err)
		for _, c := range g.commits {
			s.spawn(c.log.commitAlone)
		}
		return
	}
	g.prepareFile()
	s.metrics.syncTime.Observe(took.Seconds())
	s.metrics.syncedTogether.Add(float64(len(g.commits)))
	if took > slowCommit {
		s.noteContention()
	}
	if slices.ContainsFunc(g.commits, func(c copiedCommit) bool { return c.log.shortensQueue(start) }) {
		s.turns.Delayed(start)
	}
	for _, c := range g.commits {
		l := c.log
		l.commit.advance(c.to)
		l.backlog.Remove(c.to.end)
		l.publishSoon()
		l.commit.finish(l, nil)
		l.writeCopied(c.to, start)
	}
}

// prepareFile lets a busy WAL get its next file in the background. On a disk that tenants compete for, the
// zeros would delay more commits than they speed up.
func (g *groupCommit) prepareFile() {
	stop := func() bool { return g.store.isContended() || g.store.isClosing() }
	if g.preparing.Load() || !g.wal.WantsFile() || stop() {
		return
	}
	g.preparing.Store(true)
	g.store.spawn(func() {
		if err := g.wal.Prepare(stop); err != nil {
			g.warn(err)
			time.AfterFunc(time.Second, func() { g.preparing.Store(false) }) // or each commit would try
			return
		}
		g.preparing.Store(false)
	})
}

// warn reports a failure of the WAL. No record is lost by it.
func (g *groupCommit) warn(err error) {
	if errors.Is(err, wal.ErrFull) || g.store.flushes.err() != nil {
		return
	}
	g.store.metrics.errors.WithLabelValues("wal").Inc()
	if suppressed, ok := g.warnings.Allow("", "", time.Now()); ok {
		g.store.log.Warn("cannot use the write-ahead log; partitions sync their own files, which is slower",
			zap.Error(err), limit.Suppressed(suppressed))
	}
}
