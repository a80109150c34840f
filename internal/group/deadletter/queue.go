package deadletter

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/tenant"
)

const (
	maxWorkers  = 16       // attempts of one group at a time
	maxLetters  = 1024     // in one attempt
	workerBytes = 32 << 10 // a worker's stack and attempt

	minRetryDelay = 20 * time.Millisecond
	maxRetryDelay = time.Second
	// patience is how long attempts fail before a warning, or are refused before a drop.
	patience = time.Minute
	// logInterval is the least time between two lines of one kind about a group.
	logInterval = time.Minute
)

var errStalled = errors.New("the write has not returned")

// Update calls f with a group locked, and then saves the group and calls Queue.Collect. It reports
// false, without calling f, once the group is deleted or its coordinator has stopped.
type Update func(f func()) bool

// Queue sends the letters of one group. The callers of its methods hold the group's lock.
type Queue struct {
	sender  *Sender
	name    string
	holding *tenant.Holding
	update  Update

	group   *share.Group
	owner   tenant.Owner
	sources map[share.Key]bool // those that are in ready or have a worker
	ready   []*source
	workers int
	// full is set from a drop for lack of space until a letter is written. Letters get one attempt meanwhile.
	full                                bool
	loggedDrop, loggedRetry, loggedCopy time.Time
}

// source is a partition that may have waiting letters.
type source struct {
	share.Key
	delay                      time.Duration // before the next attempt
	failingSince, refusedSince time.Time     // the first such result since the last progress, or zero
}

// attempt is what a worker takes out of the group's lock.
type attempt struct {
	group    string
	owner    tenant.Owner
	source   share.Key
	failures []share.Failure
}

// NewQueue returns the queue of a group.
func (s *Sender) NewQueue(name string, holding *tenant.Holding, update Update) *Queue {
	return &Queue{sender: s, name: name, holding: holding, update: update, sources: map[share.Key]bool{}}
}

// Size returns the estimated bytes of the workers, which count as the group's tenant.Offsets.
func (q *Queue) Size() int64 {
	if q == nil {
		return 0
	}
	return int64(q.workers) * workerBytes
}

// Collect starts to send the group's new letters, and logs its drops. It does not block.
func (q *Queue) Collect(now time.Time, g *share.Group, owner tenant.Owner) {
	q.group = g
	q.owner = owner
	waiting, drop := g.TakeFailureEvents()
	if drop != nil {
		q.warn(now, &q.loggedDrop, "dropped a failed record of a share group without a dead letter",
			zap.String("topic", drop.Topic), zap.Int32("partition", drop.Partition), zap.Int64("offset", drop.Offset),
			zap.NamedError("cause", drop.Reason))
	}
	for _, k := range waiting {
		if q.sources[k] {
			continue
		}
		q.sources[k] = true
		q.ready = append(q.ready, &source{Key: k})
		if q.mayAddWorker() {
			q.workers++
			q.sender.start(q.work)
		}
	}
}

// mayAddWorker always allows one worker, because a group without memory must still drain.
func (q *Queue) mayAddWorker() bool {
	if q.workers == 0 {
		return true
	}
	return q.workers < maxWorkers && q.holding.Probe(tenant.Offsets, q.Size()+workerBytes) == nil
}

// work serves the sources in turn, until none is ready.
func (q *Queue) work() {
	ctx := q.sender.ctx
	for {
		var s *source
		var a attempt
		q.update(func() { s, a = q.begin() })
		if s == nil {
			return
		}
		stalled := time.AfterFunc(patience, func() { q.update(func() { q.warnRetry(time.Now(), s, errStalled) }) })
		response, err := q.sender.send(ctx, a)
		stalled.Stop()
		q.update(func() { q.finish(time.Now(), s, a, response, err) })
		if s.delay > 0 && !ctxtime.Sleep(ctx, s.delay) {
			return
		}
		q.update(func() { q.ready = append(q.ready, s) })
	}
}

// begin returns the next source that has letters. If there is none, the worker must end.
func (q *Queue) begin() (*source, attempt) {
	for len(q.ready) > 0 {
		s := q.ready[0]
		q.ready = q.ready[1:]
		if failures := q.group.BeginLetters(s.Key, maxLetters); len(failures) > 0 {
			return s, attempt{group: q.name, owner: q.owner, source: s.Key, failures: failures}
		}
		delete(q.sources, s.Key)
	}
	q.workers--
	return nil, attempt{}
}

// finish applies the result of an attempt, and sets the delay before the source's next.
func (q *Queue) finish(now time.Time, s *source, a attempt, r WriteResponse, err error) {
	retryDelay := min(max(2*s.delay, minRetryDelay), maxRetryDelay)
	if err != nil {
		s.delay = retryDelay
		s.failingSince = cmp.Or(s.failingSince, now)
		if now.Sub(s.failingSince) >= patience {
			q.warnRetry(now, s, err)
		}
		return
	}
	s.delay = 0
	if len(r.NotCopied) > 0 {
		q.warn(now, &q.loggedCopy, "wrote a dead letter without a copy; its record is gone, damaged, or too large (see max.message.bytes)",
			zap.String("topic", q.group.TopicName(s.Topic)), zap.Int32("partition", s.Partition), zap.Int64("offset", r.NotCopied[0]))
	}
	if len(r.Outcomes) > 0 {
		s.failingSince = time.Time{}
		s.refusedSince = time.Time{}
	}
	if slices.Contains(r.Outcomes, share.Written) {
		q.full = false
	}
	if r.Refused > 0 {
		s.refusedSince = cmp.Or(s.refusedSince, now)
		q.full = q.full || now.Sub(s.refusedSince) >= patience
		s.delay = retryDelay
	}
	// A tenant at its storage limit must still drain its queue.
	if r.Refused > 0 && q.full {
		r.Outcomes = append(r.Outcomes, slices.Repeat([]share.Outcome{share.Dropped}, r.Refused)...)
		s.refusedSince = time.Time{}
		s.delay = 0
	}
	q.group.FinishLetters(s.Key, a.failures, r.Outcomes, errors.New(r.Reason))
}

func (q *Queue) warnRetry(now time.Time, s *source, err error) {
	q.warn(now, &q.loggedRetry, "cannot write dead letters for a minute; retrying, and their partition stops when its window is full",
		zap.String("topic", q.group.TopicName(s.Topic)), zap.Int32("partition", s.Partition), zap.Error(err))
}

// warn logs a line, unless last is too recent or the tenant's other groups have logged too many.
func (q *Queue) warn(now time.Time, last *time.Time, message string, fields ...zap.Field) {
	if now.Sub(*last) < logInterval {
		return
	}
	name := kafka.TruncateName(q.name)
	if suppressed, ok := q.sender.logLimiter.Allow(q.holding.Tenant().String(), message+name, now); ok {
		*last = now
		q.sender.logger.With(zap.String("group", name)).Warn(message, append(fields, limit.Suppressed(suppressed))...)
	}
}
