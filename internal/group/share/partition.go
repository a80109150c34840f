package share

import (
	"slices"
	"sort"

	"kaasd/internal/storage"
)

// NoOffset is the start offset of a partition that the group has not fetched yet.
const NoOffset = -1

// delivery is the state of an in-flight offset. The zero value is available.
type delivery struct {
	lock  *lock // non-nil if acquired
	count int16 // deliveries so far
	done  bool

	cause   Cause // set while a failed record waits for its letter
	writing bool  // BeginLetters has seen this failure
}

func (d delivery) available() bool { return d.lock == nil && !d.done && !d.waiting() }
func (d delivery) waiting() bool   { return d.cause != 0 }

// span is the offsets [from, to), which all have the same state.
type span struct {
	from, to int64
	delivery
}

// partition is the delivery state of one partition in one group. Group.edit wraps
// every change.
type partition struct {
	start int64
	spans []span // contiguous from start

	leaderEpoch int32 // of the last Locate
	full        bool  // a fetch is waiting for start to advance
	freed       bool  // the current edit has made records available
	failed      bool  // the current edit has made records wait
	ahead       bool  // start was set beyond the end of the log, and nothing was delivered since
	unsaved
}

// unsaved describes the changes of a partition that the log does not have.
type unsaved struct {
	dirty                  bool
	replaced               bool // the saved spans are void
	changedFrom, changedTo int64
}

// end returns the offset after the in-flight records.
func (p *partition) end() int64 {
	if len(p.spans) == 0 {
		return p.start
	}
	return p.spans[len(p.spans)-1].to
}

// search returns the index of the first span that ends after offset.
func (p *partition) search(offset int64) int {
	return sort.Search(len(p.spans), func(i int) bool { return p.spans[i].to > offset })
}

// overlapping returns the spans that have offsets in [from, to).
func (p *partition) overlapping(from, to int64) []span {
	rest := p.spans[p.search(from):]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].from >= to })]
}

// split ensures that no span crosses offset. It returns the number of spans below it.
func (p *partition) split(offset int64) int {
	i := p.search(offset)
	if i == len(p.spans) || p.spans[i].from >= offset {
		return i
	}
	p.spans = slices.Insert(p.spans, i, p.spans[i])
	p.spans[i].to, p.spans[i+1].from = offset, offset
	return i + 1
}

// update calls f on spans that cover exactly [from, to), except below the start offset.
func (p *partition) update(from, to int64, f func(*span)) {
	if from >= to {
		return
	}
	p.ahead = false
	if end := p.end(); to > end {
		p.spans = append(p.spans, span{from: end, to: to})
	}
	for i, last := p.split(from), p.split(to); i < last; i++ {
		f(&p.spans[i])
	}
}

// nextAvailable returns the first run of available offsets in [from, to).
func (p *partition) nextAvailable(from, to int64) (run span, found bool) {
	run = span{from: p.end(), to: to}
	for _, s := range p.overlapping(from, to) {
		if s.available() {
			run = s
			break
		}
	}
	run.from, run.to = max(run.from, from), min(run.to, to)
	return run, run.from < run.to
}

// finish ends the delivery of a span.
func (p *partition) finish(s *span) {
	s.delivery = delivery{done: true}
	p.markChanged(s)
}

// release unlocks a span. It is delivered again unless it has reached the limit.
func (p *partition) release(s *span) {
	if int(s.count) >= s.lock.deliveryLimit {
		p.fail(s, LimitReached)
		return
	}
	s.lock = nil
	p.freed = true
	p.markChanged(s)
}

// archive finishes the available offsets in [from, to).
func (p *partition) archive(from, to int64) {
	p.update(from, to, func(s *span) {
		if s.available() {
			p.finish(s)
		}
	})
}

func (p *partition) markChanged(s *span) {
	if p.changedTo == 0 || s.from < p.changedFrom {
		p.changedFrom = s.from
	}
	p.dirty = true
	p.changedTo = max(p.changedTo, s.to)
}

// advance raises the start offset.
func (p *partition) advance(start int64) {
	if start > p.start {
		below := p.split(start)
		p.start = start
		p.ahead = false
		p.spans = slices.Delete(p.spans, 0, below)
		p.dirty = true
	}
}

// reset drops all in-flight state and sets the start offset.
func (p *partition) reset(start int64) {
	*p = partition{start: start, freed: true, dirty: true, replaced: true}
}

// truncate drops the state of the offsets from end on.
func (p *partition) truncate(end int64) {
	if end < p.end() {
		below := p.split(end)
		p.start = min(p.start, end)
		p.ahead = false
		p.spans = p.spans[:below]
		p.dirty, p.replaced = true, true
	}
}

// normalize merges equal neighbors and moves the start offset past finished spans.
func (p *partition) normalize() {
	merged := p.spans[:0]
	for _, s := range p.spans {
		switch last := len(merged) - 1; {
		case last < 0 && s.done:
			p.start = s.to
		case last >= 0 && merged[last].delivery == s.delivery:
			merged[last].to = s.to
		default:
			merged = append(merged, s)
		}
	}
	clear(p.spans[len(merged):])
	if cap(merged) > 2*max(len(merged), reservedSpans) {
		merged = append([]span(nil), merged...)
	}
	p.spans = merged
}

// lag counts the offsets in the log that are not done (KIP-1226).
func (p *partition) lag(log storage.Offsets) int64 {
	from, to := max(p.start, log.Start), log.HighWatermark
	lag := max(to-from, 0)
	for _, s := range p.overlapping(from, to) {
		if s.done {
			lag -= min(s.to, to) - max(s.from, from)
		}
	}
	return lag
}
