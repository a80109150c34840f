package segment

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage/vfs"
)

// withFewDescriptors runs test on a store with a limit of 256 descriptors, of which connections leave 72.
func withFewDescriptors(t *testing.T, test func(*testing.T, *Store, limitedFS)) {
	synctest.Test(t, func(t *testing.T) {
		c := newLimitedFS(72)
		o := testOptions(c, "/data")
		o.MaxOpenSegments = maxOpenSegments(256)
		o.OpenSegmentsHardLimit = 256 / 2
		s := openStore(t, o)
		test(t, s, c)
		c.left.Add(1 << 20)
		stop(t, s)
	})
}

// burst writes to new logs until all descriptors belong to files that await their first sync.
func burst(t *testing.T, c limitedFS, logs []*Log, batches int) {
	t.Helper()
	for _, l := range logs {
		for range batches {
			if _, err := l.Append(batch(1, 0, strings.Repeat("x", 300)), noon); errors.Is(err, vfs.ErrDescriptors) {
				return
			}
		}
	}
	t.Fatalf("%d descriptors are left", c.left.Load())
}

func TestDescriptorsComeBackAfterBurst(t *testing.T) {
	for _, mode := range []string{"interval", "always"} { // under FlushOS no file stays open for its sync
		for _, batches := range []int{1, 2} { // the second one rolls
			t.Run(fmt.Sprintf("%s, %d batches", mode, batches), func(t *testing.T) {
				withFewDescriptors(t, func(t *testing.T, s *Store, c limitedFS) {
					cfg := defaultConfig()
					cfg.SegmentBytes = 500
					logs := openTopicOf(t, s, nil, "orders", 250, cfg)
					burst(t, c, logs, batches) // without commits, which would race with it
					cfg.Flush = flushModes[mode]
					for _, l := range logs {
						l.Configure(cfg)
					}
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					go newPeriodicCommitter(s).run(ctx)
					time.Sleep(3 * time.Second)
					for _, l := range logs {
						a, err := l.Append(batch(1, 0, "again"), noon)
						if err != nil {
							t.Fatalf("%v: %v", l.tp, err)
						}
						must(t, l.Wait(ctx, a.NextOffset))
						if c.left.Load() < 10 {
							t.Fatalf("%v: %d descriptors are left for new connections, want 10", l.tp, c.left.Load())
						}
					}
				})
			})
		}
	}
}

// The kernel may not report a failed writeback to a descriptor that is opened later.
func TestUnsyncedFileStaysOpenWithoutDescriptors(t *testing.T) {
	withFewDescriptors(t, func(t *testing.T, s *Store, c limitedFS) {
		cfg := defaultConfig()
		cfg.SegmentBytes = 500
		l := openLog(t, s, cfg)
		appendBatch(t, l, batch(1, 0, strings.Repeat("x", 300)))
		appendBatch(t, l, batch(1, 0, strings.Repeat("x", 300)))
		c.left.Store(0)
		if err := l.sync(true); !errors.Is(err, vfs.ErrDescriptors) {
			t.Fatalf("got %v, want no descriptor for the index of the sealed segment", err)
		}
		if list := l.segments(); list[0].isOpen() || !list[1].isOpen() {
			t.Errorf("open: synced segment %t, unsynced segment %t, want only the second", list[0].isOpen(), list[1].isOpen())
		}
	})
}

func TestInternalLogSyncsNoOtherForDescriptor(t *testing.T) {
	withFewDescriptors(t, func(t *testing.T, s *Store, c limitedFS) {
		burst(t, c, openTopicOf(t, s, nil, "orders", 250, defaultConfig()), 1)
		c.left.Add(2)
		groups, err := s.Open(groupLog, otherID, defaultConfig())
		must(t, err)
		if calls := syncCalls(c.Crash, func() { appendBatch(t, groups, batch(1, 0, "offset")) }); len(calls) > 0 {
			t.Errorf("got %q, want no sync", calls)
		}
	})
}
