package share

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"kaasd/test/soak"
)

func forEachSeed(t *testing.T, test func(*fixture, *rand.Rand)) {
	for seed := range soak.Runs(100, 10_000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(newFixture(t), rand.New(rand.NewPCG(seed, 0))) })
	}
}

// modelRecord is the reference state of one offset.
type modelRecord struct {
	owner   string
	expires time.Time
	count   int16
	done    bool
	cause   Cause // set while it waits for its letter
}

// simulation compares a group with a model that tracks each offset separately.
type simulation struct {
	*fixture
	rng      *rand.Rand
	model    []modelRecord
	scans    map[string]*Scan   // of fetches in progress
	received map[string][]Range // what each member believes it holds
	writing  []Failure          // letters on their way
}

// With racing fetches, lost responses, disconnects, compaction and restarts, no record
// has two owners, none is skipped, and none is delivered after its acknowledgement. With a
// target, no failed record is finished before its letter is durable.
func TestDeliverySimulation(t *testing.T) {
	forEachSeed(t, func(f *fixture, rng *rand.Rand) {
		s := &simulation{fixture: f, rng: rng, scans: map[string]*Scan{}, received: map[string][]Range{}}
		hasTarget := rng.IntN(2) == 0
		s.HasTarget = func() bool { return hasTarget }
		for range 600 {
			if rng.IntN(6) == 0 {
				s.stepLetters(rng.IntN(8))
			}
			s.step(string(rune('a' + rng.IntN(3))))
			s.save(rng.IntN(100) == 0)
			s.checkWaiting()
		}
		s.drain()
	})
}

func (s *simulation) step(member string) {
	switch n := s.rng.IntN(100); {
	case n < 10:
		records, deliverable := 1+s.rng.IntN(8), s.rng.IntN(5) > 0
		s.produce(int64(records), deliverable)
		s.model = append(s.model, slices.Repeat([]modelRecord{{done: !deliverable}}, records)...)
		b := &s.batches[len(s.batches)-1]
		for offset := b.From; deliverable && n < 5 && offset < b.To; offset++ {
			gap := OffsetRange{offset, min(offset+s.rng.Int64N(3), b.To)}
			if gap.To > gap.From {
				b.Gaps = append(b.Gaps, gap)
			}
			for ; offset < gap.To; offset++ {
				s.model[offset].done = true
			}
		}
	case n < 55 && s.scans[member] == nil:
		s.scans[member] = s.scan(member)
	case n < 55:
		limits := Limits{Records: 1 + s.rng.Int64N(12), Strict: n%2 == 0, RangeSize: 5, Bytes: s.rng.IntN(500), AtLeast1: true}
		ranges := s.fetch(member, s.scans[member], limits)
		delete(s.scans, member)
		if s.rng.IntN(8) > 0 { // otherwise the response is lost
			s.received[member] = append(s.received[member], ranges...)
		}
	case n < 88:
		s.acknowledgeRandom(member)
	case n < 94:
		s.sleep(time.Duration(s.rng.IntN(20)) * time.Second)
		s.releaseWhere(func(r *modelRecord) bool { return !r.expires.After(s.env.Now) })
	case n < 97:
		s.Disconnect(s.open(member))
		s.releaseWhere(func(r *modelRecord) bool { return r.owner == member })
	case n < 98 && len(s.batches) > 0:
		i := len(s.batches) - 1 - s.rng.IntN(min(len(s.batches), 5))
		s.batches = slices.Delete(s.batches, i, i+1) // compaction
	default:
		s.restart()
		s.releaseWhere(func(r *modelRecord) bool { r.count--; return true })
		s.writing = nil
		for i, r := range s.model {
			if r.cause != 0 {
				s.model[i] = modelRecord{count: r.count - 1}
			}
		}
	}
}

// stepLetters makes the first letters of the last attempt durable, and begins the next.
func (s *simulation) stepLetters(durable int) {
	durable = min(durable, len(s.writing))
	for _, f := range s.writing[:durable] {
		r := &s.model[f.Offset]
		if f.Cause != r.cause || f.Deliveries != r.count {
			s.t.Fatalf("got the letter %+v for %+v", f, *r)
		}
		*r = modelRecord{done: true}
	}
	s.FinishLetters(testKey, s.writing, slices.Repeat([]Outcome{Written}, durable), nil)
	s.writing = s.BeginLetters(testKey, 6)
}

