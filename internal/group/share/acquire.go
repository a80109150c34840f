package share

import "time"

// maxInFlight bounds the in-flight offsets of a partition whose batches are very large.
const maxInFlight = 1 << 15

// window returns the limits on a partition's in-flight offsets. A fetch exceeds the
// soft limit only to complete a batch.
func window(env *Env) (soft, hard int64) {
	if !env.ReserveState(partitionSize) {
		return reservedSpans, reservedSpans
	}
	return int64(env.Config.Share.MaxLocks), maxInFlight
}

// Position is where a fetch can read a partition. The caller of Locate sets Key,
// LeaderEpoch, LogStart and Initial.
type Position struct {
	Key
	LeaderEpoch int32
	LogStart    int64
	Initial     int64 // start offset for a partition that has none, or NoOffset

	Offset  int64 // first available offset, or NoOffset if Initial is needed
	Records int64 // how many offsets can be acquired
	// BlockedSince is set if nothing can be acquired until the session itself
	// acknowledges records. It is when the session locked them.
	BlockedSince time.Time
	Err          error
}

// Locate fills in the positions that have no error.
func (g *Group) Locate(env *Env, h Handle, positions []*Position) error {
	if !h.valid() {
		return ErrNoSession
	}
	limit, _ := window(env)
	for _, pos := range positions {
		if pos.Err == nil {
			pos.Err = g.prepare(env, pos)
		}
		if pos.Err == nil {
			pos.Err = g.followLeader(pos, h.session.route)
		}
		if pos.Err == nil {
			g.partition(pos.Key).locate(pos, h.session, limit)
		}
	}
	select {
	case <-h.Changed(): // the positions include every change so far
	default:
	}
	return nil
}

// prepare creates the state of a partition and updates its start offset.
func (g *Group) prepare(env *Env, pos *Position) error {
	if g.partition(pos.Key) == nil {
		t, err := topicOf(env, pos.Key)
		if err == nil {
			err = g.reserveTopics(env, t)
		}
		if err != nil {
			return err
		}
		g.track(t.ID, t.Name, t.Partitions)
	}
	current := g.partition(pos.Key).start
	start := current
	if start == NoOffset {
		start = pos.Initial
	}
	if start != NoOffset && max(start, pos.LogStart) > current {
		g.abandonLetters(pos.Key, pos.LogStart, errRetention)
		g.edit(pos.Key, func(p *partition) { p.advance(max(start, pos.LogStart)) })
	}
	return nil
}

func (p *partition) locate(pos *Position, s *session, limit int64) {
	pos.Offset = p.end()
	pos.Records = max(limit-(p.end()-p.start), 0)
	pos.BlockedSince = time.Time{}
	for _, run := range p.spans {
		if run.available() {
			pos.Offset = min(pos.Offset, run.from)
			pos.Records += run.to - run.from
		}
	}
	if pos.Records == 0 {
		p.full = true
		if oldest := p.spans[0].lock; oldest != nil && oldest.owner == s {
			pos.BlockedSince = oldest.since
		}
	}
}

// Limits bounds what a fetch acquires from one partition.
type Limits struct {
	Records   int64
	Strict    bool  // Records applies even within a batch (KIP-1206)
	RangeSize int64 // preferred number of offsets in a Range
	Bytes     int
	AtLeast1  bool // the first batch may exceed Bytes
}

// Range is a run of acquired offsets. LastOffset is inclusive.
type Range struct {
	FirstOffset, LastOffset int64
	DeliveryCount           int16
}

// Acquired is the result of Acquire.
type Acquired struct {
	Ranges     []Range
	Records    int64
	Skip, Size int // the bytes of the scan that contain the records
}

// Acquire locks available records of a scan for a session, and archives the offsets
// that have nothing to deliver. The result is empty if another fetch was faster.
func (g *Group) Acquire(env *Env, h Handle, k Key, scan *Scan, limits Limits) (Acquired, error) {
	if !h.valid() {
		return Acquired{}, ErrNoSession
	}
	if p := g.partition(k); p == nil || scan.From > p.end() {
		return Acquired{}, nil // the offsets were deleted or reset after Locate
	}
	g.edit(k, scan.archivePrefix)
	a := acquisition{limits: limits, lock: g.newLock(env, h.session)}
	a.soft, a.hard = window(env)
	g.edit(k, func(p *partition) { a.takeBatches(p, scan.Batches) })
	if a.Records > 0 {
		h.session.served = k
	}
	return a.Acquired, nil
}

