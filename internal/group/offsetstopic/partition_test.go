package offsetstopic

import (
	"testing"
	"time"

	"kaasd/internal/storage"
)

// idleLog has committed everything.
type idleLog struct{}

func (idleLog) Offsets() storage.Offsets                            { return storage.Offsets{} }
func (idleLog) Watch(*storage.Waiter, int64, *storage.Registration) {}

func TestMemoryIsBounded(t *testing.T) {
	for _, active := range []bool{false, true} {
		now := time.Now()
		p := New(idleLog{}, now)
		p.active.Store(active)
		for i := range int32(50_000) {
			k := Key{Group: "g", Topic: "t", Partition: i}
			p.AddCommit(k, Commit{})
			p.AddTombstone(now, k)
			if got, limit := len(p.entries), 4*slack/entryOverhead; got > limit {
				t.Fatalf("active %t: got %d entries, want at most %d", active, got, limit)
			}
			if got := p.Offsets().HighWatermark; got != p.next {
				t.Fatalf("active %t: got high watermark %d, want %d", active, got, p.next)
			}
		}
	}
}

func TestMassDeletionKeepsItsTombstones(t *testing.T) {
	const keys = 30_000
	now := time.Now()
	p := New(idleLog{}, now)
	p.Activate()
	for i := range int32(keys) {
		p.AddCommit(Key{Group: "g", Topic: "t", Partition: i}, Commit{})
	}
	for i := range int32(keys) {
		p.AddTombstone(now, Key{Group: "g", Topic: "t", Partition: i})
	}
	tombstones := 0
	for _, e := range p.entries {
		if e.value == nil {
			tombstones++
		}
	}
	if tombstones != keys {
		t.Errorf("got %d tombstones, want %d", tombstones, keys)
	}
}

func TestWatchWakesForNewRecords(t *testing.T) {
	p := New(idleLog{}, time.Now())
	before, after := storage.NewWaiter(1), storage.NewWaiter(1)
	p.Watch(before, 0, new(storage.Registration))
	if len(before.C()) != 0 {
		t.Error("an empty partition woke a waiter")
	}
	p.AddTombstone(time.Now(), Key{Group: "g"})
	p.Watch(after, 0, new(storage.Registration))
	if len(before.C()) != 1 || len(after.C()) != 1 {
		t.Errorf("got %d and %d wake-ups, want 1 each", len(before.C()), len(after.C()))
	}
}
