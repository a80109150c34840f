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

func producerBatch(id int64, sequence int32) record.Batch {
	return record.NewBuilder(record.None).Producer(id, 0, sequence).Add(noon.UnixMilli(), nil, []byte("x")).Batch()
}

func openPartition(t *testing.T, s *Store, part int32, c storage.Config) *Log {
	t.Helper()
	l, err := s.Open(kafka.TopicPartition{Topic: "orders", Partition: part}, ordersID, c)
	if err != nil {
		t.Fatal(err)
	}
	return l.(*Log)
}

// tracksProducer reports whether l detects a retry of the producer's sequence 0.
func tracksProducer(t *testing.T, l *Log, id int64) bool {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	_, known, err := l.producers.Check(producerBatch(id, 0), storage.AppendOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return known
}

// Flooding some partitions with producer IDs must not evict the producers of others.
func TestProducersAreBounded(t *testing.T) {
	const capacity = 80
	for name, logs := range map[string]int32{"one log": 1, "some logs": 4} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, testOptions(vfs.Memory(), "/data"))
			s.producers = producer.NewLimiter(capacity * producer.EntryBytes)
			victim := openPartition(t, s, 100, defaultConfig())
			for id := range int64(3) {
				appendBatch(t, victim, producerBatch(id, 0))
			}
			var last *Log
			for id := range int64(1000) {
				last = openPartition(t, s, int32(id)%logs, defaultConfig())
				appendBatch(t, last, producerBatch(id, 0))
			}
			for id := int64(3); id < 6; id++ {
				appendBatch(t, victim, producerBatch(id, 0))
			}
			if got := s.producers.Len(); got > capacity {
				t.Errorf("tracking %d producers, want at most %d", got, capacity)
			}
			for id := range int64(6) {
				if !tracksProducer(t, victim, id) {
					t.Errorf("producer %d of another partition was evicted", id)
				}
			}
			if tracksProducer(t, last, 3) || !tracksProducer(t, last, 999) {
				t.Error("eviction did not remove the least recent writers")
			}
			if a := appendBatch(t, openPartition(t, s, 3%logs, defaultConfig()), producerBatch(3, 1)); a.Duplicate {
				t.Errorf("append by an evicted producer = %+v, want no duplicate", a)
			}
			stop(t, s)
		})
	}
}

// Partitions that evict each other's producers must not deadlock.
func TestConcurrentProducerEviction(t *testing.T) {
	const capacity, logs = 64, 8
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	s.producers = producer.NewLimiter(capacity * producer.EntryBytes)
	var g errgroup.Group
	for part := range int32(logs) {
		l := openPartition(t, s, part, defaultConfig())
		g.Go(func() error {
			for id := range int64(500) {
				if _, err := l.Append(producerBatch(id, 0), noon); err != nil {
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
	if got := s.producers.Len(); got != total || got > capacity+capacity/8+logs {
		t.Errorf("limiter counts %d producers and the logs %d, want about %d", total, got, capacity)
	}
	stop(t, s)
}

func TestProducerLimitAppliesDuringRecovery(t *testing.T) {
	const capacity = 50
	for name, size := range map[string]int64{"batches": 1 << 30, "snapshots": 2000} {
		t.Run(name, func(t *testing.T) {
			fsys := vfs.Memory()
			s := openStore(t, testOptions(fsys, "/data"))
			c := defaultConfig()
			c.SegmentBytes = size
			l := openPartition(t, s, 0, c)
			for id := range int64(400) {
				appendBatch(t, l, producerBatch(1000-id, 0))
			}
			s.commitDirty()
			if err := s.checkpoint(); err != nil {
				t.Fatal(err)
			}
			kill(s)
			s = newStore(testOptions(fsys, "/data"), s.log)
			s.producers, s.metrics = producer.NewLimiter(capacity*producer.EntryBytes), newMetrics(nil)
			if err := s.open(); err != nil {
				t.Fatal(err)
			}
			l = openPartition(t, s, 0, c)
			if list, err := l.Producers(); err != nil || len(list) != capacity || list[0].ID != 601 {
				t.Errorf("got %d producers, %v; want the 50 most recent", len(list), err)
			}
			if got := s.producers.Len(); got != capacity {
				t.Errorf("limiter counts %d producers, want 50", got)
			}
		})
	}
}

func TestDeletedProducersAreNotCounted(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	for part := range int32(3) {
		l := openPartition(t, s, part, defaultConfig())
		appendBatch(t, l, producerBatch(1, 0))
		appendBatch(t, l, producerBatch(2, 0))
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
