package segment

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage/vfs"
)

func TestReleaseSyncsMoreLogsAtOnceOnlyIfItMust(t *testing.T) {
	for name, tt := range map[string]struct {
		syncTime time.Duration
		commits  int
		want     int
	}{
		"at leisure":     {time.Millisecond, 1, 1},
		"on a slow disk": {time.Second, 1, syncConcurrency},
		"out of space":   {time.Second, 60, 32},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk := &hookFS{FS: vfs.Memory()}
				o := alwaysOptions(disk)
				o.WALBytes = 8 << 20
				s := openStore(t, o)
				defer stop(t, s)
				logs := openSynced(t, s, 100, alwaysConfig())
				s.releaseWAL()
				var mu sync.Mutex
				running, most := 0, 0
				count := func(n int) {
					mu.Lock()
					defer mu.Unlock()
					running += n
					most = max(most, running)
				}
				disk.set(func(op, name string) {
					if op == "sync" && strings.HasSuffix(name, logSuffix) {
						count(1)
						time.Sleep(tt.syncTime)
						count(-1)
					}
				})
				for i := 0; i < tt.commits && s.groups.wal.Fill() < hurryFrom; i++ {
					commitAll(t, logs, strings.Repeat("x", 1000))
				}
				s.releaseWAL()
				disk.set(func(_, _ string) {})
				if most != tt.want {
					t.Errorf("got %d syncs at once, want %d", most, tt.want)
				}
			})
		})
	}
}

func TestReleaseThatIsBehindSyncsAFewLogsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &hookFS{FS: vfs.Memory()}
		o := alwaysOptions(disk)
		o.WALBytes = 8 << 20 // four files
		s := openStore(t, o)
		defer stop(t, s)
		logs := openSynced(t, s, 30, alwaysConfig())
		s.releaseWAL()
		s.releasing.Lock() // no release begins
		for s.groups.wal.Fill() <= releaseFrom {
			commitAll(t, logs, strings.Repeat("x", 1000))
		}
		s.releasing.Unlock()
		disk.set(func(op, name string) {
			if op == "sync" && strings.HasSuffix(name, logSuffix) {
				time.Sleep(time.Millisecond)
			}
		})
		start := time.Now()
		s.releaseWAL()
		if got, want := time.Since(start), 30/behindSyncs*time.Millisecond; got != want {
			t.Errorf("the release has taken %v, want %v", got, want)
		}
	})
}