// archivePrefix archives the offsets before the first deliverable batch, so that they do
// not count against the window.
func (s *Scan) archivePrefix(p *partition) {
	for _, b := range s.Batches {
		if b.Deliverable {
			p.archive(s.From, b.From)
			return
		}
	}
	p.archive(s.From, s.To)
}

// acquisition is the state of one Acquire call.
type acquisition struct {
	Acquired
	limits     Limits
	soft, hard int64
	lock       *lock
}

// takeBatches acquires from consecutive batches. It stops before a batch that others
// hold, which the member would pay for without using it.
func (a *acquisition) takeBatches(p *partition, batches []Batch) {
	position := 0
	for i, b := range batches {
		if i > 0 {
			p.archive(batches[i-1].To, b.From)
		}
		if a.Records == 0 {
			a.Skip = position
		}
		position += b.Size
		if !b.Deliverable {
			p.archive(b.From, b.To)
			continue
		}
		before := a.Records
		mayExceed := before == 0 && a.limits.AtLeast1
		tooLarge := position-a.Skip > a.limits.Bytes && !mayExceed
		if before >= a.limits.Records || tooLarge {
			return
		}
		complete := a.takeBatch(p, b)
		if a.Records > before {
			a.Size = position - a.Skip
		}
		heldByOthers := before > 0 && a.Records == before
		if !complete || heldByOthers {
			return
		}
	}
}

// takeBatch acquires the available records of a batch, and archives the gaps that it
// reaches. It reports false if a limit ends the acquisition.
func (a *acquisition) takeBatch(p *partition, b Batch) (complete bool) {
	before := a.Records
	from := b.From
	for _, gap := range b.Gaps {
		if !a.takeOffsets(p, from, gap.From, a.Records > before) {
			return false
		}
		p.archive(gap.From, gap.To)
		from = gap.To
	}
	return a.takeOffsets(p, from, b.To, a.Records > before)
}

// takeOffsets is takeBatch for offsets without a gap. begun is set if the fetch has
// earlier records of their batch.
func (a *acquisition) takeOffsets(p *partition, from, to int64, begun bool) (complete bool) {
	for {
		run, found := p.nextAvailable(from, to)
		if !found {
			return true
		}
		n := a.allowance(p, run, begun)
		if n <= 0 {
			return false
		}
		// The last attempt is made alone. A record that crashes its consumers would
		// otherwise use up the attempts of its neighbors.
		if run.count > 1 && int(run.count)+1 >= a.lock.deliveryLimit {
			if a.Records == 0 {
				a.take(p, run, 1)
			}
			return false
		}
		a.take(p, run, n)
		from = run.from + n
	}
}

// allowance returns how many offsets of an available run the limits permit.
func (a *acquisition) allowance(p *partition, run span, begun bool) int64 {
	n := run.to - run.from
	window := a.hard
	if a.limits.Strict {
		n = min(n, a.limits.Records-a.Records)
		window = a.soft
	}
	switch inFlight := run.from - p.start; {
	case run.from < p.end():
		return n
	case inFlight >= a.soft && !begun:
		return 0
	default:
		return min(n, window-inFlight)
	}
}

// take locks the first n offsets of an available run.
func (a *acquisition) take(p *partition, run span, n int64) {
	r := Range{FirstOffset: run.from, LastOffset: run.from + n - 1, DeliveryCount: run.count + 1}
	p.update(run.from, run.from+n, func(s *span) {
		s.lock = a.lock
		s.count = r.DeliveryCount
	})
	a.Records += n
	if len(a.Ranges) > 0 {
		last := &a.Ranges[len(a.Ranges)-1]
		continues := last.LastOffset+1 == r.FirstOffset && last.DeliveryCount == r.DeliveryCount
		if continues && r.FirstOffset-last.FirstOffset < a.limits.RangeSize {
			last.LastOffset = r.LastOffset
			return
		}
	}
	a.Ranges = append(a.Ranges, r)
}
