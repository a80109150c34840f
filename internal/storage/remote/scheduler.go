package remote

import (
	"maps"
	"slices"
	"sync"
	"time"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/object/retry"
)

const scanInterval = 100 * time.Millisecond

// scheduler decides when tails are checkpointed and trimmed, and how far the floor may
// advance. It looks only at logs with indexed batches.
type scheduler struct {
	session *session
	shifts  shiftSequence // used only by scan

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
	for ctxtime.Sleep(s.ctx, scanInterval) {
		c.scan()
		s.writer.detectStall(time.Now())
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
		l.producers.Expire(now, time.Duration(c.session.store.producerExpiry.Load()))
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
	c.session.writer.setLimit(head.bytes + v.headroom(o, c.session.count()))

	c.mu.Lock()
	c.last, c.due = v, slices.DeleteFunc(due, func(d dueLog) bool { return c.running[d.log] })
	more := min(len(c.due), maxCheckpoints-c.workers)
	c.workers += more
	c.mu.Unlock()
	for range more {
		c.session.spawn(c.work)
	}
}

// work checkpoints logs until none is due.
func (c *scheduler) work() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.due) > 0 {
		l := c.due[0].log
		c.due, c.running[l] = c.due[1:], true
		c.mu.Unlock()
		_ = c.session.checkpointSlots.run(retry.Background(c.session.ctx), l, l.checkpoint) // a failure is reported, and a later scan retries
		c.mu.Lock()
		delete(c.running, l)
	}
	c.workers--
}
