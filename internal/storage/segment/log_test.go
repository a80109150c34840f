package segment

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// eachFS runs test on the in-memory and the real file system.
func eachFS(t *testing.T, test func(t *testing.T, o Options)) {
	t.Run("memory", func(t *testing.T) { test(t, testOptions(vfs.Memory(), "/data")) })
	t.Run("files", func(t *testing.T) { test(t, testOptions(vfs.OS(), t.TempDir()+"/data")) })
}

func TestRolledSegmentsSurviveRestarts(t *testing.T) {
	eachFS(t, func(t *testing.T, o Options) {
		s := openStore(t, o)
		c := defaultConfig()
		c.SegmentBytes = 300
		l := openLog(t, s, c)
		var want []string
		for i := range 50 {
			want = append(want, fmt.Sprint(i))
			appendBatch(t, l, batch(1, noon.UnixMilli()+int64(i), fmt.Sprint(i)))
		}
		if n := len(l.segments()); n < 10 {
			t.Errorf("only %d segments", n)
		}
		if diff := cmp.Diff(want, values(t, l, 0)); diff != "" {
			t.Error(diff)
		}
		size := l.Size()
		stop(t, s)

		s = openStore(t, o)
		l = openLog(t, s, c)
		if diff := cmp.Diff(storage.Offsets{LastStable: 50, HighWatermark: 50, End: 50, Epoch: 1}, l.Offsets()); diff != "" {
			t.Error(diff)
		}
		if l.serving.Load() {
			t.Error("the log was loaded before its first use")
		}
		if l.Size() != size {
			t.Errorf("size: got %d, want %d", l.Size(), size)
		}
		appendBatch(t, l, batch(1, noon.UnixMilli(), "more"))
		if diff := cmp.Diff(append(want, "more"), values(t, l, 0)); diff != "" {
			t.Error(diff)
		}
		kill(s)

		s = openStore(t, o)
		l = openLog(t, s, c)
		if diff := cmp.Diff(append(want, "more"), values(t, l, 0)); diff != "" {
			t.Error(diff)
		}
		stop(t, s)
	})
}

func TestDeleteRemovesFiles(t *testing.T) {
	eachFS(t, func(t *testing.T, o Options) {
		s := openStore(t, o)
		appendBatch(t, openLog(t, s, defaultConfig()), batch(3, 0, "x"))
		must(t, s.Delete(orders, ordersID))
		s.work.Wait()
		stop(t, s)
		names, err := o.FS.ReadDir(o.Dir)
		must(t, err)
		if diff := cmp.Diff([]string{"LOCK", "checkpoint", "clean", "meta.properties", "wal"}, names); diff != "" {
			t.Error(diff)
		}
	})
}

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
