package segment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// limitedFS is a file system with a limited number of descriptors.
type limitedFS struct {
	*vfs.Crash
	left *atomic.Int64
}

func newLimitedFS(descriptors int64) limitedFS {
	c := limitedFS{vfs.NewCrash("/data"), new(atomic.Int64)}
	c.left.Store(descriptors)
	return c
}

func (c limitedFS) acquire() error {
	if c.left.Add(-1) < 0 {
		c.left.Add(1)
		return fmt.Errorf("%w: open: too many open files", vfs.ErrDescriptors)
	}
	return nil
}

func (c limitedFS) release() { c.left.Add(1) }

func (c limitedFS) file(open func(string) (vfs.File, error), name string) (vfs.File, error) {
	if err := c.acquire(); err != nil {
		return nil, err
	}
	f, err := open(name)
	if err != nil {
		c.release()
		return nil, err
	}
	return limitedFile{f, c}, nil
}

func (c limitedFS) Open(name string) (vfs.File, error)      { return c.file(c.Crash.Open, name) }
func (c limitedFS) OpenWrite(name string) (vfs.File, error) { return c.file(c.Crash.OpenWrite, name) }

func (c limitedFS) ReadDir(name string) ([]string, error) {
	if err := c.acquire(); err != nil {
		return nil, err
	}
	defer c.release()
	return c.Crash.ReadDir(name)
}

func (c limitedFS) SyncDir(name string) error {
	if err := c.acquire(); err != nil {
		return err
	}
	defer c.release()
	return c.Crash.SyncDir(name)
}

type limitedFile struct {
	vfs.File
	c limitedFS
}

func (f limitedFile) Close() error {
	f.c.release()
	return f.File.Close()
}

// Running out of descriptors must not take any log offline.
func TestNoDescriptors(t *testing.T) {
	for _, flush := range []storage.Flush{storage.FlushInterval, storage.FlushOS, storage.FlushAlways} {
		for spare := range int64(6) { // makes each open fail in turn
			t.Run(fmt.Sprintf("%v, %d left", flush, spare), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { exhaustDescriptors(t, flush, spare) })
			})
		}
	}
}

func exhaustDescriptors(t *testing.T, flush storage.Flush, spare int64) {
	c := newLimitedFS(1 << 20)
	s := openStore(t, testOptions(c, "/data"))
	cfg := (&workload{flush: flush}).config()
	var logs []storage.Log
	for i := range int32(2) {
		l, err := s.Open(kafka.TopicPartition{Topic: "orders", Partition: i}, ordersID, cfg)
		if err != nil {
			t.Fatal(err)
		}
		logs = append(logs, l)
	}
	write := func(l storage.Log) error {
		a, err := l.Append(batch(1, noon.UnixMilli(), strings.Repeat("x", 150)), noon)
		if err != nil {
			return err
		}
		return l.Wait(t.Context(), a.NextOffset)
	}
	before := c.left.Swap(spare)
	for range 7 { // enough to roll
		for _, l := range logs {
			if err := write(l); err != nil && (kafka.CodeOf(err) != kafka.KafkaStorageError || !errors.Is(err, vfs.ErrDescriptors)) {
				t.Fatalf("append: %v", err)
			}
		}
		s.commitDirty()
		s.retain(t.Context(), noon)
		s.tryCheckpoint()
	}
	if err := s.Healthy(); err != nil {
		t.Errorf("store is unhealthy: %v", err)
	}
	c.left.Add(before - spare)
	var want []int64
	for _, l := range logs {
		if err := write(l); err != nil {
			t.Errorf("append with descriptors: %v", err)
		}
		want = append(want, l.Offsets().End)
	}
	stop(t, s)
	if s = openStore(t, testOptions(c, "/data")); !s.clean {
		t.Error("shutdown was not clean")
	}
	var got []int64
	for _, p := range s.Partitions() {
		l, err := s.Open(p.TopicPartition, p.ID, cfg)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, l.Offsets().End)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the logs end at %v, want %v", got, want)
	}
	stop(t, s)
}

