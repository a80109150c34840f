package partition

import (
	"math/rand/v2"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

func (f *fixture) must(_ any, err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) partitionOf(m *Manager, topic string) *Partition {
	p, err := m.Get(f.createTopic(topic), 0)
	f.must(p, err)
	return p
}

func (f *fixture) appendTimes(p *Partition, timestamps ...int64) {
	b := record.NewBuilder(record.None)
	for _, ts := range timestamps {
		b.Add(ts, nil, nil)
	}
	f.must(p.log.Append(b.Batch(), time.Now()))
}

func (f *fixture) lookUp(p *Partition, timestamp int64) (storage.TimeOffset, storage.Searched) {
	var searched storage.Searched
	found, err := p.ListOffset(storage.CountSearched(f.t.Context(), &searched), -1, timestamp, false)
	f.must(found, err)
	return found, searched
}

func TestKnownTimesAgreeWithTheLog(t *testing.T) {
	f, random := newFixture(t), rand.New(rand.NewPCG(1, 2))
	p := f.partitionOf(f.open(), "t")
	for step := range 3000 {
		switch o := p.Offsets(); random.IntN(8) {
		case 0:
			f.appendTimes(p, random.Int64N(20), random.Int64N(20), random.Int64N(20))
		case 1:
			f.must(p.DeleteRecords(t.Context(), min(o.Start+random.Int64N(8), o.End)))
		}
		timestamp := random.Int64N(20)
		want, err := p.log.OffsetFor(t.Context(), timestamp)
		if step%2 == 0 {
			timestamp = MaxTimestamp
			want, err = p.log.MaxTimestamp(t.Context())
		}
		if got, _ := f.lookUp(p, timestamp); got != want || err != nil {
			t.Fatalf("step %d, timestamp %d: got %+v, want %+v (error %v)", step, timestamp, got, want, err)
		}
	}
}

func TestABatchIsSearchedForFreeOnlyOnce(t *testing.T) {
	f := newFixture(t)
	p := f.partitionOf(f.open(), "t")
	expect := func(when string, reads, counts bool) {
		t.Helper()
		for _, timestamp := range []int64{0, MaxTimestamp} {
			if _, s := f.lookUp(p, timestamp); (s.LastSize > 0) != reads || (s.Bytes > 0) != counts {
				t.Errorf("%s, timestamp %d: got %+v, want reads = %v and counts = %v", when, timestamp, s, reads, counts)
			}
		}
	}
	f.appendTimes(p, 5, 6, 7)
	expect("at first", true, false)
	expect("unchanged", false, false)
	f.must(p.DeleteRecords(t.Context(), 1))
	expect("in the same batch", true, true)
	p.log = compactedLog{p.log}
	expect("after compaction", true, false)

	f.must(nil, f.store.Delete(kafka.TopicPartition{Topic: "t"}, p.topicID))
	if _, err := p.ListOffset(t.Context(), -1, 0, false); kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
		t.Errorf("got error %v from a deleted log, want UNKNOWN_TOPIC_OR_PARTITION", err)
	}
}

type compactedLog struct{ storage.Log }

func (compactedLog) Rewrites() uint64 { return 1 }
