package segment

import (
	"testing"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/vfs"
)

// from is one record of a producer.
func from(id int64, sequence int32) record.Batch {
	return record.NewBuilder(record.None).Producer(id, 0, sequence).Add(noon.UnixMilli(), nil, []byte("x")).Batch()
}

// openPart opens a log of that many.
func openPart(t *testing.T, s *Store, part int32, c storage.Config) *Log {
	t.Helper()
	l, err := s.Open(kafka.TopicPartition{Topic: "orders", Partition: part}, ordersID, c)
	if err != nil {
		t.Fatal(err)
	}
	return l.(*Log)
}

// knows says whether the log remembers a producer that sent sequence 0: then it
// takes a retry for one.
func knows(t *testing.T, l *Log, id int64) bool {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	_, known, err := l.producers.Check(from(id, 0))
	if err != nil {
		t.Fatal(err)
	}
	return known
}

// TestProducersAreBounded: whoever makes up producers on one log or on many has
// those forgotten that were silent for longest, and not those of others.
func TestProducersAreBounded(t *testing.T) {
	const most = 80
	for name, logs := range map[string]int32{"one log": 1, "some logs": 4} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, testOptions(vfs.Memory(), "/data"))
			s.producers = producer.NewLimiter(most * producer.EntryBytes)
			victim := openPart(t, s, 100, plain())
			for id := range int64(3) {
				appendBatch(t, victim, from(id, 0))
			}
			var last *Log
			for id := range int64(1000) {
				last = openPart(t, s, int32(id)%logs, plain())
				appendBatch(t, last, from(id, 0))
			}
			for id := int64(3); id < 6; id++ {
				appendBatch(t, victim, from(id, 0))
			}
			if got := s.producers.Len(); got > most {
				t.Errorf("%d producers are remembered, want %d", got, most)
			}
			for id := range int64(6) {
				if !knows(t, victim, id) {
					t.Errorf("producer %d of another log is forgotten", id)
				}
			}
			if knows(t, last, 3) || !knows(t, last, 999) {
				t.Error("not those that were silent for longest are forgotten")
			}
			if a := appendBatch(t, openPart(t, s, 3%logs, plain()), from(3, 1)); a.Duplicate {
				t.Errorf("a forgotten producer goes on: %+v", a)
			}
			stop(t, s)
		})
	}
}

// TestProducersOfManyAtOnce: logs that have each other's producers forgotten do not
// stand in each other's way.
func TestProducersOfManyAtOnce(t *testing.T) {
	const most, logs = 64, 8
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	s.producers = producer.NewLimiter(most * producer.EntryBytes)
	var g errgroup.Group
	for part := range int32(logs) {
		l := openPart(t, s, part, plain())
		g.Go(func() error {
			for id := range int64(500) {
				if _, err := l.Append(from(id, 0), noon); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	total := int64(0)
	for _, l := range s.all() {
		total += int64(len(l.producers.List()))
	}
	if got := s.producers.Len(); got != total || got > most+most/8+logs {
		t.Errorf("%d producers are remembered, %d counted, want %d", total, got, most)
	}
	stop(t, s)
}

// TestBoundHoldsAtStart: what a start reads is bounded alike, from a snapshot and
// from the batches, and those who wrote last are known.
func TestBoundHoldsAtStart(t *testing.T) {
	const most = 50
	for name, size := range map[string]int64{"batches": 1 << 30, "snapshots": 2000} {
		t.Run(name, func(t *testing.T) {
			fsys := vfs.Memory()
			s := openStore(t, testOptions(fsys, "/data"))
			c := plain()
			c.SegmentBytes = size
			l := openPart(t, s, 0, c)
			for id := range int64(400) {
				appendBatch(t, l, from(1000-id, 0))
			}
			s.flush()
			if err := s.checkpoint(); err != nil {
				t.Fatal(err)
			}
			kill(s)
			s = newStore(testOptions(fsys, "/data"), s.log)
			s.producers, s.metrics = producer.NewLimiter(most*producer.EntryBytes), newMetrics(nil)
			if err := s.open(); err != nil {
				t.Fatal(err)
			}
			l = openPart(t, s, 0, c)
			if list, err := l.Producers(); err != nil || len(list) != most || list[0].ID != 601 {
				t.Errorf("%d producers, %v", len(list), err)
			}
			if got := s.producers.Len(); got != most {
				t.Errorf("counted %d", got)
			}
		})
	}
}

// TestDeletedProducersAreNotCounted: a log that goes, and silence, make room.
func TestDeletedProducersAreNotCounted(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	for part := range int32(3) {
		l := openPart(t, s, part, plain())
		appendBatch(t, l, from(1, 0))
		appendBatch(t, l, from(2, 0))
		if part == 2 {
			l.retain(t.Context(), noon.Add(25*s.o.ProducerExpiry))
		}
	}
	if err := s.Delete(kafka.TopicPartition{Topic: "orders", Partition: 1}, ordersID); err != nil {
		t.Fatal(err)
	}
	if got := s.producers.Len(); got != 2 {
		t.Errorf("tracking %d producers, want 2", got)
	}
	stop(t, s)
}
