package producer

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"kaasd/internal/codec/record"
)

func newTestState() *State { return NewState(NewLimiter(1<<30), new(sync.Mutex)) }

// storedBatch returns a batch of two records at offset.
func storedBatch(id int64, sequence int32, offset int64) record.Batch {
	b := record.NewBuilder(record.None).Producer(id, int16(id%100), sequence).Add(1000, nil, nil).Add(0, nil, nil).Batch()
	b.Stamp(offset, 0)
	return b
}

// populatedState has producers that wrote between one and seven batches.
func populatedState() *State {
	s := newTestState()
	for id := range int64(20) {
		for i := range id % 8 {
			s.Apply(storedBatch(id, int32(2*i), 100*id+2*i), 42)
		}
	}
	for id := int64(20); id < 23; id++ {
		s.Apply(txnBatch(id, 100*id), 42)
		marker := record.NewMarker(id, int16(id%2), record.Marker{CoordinatorEpoch: 3}, 2000)
		marker.Stamp(100*id+1, 0)
		s.Apply(marker, 42)
	}
	return s
}

func txnBatch(id, offset int64) record.Batch {
	b := record.NewBuilder(record.None).Producer(id, 0, 0).Transactional().Add(1000, nil, nil).Batch()
	b.Stamp(offset, 0)
	return b
}

func TestOpenTransactionIsNeverEvicted(t *testing.T) {
	s := NewState(NewLimiter(4*EntryBytes), new(sync.Mutex))
	s.Apply(txnBatch(99, 7), 0)
	for id := range int64(20) {
		s.Apply(storedBatch(id, 0, 10+2*id), 0)
	}
	restored := NewState(NewLimiter(EntryBytes), new(sync.Mutex))
	if err := restored.Restore(s.Snapshot(), 0); err != nil {
		t.Fatal(err)
	}
	restored.Expire(time.UnixMilli(5000), time.Second)
	if list := restored.List(); len(list) != 1 || list[0].TxnStart != 7 || restored.Advance(100) != 7 {
		t.Errorf("got %+v, want only the transaction at offset 7", list)
	}
}

func TestTransactionIsUnstableUntilMarkerCommits(t *testing.T) {
	s := populatedState()
	for _, step := range [][2]int64{{2001, 2000}, {2002, 2100}, {2201, 2200}, {2202, Stable}} {
		if got := s.Advance(step[0]); got != step[1] {
			t.Errorf("Advance(%d) = %d, want %d", step[0], got, step[1])
		}
	}
}

func TestSnapshotRoundTrip(t *testing.T) {
	want, got := populatedState(), newTestState()
	if err := got.Restore(want.Snapshot(), 42); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want.byID, got.byID, cmp.AllowUnexported(entry{}), cmpopts.IgnoreFields(entry{}, "older", "newer")); diff != "" {
		t.Error(diff)
	}
}

func TestCorruptSnapshotIsRejected(t *testing.T) {
	snapshot := populatedState().Snapshot()
	for i := range snapshot {
		flipped := bytes.Clone(snapshot)
		flipped[i] ^= 0x40
		if VerifySnapshot(flipped) == nil || VerifySnapshot(snapshot[:i]) == nil {
			t.Fatalf("accepted a snapshot changed or truncated at byte %d", i)
		}
	}
}

func TestPartitionLimitEvictsLeastRecentWriter(t *testing.T) {
	s := newTestState()
	s.Apply(storedBatch(0, 0, 0), 0)
	for id := range int64(MaxPerPartition) {
		s.Apply(storedBatch(id+1, 0, 0), 0)
		if id == 1000 {
			s.Apply(storedBatch(0, 2, 0), 0)
		}
	}
	if list := s.List(); len(list) != MaxPerPartition || s.limiter.Len() != MaxPerPartition || list[0].ID != 0 || list[1].ID != 2 {
		t.Errorf("got %d producers starting with %v, want %d without producer 1", len(list), list[:2], MaxPerPartition)
	}
}

func TestEmptyStateLeavesLimiter(t *testing.T) {
	cleared, expired := populatedState(), populatedState()
	cleared.Clear()
	expired.Expire(time.UnixMilli(5000), time.Second)
	for _, l := range []*Limiter{cleared.limiter, expired.limiter} {
		if l.Len() != 0 || len(l.states) != 0 {
			t.Errorf("limiter tracks %d producers in %d states, want none", l.Len(), len(l.states))
		}
	}
}

func FuzzSnapshot(f *testing.F) {
	f.Add(newTestState().Snapshot())
	f.Add(populatedState().Snapshot())
	f.Fuzz(func(t *testing.T, raw []byte) {
		if raw = bytes.Clone(raw); len(raw) >= 6 {
			binary.BigEndian.PutUint32(raw[2:], crc32.Checksum(raw[6:], castagnoli))
		}
		first, second := newTestState(), newTestState()
		if first.Restore(raw, 0) != nil {
			return
		}
		if err := second.Restore(first.Snapshot(), 0); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(first.List(), second.List()); diff != "" {
			t.Error(diff)
		}
	})
}
