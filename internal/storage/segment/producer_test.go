package segment

import (
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// sequencedBatch returns n records from producer 5.
func sequencedBatch(epoch int16, first int32, n int) record.Batch {
	b := record.NewBuilder(record.None).Producer(5, epoch, first)
	for range n {
		b.Add(noon.UnixMilli(), nil, []byte("x"))
	}
	return b.Batch()
}

func TestIdempotentProducer(t *testing.T) {
	type step struct {
		epoch int16
		first int32
		n     int
		code  kafka.Code
		base  int64 // expected base offset
		dup   bool
	}
	ok := func(first int32, n int, base int64) step { return step{1, first, n, 0, base, false} }
	tests := map[string][]step{
		"in order":             {ok(0, 1, 0), ok(1, 3, 1), ok(4, 1, 4)},
		"any first sequence":   {ok(1000, 2, 0), ok(1002, 1, 2)},
		"gap":                  {ok(0, 1, 0), {1, 2, 1, kafka.OutOfOrderSequenceNumber, 0, false}, ok(1, 1, 1)},
		"retry of the last":    {ok(0, 2, 0), {1, 0, 2, 0, 0, true}, ok(2, 1, 2)},
		"retry of the fifth":   {ok(0, 1, 0), ok(1, 1, 1), ok(2, 1, 2), ok(3, 1, 3), ok(4, 1, 4), {1, 0, 1, 0, 0, true}, {1, 2, 1, 0, 2, true}},
		"retry of the sixth":   {ok(0, 1, 0), ok(1, 1, 1), ok(2, 1, 2), ok(3, 1, 3), ok(4, 1, 4), ok(5, 1, 5), {1, 0, 1, kafka.OutOfOrderSequenceNumber, 0, false}},
		"overlapping retry":    {ok(0, 2, 0), {1, 0, 1, kafka.OutOfOrderSequenceNumber, 0, false}},
		"old epoch":            {ok(0, 1, 0), {0, 1, 1, kafka.InvalidProducerEpoch, 0, false}},
		"new epoch":            {ok(0, 1, 0), {2, 0, 1, 0, 1, false}, {1, 1, 1, kafka.InvalidProducerEpoch, 0, false}},
		"new epoch from 1":     {ok(0, 1, 0), {2, 1, 1, kafka.OutOfOrderSequenceNumber, 0, false}},
		"new epoch, old batch": {ok(0, 1, 0), {2, 0, 1, 0, 1, false}, {2, 0, 1, 0, 1, true}},
		"wraps at the end":     {ok(math.MaxInt32, 1, 0), ok(0, 1, 1)},
		"wraps inside":         {ok(math.MaxInt32-1, 4, 0), ok(2, 1, 4), {1, math.MaxInt32 - 1, 4, 0, 0, true}},
	}
	for name, steps := range tests {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, testOptions(vfs.Memory(), "/data"))
			l := openLog(t, s, defaultConfig())
			for i, st := range steps {
				a, err := l.Append(sequencedBatch(st.epoch, st.first, st.n), noon)
				if kafka.CodeOf(err) != st.code || a.BaseOffset != st.base || a.Duplicate != st.dup {
					t.Fatalf("step %d: got %+v, %v; want %+v", i, a, err, st)
				}
			}
			stop(t, s)
		})
	}
}

func TestProducers(t *testing.T) {
	eachFS(t, func(t *testing.T, o Options) {
		s := openStore(t, o)
		l := openLog(t, s, defaultConfig())
		for _, id := range []int64{9, 7} {
			appendBatch(t, l, record.NewBuilder(record.None).Producer(id, 2, 3).Add(noon.UnixMilli(), nil, []byte("x")).Batch())
		}
		appendBatch(t, l, batch(1, noon.UnixMilli(), "not idempotent"))
		want := []storage.Producer{{ID: 7, Epoch: 2, LastSequence: 3, LastWrite: noon.UnixMilli(), CoordinatorEpoch: -1, TxnStart: -1}, {ID: 9, Epoch: 2, LastSequence: 3, LastWrite: noon.UnixMilli(), CoordinatorEpoch: -1, TxnStart: -1}}
		for range 2 {
			got, err := l.Producers()
			if diff := cmp.Diff(want, got); diff != "" || err != nil {
				t.Error(diff, err)
			}
			stop(t, s)
			s = openStore(t, o)
			l = openLog(t, s, defaultConfig())
		}
		if err := s.Delete(orders, ordersID); err != nil {
			t.Fatal(err)
		}
		if _, err := l.Producers(); kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
			t.Errorf("Producers of a deleted log: %v", err)
		}
		stop(t, s)
	})
}

