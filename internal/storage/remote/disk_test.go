package remote

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/storage/vfs"
)

func TestCacheFitsTheVolume(t *testing.T) {
	for free, want := range map[int64]int64{100 << 30: 10 << 30, 1 << 30: 768 << 20, 1 << 20: 0} {
		c := newCluster(t)
		o := c.options
		o.KV, o.Bucket, o.FS = c.kv, c.bucket, vfs.BoundedMemory(free)
		core, logged := observer.New(zap.InfoLevel)
		s, err := New(o, zap.New(core), nil)
		if equal(c, "rejected", errors.Is(err, vfs.ErrFull), want == 0); err == nil {
			equal(c, "cache bytes", s.o.CacheBytes, want)
			equal(c, "logged", logged.FilterMessageSnippet("smaller cache").Len() == 1, want < o.CacheBytes)
		}
	}
}

func TestOnlyPersistentDiskFailuresAreFatal(t *testing.T) {
	for cause, fatal := range map[error]bool{syscall.EIO: true, vfs.ErrFull: true, vfs.ErrDescriptors: false} {
		simulate(t, func(c *cluster) {
			disk := vfs.NewCrash("/data")
			c.options.FS = disk
			n := c.start()
			go n.MonitorDisk(c.Context())
			for _, outage := range []time.Duration{3 * time.Second, 3 * time.Second, 6 * time.Second} {
				c.must(n.Healthy())
				disk.Fail(func(string) error { return cause })
				time.Sleep(outage)
				disk.Fail(nil)
				time.Sleep(2 * time.Second)
			}
			equal(c, cause.Error()+" is fatal", errors.Is(n.Healthy(), cause), fatal)
		})
	}
}

func TestCacheYieldsToOtherFiles(t *testing.T) {
	for _, archived := range []bool{false, true} {
		simulate(t, func(c *cluster) {
			disk, value := vfs.BoundedMemory(minStartupFreeBytes), strings.Repeat("a", 2<<20)
			n := c.start()
			c.commit(n.own(0), value)
			if archived {
				c.must(n.Release(c.Context(), partition(0)))
			}
			n.kill()
			c.options.FS = disk
			n = c.start()
			l := n.own(0)
			c.values(l) // fills the cache
			c.must(vfs.WriteFile(disk, "/data/.other", make([]byte, minStartupFreeBytes-minFreeBytes-1<<20)))
			go n.MonitorDisk(c.Context())
			time.Sleep(10 * time.Second)
			c.must(n.Healthy())
			equal(c, "the value is readable", c.values(l) == value, true)
		})
	}
}