func (s *simulation) checkWaiting() {
	for offset, r := range s.model {
		if r.cause == 0 {
			continue
		}
		if got := s.partition(testKey).overlapping(int64(offset), int64(offset)+1); len(got) == 0 || !got[0].waiting() {
			s.t.Fatalf("offset %d has no letter, but is %+v", offset, got)
		}
	}
}

func (s *simulation) fail(r *modelRecord, cause Cause) {
	*r = modelRecord{count: r.count, cause: cause}
	if !s.HasTarget() {
		*r = modelRecord{done: true}
	}
}

func (s *simulation) release(r *modelRecord) {
	r.owner = ""
	if int(r.count) >= s.env.Config.Share.DeliveryLimit {
		s.fail(r, LimitReached)
	}
}

func (s *simulation) releaseWhere(match func(*modelRecord) bool) {
	for i := range s.model {
		if r := &s.model[i]; r.owner != "" && match(r) {
			s.release(r)
		}
	}
}

func (s *simulation) fetch(member string, scan *Scan, limits Limits) []Range {
	a := s.acquire(member, scan, limits)
	if limits.Strict && a.Records > limits.Records || a.Size > max(limits.Bytes, 100) {
		s.t.Fatalf("acquired %+v with limits %+v", a, limits)
	}
	sent := scan.Batches[a.Skip/100:][:a.Size/100]
	for _, got := range a.Ranges {
		for offset := got.FirstOffset; offset <= got.LastOffset; offset++ {
			r := &s.model[offset]
			if r.owner != "" || r.done || r.cause != 0 || got.DeliveryCount != r.count+1 || offset < sent[0].From || offset >= sent[len(sent)-1].To {
				s.t.Fatalf("acquired %+v in batches %v, but offset %d is %+v", got, sent, offset, *r)
			}
			*r = modelRecord{owner: member, expires: s.env.Now.Add(30 * time.Second), count: got.DeliveryCount}
		}
	}
	return a.Ranges
}

func (s *simulation) acknowledgeRandom(member string) {
	if len(s.received[member]) == 0 {
		return
	}
	i := s.rng.IntN(len(s.received[member]))
	got := s.received[member][i]
	s.received[member] = slices.Delete(s.received[member], i, i+1)
	types := make([]int8, got.LastOffset-got.FirstOffset+1)
	for i := range types {
		types[i] = Accept + int8(s.rng.IntN(4))
	}
	s.acknowledgeRange(member, got, types)
}

func (s *simulation) acknowledgeRange(member string, got Range, types []int8) {
	end := got.LastOffset + 1
	from := min(max(got.FirstOffset, s.partition(testKey).start), end)
	owned := !slices.ContainsFunc(s.model[from:end], func(r modelRecord) bool { return r.owner != member })
	if err := s.ack(member, got.FirstOffset, got.LastOffset, types...); owned != (err == nil) {
		s.t.Fatalf("%s acknowledged %+v: got error %v, but owned is %v", member, got, err, owned)
	}
	for offset := from; owned && offset < end; offset++ {
		switch r := &s.model[offset]; types[int(offset-got.FirstOffset)%len(types)] {
		case Renew:
			r.expires = s.env.Now.Add(30 * time.Second)
		case Reject:
			s.fail(r, Rejected)
		case Release:
			s.release(r)
		default:
			r.owner, r.done = "", true
		}
	}
}

// drain accepts everything that is left, and checks that nothing was skipped or leaked.
func (s *simulation) drain() {
	for _, member := range []string{"a", "b", "c"} {
		s.Disconnect(s.open(member))
	}
	s.releaseWhere(func(*modelRecord) bool { return true })
	for range s.logEnd {
		s.stepLetters(len(s.writing))
		for _, got := range s.fetch("a", s.scan("a"), noLimits) {
			s.acknowledgeRange("a", got, []int8{Accept})
		}
	}
	for _, b := range s.batches {
		if records := s.model[b.From:b.To]; slices.ContainsFunc(records, func(r modelRecord) bool { return !r.done }) {
			s.t.Errorf("skipped a record of the batch at %d: %+v", b.From, records)
		}
	}
	if got := s.partition(testKey).start; got != s.logEnd {
		s.t.Errorf("got start offset %d, want %d", got, s.logEnd)
	}
	s.Disconnect(s.open("a"))
	s.dropTopic(testKey.Topic)
	if s.Size() != 0 || s.StateSize() != 0 {
		s.t.Errorf("an empty group has sizes %d and %d", s.Size(), s.StateSize())
	}
}
