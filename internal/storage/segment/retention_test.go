package segment

import (
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

func TestDeleteRecords(t *testing.T) {
	eachFS(t, func(t *testing.T, o Options) {
		s := openStore(t, o)
		c := defaultConfig()
		c.SegmentBytes = 300
		l := openLog(t, s, c)
		for i := range 40 {
			appendBatch(t, l, batch(1, noon.UnixMilli(), fmt.Sprint(i)))
		}
		segments, size := len(l.segments()), l.Size()
		tests := []struct{ ask, want int64 }{{10, 10}, {5, 10}, {10, 10}, {25, 25}}
		for _, tt := range tests {
			if start, err := l.DeleteRecords(t.Context(), tt.ask); err != nil || start != tt.want {
				t.Errorf("DeleteRecords(%d) = %d, %v", tt.ask, start, err)
			}
		}
		for _, bad := range []int64{41, -2} {
			if _, err := l.DeleteRecords(t.Context(), bad); kafka.CodeOf(err) != kafka.OffsetOutOfRange {
				t.Errorf("DeleteRecords(%d): got %v, want OffsetOutOfRange", bad, err)
			}
		}
		if _, err := l.Read(t.Context(), storage.Read{Offset: 24, MaxBytes: 100}); kafka.CodeOf(err) != kafka.OffsetOutOfRange {
			t.Errorf("read below the start: %v", err)
		}
		if len(l.segments()) >= segments || l.Size() >= size {
			t.Errorf("%d segments of %d, %d bytes of %d are left", len(l.segments()), segments, l.Size(), size)
		}
		kill(s)
		s = openStore(t, o)
		l = openLog(t, s, c)
		if got := l.Offsets(); got.Start != 25 || got.End != 40 {
			t.Errorf("after the restart: %+v", got)
		}
		if start, err := l.DeleteRecords(t.Context(), -1); err != nil || start != 40 {
			t.Errorf("DeleteRecords(-1) = %d, %v; want 40", start, err)
		}
		stop(t, s)
		s = openStore(t, o)
		l = openLog(t, s, c)
		if got := l.Offsets(); got.Start != 40 || got.End != 40 {
			t.Errorf("offsets after deleting all records: %+v", got)
		}
		if a := appendBatch(t, l, batch(1, 0, "x")); a.BaseOffset != 40 || a.LogStart != 40 {
			t.Errorf("append: %+v", a)
		}
		stop(t, s)
	})
}

func TestDeleteRecordsAfterCheckpointSurvivesKill(t *testing.T) {
	o := killed(t)
	s := openStore(t, o)
	l := openLog(t, s, smallSegments())
	if err := l.sync(true); err != nil {
		t.Fatal(err)
	}
	if err := s.checkpoint(); err != nil {
		t.Fatal(err)
	}
	start := l.segments()[0].next.Load() - 1 // within the first segment
	if _, err := l.DeleteRecords(t.Context(), start); err != nil {
		t.Fatal(err)
	}
	kill(s)
	s = openStore(t, o)
	l = openLog(t, s, smallSegments())
	if got := l.Offsets().Start; got != start {
		t.Errorf("log start offset = %d, want %d", got, start)
	}
	stop(t, s)
}

func TestRetention(t *testing.T) {
	tests := map[string]struct {
		change func(*storage.Config)
		after  time.Duration
		start  int64 // minimum log start offset
		end    int64 // maximum log start offset
	}{
		"nothing":                         {func(c *storage.Config) {}, 1000 * time.Hour, 0, 0},
		"not yet":                         {func(c *storage.Config) { c.RetentionAge = time.Hour }, time.Minute, 0, 0},
		"some":                            {func(c *storage.Config) { c.RetentionAge = time.Hour }, time.Hour + 20*time.Second, 10, 20},
		"all":                             {func(c *storage.Config) { c.RetentionAge = time.Hour }, 2 * time.Hour, 40, 40},
		"size":                            {func(c *storage.Config) { c.RetentionBytes = 1000 }, 0, 20, 30},
		"zero bytes":                      {func(c *storage.Config) { c.RetentionBytes = 0 }, 0, 40, 40},
		"age before size":                 {func(c *storage.Config) { c.RetentionAge, c.RetentionBytes = time.Hour, 1<<20 }, 2 * time.Hour, 40, 40},
		"large enough":                    {func(c *storage.Config) { c.RetentionBytes = 1 << 20 }, 0, 0, 0},
		"newest record keeps its segment": {func(c *storage.Config) { c.RetentionAge = time.Millisecond }, 0, 30, 39},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			eachFS(t, func(t *testing.T, o Options) {
				s := openStore(t, o)
				c := defaultConfig()
				c.SegmentBytes = 300
				tt.change(&c)
				l := openLog(t, s, c)
				for i := range 40 {
					appendBatch(t, l, batch(1, noon.Add(time.Duration(i)*time.Second).UnixMilli(), fmt.Sprint(i)))
				}
				stop(t, s)
				s = openStore(t, o) // retention must also cover unloaded logs
				l = openLog(t, s, c)
				now := noon.Add(tt.after)
				if tt.after == 0 {
					now = noon.Add(39 * time.Second)
				}
				l.retain(t.Context(), now)
				if start := l.Offsets().Start; start < tt.start || start > tt.end {
					t.Errorf("start %d, want %d to %d", start, tt.start, tt.end)
				}
				kill(s)
				s = openStore(t, o)
				l = openLog(t, s, c)
				entries := l.Offsets()
				if entries.Start < tt.start || entries.Start > tt.end || entries.End != 40 {
					t.Errorf("after the restart: %+v", entries)
				}
				if got := values(t, l, entries.Start); len(got) != int(40-entries.Start) {
					t.Errorf("%d records from %d on", len(got), entries.Start)
				}
				stop(t, s)
			})
		})
	}
}

