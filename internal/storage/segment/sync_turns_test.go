package segment

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// slowSyncFS counts the fsyncs of segments, which take a millisecond each.
type slowSyncFS struct {
	vfs.FS
	syncs *atomic.Int64
}

func (s slowSyncFS) OpenWrite(name string) (vfs.File, error) {
	f, err := s.FS.OpenWrite(name)
	if err == nil && strings.HasSuffix(name, logSuffix) {
		return slowSyncFile{f, s.syncs}, nil
	}
	return f, err
}

type slowSyncFile struct {
	vfs.File
	syncs *atomic.Int64
}

func (f slowSyncFile) Sync() error {
	time.Sleep(time.Millisecond)
	f.syncs.Add(1)
	return f.File.Sync()
}

func TestOneTenantsFsyncsDoNotDelayOthers(t *testing.T) {
	const partitions = 1000
	for name, tt := range map[string]struct {
		topic      string
		busyUsers  []string
		maxAwaited int64 // the 16 in progress, and the 16 beside its own
	}{
		"another tenant":                   {"quiet", []string{"busy"}, 32},
		"an internal log and many tenants": {"__kaasd_metadata", strings.Split("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMN", ""), 32},
	} {
		synctest.Test(t, func(t *testing.T) {
			var syncs atomic.Int64
			o := withoutWAL(testOptions(slowSyncFS{vfs.Memory(), &syncs}, "/data"))
			o.FlushThreads = 16
			s := openStore(t, o)
			defer stop(t, s)
			ledger := limitedLedger()
			c := defaultConfig()
			c.Flush = storage.FlushAlways
			for _, user := range tt.busyUsers {
				for _, l := range openTopicOf(t, s, ledger, user, int32(partitions/len(tt.busyUsers)), c) {
					appendBatch(t, l, batch(1, 0, "x"))
				}
			}
			synctest.Wait()
			l := openTopicOf(t, s, ledger, tt.topic, 1, c)[0]
			must(t, l.Wait(t.Context(), appendBatch(t, l, batch(1, 0, "x")).NextOffset))
			synctest.Wait()
			t.Logf("%s: acknowledged after %d fsyncs", name, syncs.Load())
			if got := syncs.Load(); got > tt.maxAwaited {
				t.Errorf("%s: acknowledged after %d fsyncs, want %d at most", name, got, tt.maxAwaited)
			}
			time.Sleep(time.Second)
			if got := syncs.Load(); got != partitions+1 {
				t.Errorf("%s: got %d fsyncs in the end, want one for each log", name, got)
			}
		})
	}
}