func TestIdleFileIsClosedToFreeDescriptor(t *testing.T) {
	c := newLimitedFS(1 << 20)
	s := openStore(t, testOptions(c, "/data"))
	for i := range 8 {
		l, err := s.Open(kafka.TopicPartition{Topic: "orders", Partition: int32(i)}, ordersID, defaultConfig())
		if err != nil {
			t.Fatal(err)
		}
		if i == 4 {
			c.left.Store(0)
			if _, err := l.Append(numbered(i), noon); !errors.Is(err, vfs.ErrDescriptors) {
				t.Fatalf("got %v, although all open files are unsynced", err)
			}
			c.left.Store(1)
			s.commitDirty() // it now syncs them, which also opens files
			c.left.Store(0)
		}
		if _, err := l.Append(numbered(i), noon); err != nil {
			t.Fatalf("log %d: %v", i, err)
		}
		s.commitDirty()
	}
	if err := s.Healthy(); err != nil {
		t.Error(err)
	}
	stop(t, s)
}

func TestAppendToMoreLogsThanDescriptors(t *testing.T) {
	for _, flush := range []storage.Flush{storage.FlushInterval, storage.FlushOS} {
		c := newLimitedFS(1 << 20)
		o := testOptions(c, "/data")
		o.MaxOpenSegments, o.OpenSegmentsHardLimit = 4, 8
		s := openStore(t, o)
		cfg := defaultConfig()
		cfg.Flush = flush
		before := c.left.Swap(10)
		for i := range 200 {
			l, err := s.Open(kafka.TopicPartition{Topic: "orders", Partition: int32(i % 100)}, ordersID, cfg)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := l.Append(batch(1, noon.UnixMilli(), "x"), noon); err != nil {
				t.Fatalf("%v: log %d: %v", flush, i, err)
			}
		}
		s.commitDirty()
		if got := s.files.n.Load(); got > 4 {
			t.Errorf("%v: %d files stay open", flush, got)
		}
		c.left.Add(before - 10)
		stop(t, s)
	}
}

func TestDescriptorWarningIsRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLimitedFS(1 << 20)
		core, logs := observer.New(zap.WarnLevel)
		s, err := Open(testOptions(c, "/data"), zap.New(core), nil)
		if err != nil {
			t.Fatal(err)
		}
		before := c.left.Swap(0)
		for range 21 {
			for i := range 3 {
				l, err := s.Open(kafka.TopicPartition{Topic: "orders", Partition: int32(i)}, ordersID, defaultConfig())
				if err != nil {
					t.Fatal(err)
				}
				if _, err := l.Append(numbered(i), time.Now()); !errors.Is(err, vfs.ErrDescriptors) {
					t.Fatalf("append: %v", err)
				}
			}
			<-time.After(time.Second)
		}
		if got := logs.FilterMessageSnippet("descriptors").Len(); got != 3 || logs.Len() != got {
			t.Errorf("got %d warnings among %d lines in 21 s, want 3", got, logs.Len())
		}
		c.left.Store(before)
		stop(t, s)
	})
}

// A regular log retries for a limited time, a strict log indefinitely.
func TestCommitWaitsForDescriptors(t *testing.T) {
	for name, tt := range map[string]struct {
		strict bool
		after  time.Duration
		ok     bool
	}{
		"soon":               {false, time.Second, true},
		"too late":           {false, time.Hour, false},
		"strict, much later": {true, time.Hour, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newLimitedFS(1 << 20)
				s := openStore(t, testOptions(c, "/data"))
				cfg := defaultConfig()
				cfg.Flush, cfg.Strict = storage.FlushAlways, tt.strict
				l := openLog(t, s, cfg)
				before := c.left.Swap(1) // enough for the segment only
				a, err := l.Append(numbered(0), noon)
				for errors.Is(err, vfs.ErrDescriptors) {
					c.left.Add(1)
					a, err = l.Append(numbered(0), noon)
				}
				if err != nil {
					t.Fatal(err)
				}
				c.left.Add(-1) // or the segment's own would do
				time.AfterFunc(tt.after, func() { c.left.Store(before) })
				err = l.Wait(t.Context(), a.NextOffset)
				if (err == nil) != tt.ok {
					t.Errorf("got %v", err)
				}
				<-time.After(2 * tt.after)
				if err := l.Wait(context.Background(), a.NextOffset); err != nil {
					t.Errorf("with descriptors: %v", err)
				}
				stop(t, s)
			})
		})
	}
}

func TestMaxOpenSegments(t *testing.T) {
	for descriptors, want := range map[uint64]int{0: 4096, 64: 16, 1024: 192, 4300: 804, 1 << 20: 4096} {
		if got := maxOpenSegments(descriptors); got != want {
			t.Errorf("%d descriptors: %d segments, want %d", descriptors, got, want)
		}
	}
}