func TestTransactionalBatchIsRejected(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	l := openLog(t, s, defaultConfig())
	b := sequencedBatch(1, 0, 1)
	b[22] |= 1 << 4
	if _, err := l.Append(b, noon); kafka.CodeOf(err) != kafka.InvalidTxnState {
		t.Errorf("got %v", err)
	}
	stop(t, s)
}

func TestSequencesSurviveRestarts(t *testing.T) {
	tests := map[string]struct {
		end  func(testing.TB, *Store)
		size int64
	}{
		"clean":            {func(t testing.TB, s *Store) { stop(t, s) }, 1 << 30},
		"kill":             {func(_ testing.TB, s *Store) { kill(s) }, 1 << 30},
		"clean and rolled": {func(t testing.TB, s *Store) { stop(t, s) }, 200},
		"kill and rolled":  {func(_ testing.TB, s *Store) { kill(s) }, 200},
		"rolled, synced, killed": {func(_ testing.TB, s *Store) {
			s.commitDirty()
			if s.checkpoint() != nil {
				panic("checkpoint")
			}
			kill(s)
		}, 200},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			o := testOptions(vfs.Memory(), "/data")
			c := defaultConfig()
			c.SegmentBytes = tt.size
			s := openStore(t, o)
			l := openLog(t, s, c)
			for i := range int32(9) {
				appendBatch(t, l, sequencedBatch(3, i, 1))
			}
			for range 2 {
				tt.end(t, s)
				s = openStore(t, o)
				l = openLog(t, s, c)
				for i := int32(4); i < 9; i++ {
					if a := appendBatch(t, l, sequencedBatch(3, i, 1)); !a.Duplicate || a.BaseOffset != int64(i) || a.NextOffset != int64(i)+1 {
						t.Errorf("retry of %d: %+v", i, a)
					}
				}
				if _, err := l.Append(sequencedBatch(3, 3, 1), noon); kafka.CodeOf(err) != kafka.OutOfOrderSequenceNumber {
					t.Errorf("retry of 3: %v", err)
				}
			}
			if a := appendBatch(t, l, sequencedBatch(3, 9, 1)); a.BaseOffset != 9 {
				t.Errorf("next sequence: %+v", a)
			}
			stop(t, s)
		})
	}
}

func TestIdleProducersExpire(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	l := openLog(t, s, defaultConfig())
	appendBatch(t, l, sequencedBatch(3, 0, 1))
	l.retain(t.Context(), noon.Add(23*time.Hour))
	if _, err := l.Append(sequencedBatch(3, 7, 1), noon); kafka.CodeOf(err) != kafka.OutOfOrderSequenceNumber {
		t.Errorf("after 23 h: %v", err)
	}
	l.retain(t.Context(), noon.Add(25*time.Hour))
	if a := appendBatch(t, l, sequencedBatch(3, 7, 1)); a.BaseOffset != 1 {
		t.Errorf("after 25 h: %+v", a)
	}
	stop(t, s)
}

func TestDuplicateKeepsItsAppendTime(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	c := defaultConfig()
	c.AppendTime = true
	l := openLog(t, s, c)
	appendBatch(t, l, sequencedBatch(3, 0, 1))
	a, err := l.Append(sequencedBatch(3, 0, 1), noon.Add(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	want := storage.Appended{NextOffset: 1, AppendTime: noon.UnixMilli(), Duplicate: true}
	if diff := cmp.Diff(want, a); diff != "" {
		t.Error(diff)
	}
	stop(t, s)
}