func TestSegmentAge(t *testing.T) {
	eachFS(t, func(t *testing.T, o Options) {
		s := openStore(t, o)
		c := defaultConfig()
		c.SegmentAge = time.Minute
		l := openLog(t, s, c)
		for _, at := range []int{0, 30, 60, 61, 90, 125} { // age counts from the segment's first record
			appendBatch(t, l, batch(1, noon.Add(time.Duration(at)*time.Second).UnixMilli(), "x"))
		}
		var bases []int64
		for _, seg := range l.segments() {
			bases = append(bases, seg.base)
		}
		if fmt.Sprint(bases) != "[0 3 5]" {
			t.Errorf("segments begin at %v", bases)
		}
		stop(t, s)
	})
}

func TestReadersOutliveRetention(t *testing.T) {
	eachFS(t, func(t *testing.T, o Options) {
		s := openStore(t, o)
		c := defaultConfig()
		c.SegmentBytes = 300
		l := openLog(t, s, c)
		for i := range 40 {
			appendBatch(t, l, batch(1, noon.UnixMilli(), fmt.Sprint(i)))
		}
		held, err := l.Read(t.Context(), storage.Read{Offset: 0, MaxBytes: 1 << 20})
		if err != nil {
			t.Fatal(err)
		}
		seg := l.segments()[0]
		if _, err := l.DeleteRecords(t.Context(), -1); err != nil {
			t.Fatal(err)
		}
		if _, err := held.Records.WriteTo(io.Discard); err != nil {
			t.Error(err)
		}
		held.Records.Release()
		if seg.file != nil {
			t.Error("the last reader left the file open")
		}
		stop(t, s)
	})
}

func wantStart(t *testing.T, l *Log, want int64) {
	t.Helper()
	if got := l.Offsets().Start; got != want {
		t.Errorf("log start offset = %d, want %d", got, want)
	}
}

func TestSegmentWithoutTimestampsAgesFromLastWrite(t *testing.T) {
	eachFS(t, func(t *testing.T, o Options) {
		c := defaultConfig()
		c.RetentionAge = time.Hour
		s := openStore(t, o)
		appendBatch(t, openLog(t, s, c), batch(1, -1, "x"))
		stop(t, s)
		s = openStore(t, o)
		defer stop(t, s)
		l := openLog(t, s, c)
		s.retain(t.Context(), time.Now())
		wantStart(t, l, 0)
		s.retain(t.Context(), time.Now().Add(2*time.Hour))
		wantStart(t, l, 1)
	})
}

func TestRetentionCoversUnusedLogs(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T, Options){
		"recovered at startup": func(*testing.T, Options) {},
		"checkpoint without a timestamp": func(t *testing.T, o Options) {
			for range 2 {
				s := openStore(t, o)
				values(t, openLog(t, s, smallSegments()), 9)
				stop(t, s)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := killed(t)
			prepare(t, o)
			s := openStore(t, o)
			defer stop(t, s)
			c := smallSegments()
			c.RetentionAge = time.Minute
			l := openLog(t, s, c)
			s.retain(t.Context(), noon.Add(time.Hour))
			wantStart(t, l, 10)
		})
	}
}

func TestRetentionRunsAfterRoll(t *testing.T) {
	for name, tt := range map[string]struct {
		bytes int64
		age   time.Duration
		start int64
	}{
		"size":                                 {10, -1, 6},
		"age":                                  {-1, time.Second, 6},
		"backfill waits for the periodic pass": {-1, time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := openStore(t, testOptions(vfs.Memory(), "/data"))
				go s.Run(t.Context())
				c := smallSegments()
				c.RetentionBytes, c.RetentionAge = tt.bytes, tt.age
				l := openLog(t, s, c)
				for range 7 {
					time.Sleep(2 * time.Second)
					appendBatch(t, l, batch(1, 1000, "value 0"))
				}
				synctest.Wait()
				wantStart(t, l, tt.start)
			})
		})
	}
}

func TestRetentionKeepsConcurrentAppend(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	defer stop(t, s)
	l := openLog(t, s, defaultConfig())
	appendBatch(t, l, batch(1, 0, "expired"))
	l.deleteOldSegments(noon, l.cfg.Load(), func(*segment) bool {
		appendBatch(t, l, batch(1, noon.UnixMilli(), "fresh"))
		return true
	})
	wantStart(t, l, 0)
}
