package remote

import (
	"maps"
	"slices"
	"sort"
	"sync"
	"time"

	"kaasd/internal/storage/remote/archive"
)

const (
	scanInterval   = 100 * time.Millisecond
	maxCheckpoints = 32

	// inheritedAge keeps the first checkpoints from competing with a failover.
	inheritedAge = 2 * time.Second

	// A new coordinator downloads its tail before it serves, with a request for each
	// object. A tail of coordinatorBatches is therefore due after coordinatorAge.
	coordinatorBatches = 128
	coordinatorAge     = 10 * time.Second

	// retainedObjects bounds the blocks that checkpointed batches keep in memory.
	retainedObjects = 1 << 14
)

// scheduler decides when tails are checkpointed and trimmed, and how far the floor may
// advance. It looks only at logs with indexed batches.
type scheduler struct {
	session *session

	mu      sync.Mutex
	logs    map[*Log]struct{}
	due     []dueLog // oldest first
	running map[*Log]bool
	workers int
	last    survey
}

type dueLog struct {
	log   *Log
	since time.Time
}

// survey summarizes the tails of a session.
type survey struct {
	now   time.Time
	head  walPosition
	floor int64 // first object that a tail needs

	age      time.Duration // of the oldest batch without a checkpoint
	archived int64         // index entries with a checkpoint
	damaged  int           // logs

	// The backlog omits logs that cannot be checkpointed, or they would block all others.
	backlogEntries int64
	backlogBytes   int64 // from the oldest batch to the head
	backlogLogs    int64
}

func newScheduler(s *session) *scheduler {
	return &scheduler{session: s, logs: map[*Log]struct{}{}, running: map[*Log]bool{}}
}

// schedule adds the log to the scheduler or removes it. The caller holds mu.
func (l *Log) schedule() {
	if l.scheduled == (len(l.tail.batches) > 0) {
		return
	}
	c := l.session.scheduler
	c.mu.Lock()
	defer c.mu.Unlock()
	if l.scheduled = !l.scheduled; l.scheduled {
		c.logs[l] = struct{}{}
	} else {
		delete(c.logs, l)
	}
}

func (c *scheduler) run() {
	s := c.session
	wasServing, lastExpiry := true, time.Now()
	for sleep(s.ctx, scanInterval) {
		c.scan()
		serving := s.Serving()
		if wasServing && !serving {
			for _, l := range s.all() {
				l.wake()
			}
		}
		wasServing = serving
		if time.Since(lastExpiry) >= min(time.Minute, s.store.o.RetentionInterval) {
			lastExpiry = time.Now()
			c.expire(lastExpiry)
		}
	}
}

func (c *scheduler) expire(now time.Time) {
	c.session.replayer.evictBlocks()
	for _, l := range c.session.all() {
		l.mu.Lock()
		l.producers.Expire(now, c.session.store.o.ProducerExpiry)
		l.mu.Unlock()
	}
}

// latest returns the result of the last scan, or zero once the session has stopped.
func (c *scheduler) latest() survey {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.session.ctx.Err() != nil {
		return survey{}
	}
	return c.last
}

// scan surveys the tails and starts the checkpoints that are due.
func (c *scheduler) scan() {
	o := &c.session.store.o
	head := c.session.writer.stats().head // before the logs: they then include all batches up to it
	c.mu.Lock()
	logs, previous := slices.AppendSeq(make([]*Log, 0, len(c.logs)), maps.Keys(c.logs)), c.last
	c.mu.Unlock()

	v := survey{now: time.Now(), head: head, floor: head.object + 1}
	var due []dueLog
	for _, l := range logs {
		l.mu.Lock()
		l.trim(head, previous.archived > o.indexEntries()/3)
		if lag, pending := v.add(l); pending && l.checkpointDue(v.now, lag, &previous) {
			due = append(due, dueLog{l, l.tail.unarchived()[0].block.added})
		}
		l.mu.Unlock()
	}
	slices.SortFunc(due, func(a, b dueLog) int { return a.since.Compare(b.since) })
	c.session.writer.setBacklog(v.backlogEntries > o.indexEntries()/3*2 || v.backlogBytes > o.spoolBytes()/3*2)

	c.mu.Lock()
	c.last, c.due = v, slices.DeleteFunc(due, func(d dueLog) bool { return c.running[d.log] })
	more := min(len(c.due), maxCheckpoints-c.workers)
	c.workers += more
	c.mu.Unlock()
	for range more {
		c.session.spawn(c.work)
	}
}

// add counts a log, whose lock the caller holds. It returns the size of the WAL since the
// log's oldest own batch, and whether there is anything to checkpoint.
func (v *survey) add(l *Log) (lag int64, pending bool) {
	v.archived += int64(l.tail.archived)
	list := l.tail.unarchived()
	if len(list) == 0 {
		return 0, false
	}
	v.age = max(v.age, v.now.Sub(list[0].block.added))
	if i := sort.Search(len(list), func(i int) bool { return list[i].block.own }); i < len(list) {
		v.floor, lag = min(v.floor, list[i].block.Object), v.head.bytes-list[i].block.walBytes
	}
	switch {
	case l.closed != nil:
		return 0, false
	case l.damage != nil:
		v.damaged++
	default:
		v.backlogLogs++
		v.backlogEntries += int64(len(list))
		v.backlogBytes = max(v.backlogBytes, lag)
	}
	return lag, true
}

// checkpointDue applies the checkpoint policy to a tail that is not empty. The caller
// holds mu.
func (l *Log) checkpointDue(now time.Time, lag int64, all *survey) bool {
	if now.Before(l.retryAt) {
		return false
	}
	o, list := &l.session.store.o, l.tail.unarchived()
	maxBytes, maxAge := archive.CheckpointLimits(l.config, o.CheckpointInterval)
	switch {
	case !list[0].block.own:
		maxAge = min(maxAge, inheritedAge)
	case l.partition.IsInternal() && len(list) >= coordinatorBatches:
		maxAge = min(maxAge, coordinatorAge)
	}
	fillsIndex := all.backlogEntries > o.indexEntries()/3 && int64(len(list)) >= all.backlogEntries/all.backlogLogs
	return l.tail.bytes >= maxBytes || now.Sub(list[0].block.added) >= maxAge || lag > o.spoolBytes()/3 || fillsIndex
}

// trim evicts checkpointed batches from the index if they are no longer worth keeping or
// the index is full. It evicts a quarter at a time, because it copies the rest. The
// caller holds mu.
func (l *Log) trim(head walPosition, full bool) {
	if n := (l.tail.archived + 3) / 4; n > 0 {
		e := l.tail.batches[n-1]
		if full || !e.block.Cached() || !e.block.own || e.block.Object < head.object-retainedObjects || e.next <= l.archive.State().Start {
			l.tail.trim(n)
		}
	}
	l.schedule()
}

// work checkpoints logs until none is due.
func (c *scheduler) work() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.due) > 0 {
		l := c.due[0].log
		c.due, c.running[l] = c.due[1:], true
		c.mu.Unlock()
		_ = l.checkpoint(c.session.ctx) // a failure is reported, and a later scan retries
		c.mu.Lock()
		delete(c.running, l)
	}
	c.workers--
}
