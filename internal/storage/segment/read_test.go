package segment

import (
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// A share fetch takes an empty read below the high watermark for compaction, and skips
// the offsets in between. So the first append to an idle log must not show up in the
// offsets of a concurrent read that lacks its records.
//
// A real append almost never fits between two instructions of a read. The test appends
// once, and then repeats only the stores that make the record visible.
func TestIdleReadDoesNotSkipConcurrentAppend(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	defer stop(t, s)
	l := openLog(t, s, defaultConfig())
	appendBatch(t, l, batch(1, 0, "new"))
	for round, start := 0, time.Now(); round < 20_000 && time.Since(start) < time.Second; round++ {
		l.serving.Store(false)
		l.hw.Store(0)
		var polls atomic.Int64
		go func() {
			for polls.Load() < 10 { // spins, so that it runs beside the reader
			}
			l.serving.Store(true)
			l.hw.Store(1)
		}()
		var got storage.Slice
		for ctx := t.Context(); got.Offsets.HighWatermark == 0; polls.Add(1) {
			var err error
			if got, err = l.Read(ctx, storage.Read{AtLeast1: true}); err != nil {
				t.Fatal(err)
			}
		}
		if got.Records == nil {
			t.Fatalf("round %d: got no records at offset 0, but the offsets %+v", round, got.Offsets)
		}
		got.Records.Release()
	}
}
