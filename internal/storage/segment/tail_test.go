package segment

import (
	"testing"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// An unlimited read must reach the high watermark that it reports, even with concurrent
// appends. Otherwise a fetch assumes that it hit its size limit and stops waiting for
// more bytes.
func TestTailReadReachesReportedHighWatermark(t *testing.T) {
	store := openStore(t, testOptions(vfs.Memory(), "/data"))
	defer stop(t, store)
	l := openLog(t, store, defaultConfig())
	appendBatch(t, l, batch(1, 1000, "first"))
	const last = 20_000
	appended := make(chan struct{})
	go func() {
		defer close(appended)
		for range last {
			appendBatch(t, l, batch(1, 1000, "more"))
		}
	}()
	defer func() { <-appended }()
	for from := int64(0); from < last; {
		s, err := l.Read(t.Context(), storage.Read{Offset: from, MaxBytes: 1 << 30})
		if err != nil {
			t.Fatal(err)
		}
		if s.Records == nil {
			continue
		}
		s.Records.Release()
		if o := s.Offsets; s.Next != o.HighWatermark || o.LastStable != o.HighWatermark || o.End < o.HighWatermark {
			t.Fatalf("read ends at %d but reports offsets %+v", s.Next, o)
		}
		from = s.Next
	}
}
