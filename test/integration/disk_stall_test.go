package integration

import (
	"strings"
	"sync"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// stalledFS blocks the writeback and the syncs of topics named "stalled*" until resumed is closed.
type stalledFS struct {
	vfs.FS
	resumed chan struct{}
}

func (s stalledFS) OpenWrite(name string) (vfs.File, error) {
	f, err := s.FS.OpenWrite(name)
	if err == nil && strings.Contains(name, "/stalled") && strings.HasSuffix(name, ".log") {
		return stalledFile{f, s.resumed}, nil
	}
	return f, err
}

type stalledFile struct {
	vfs.File
	resumed chan struct{}
}

func (f stalledFile) WriteBack(_, _ int64) error { return f.Sync() }

func (f stalledFile) Sync() error {
	<-f.resumed
	return f.File.Sync()
}

func TestProducerThatExitsWhileItWaitsForTheDiskLosesNothing(t *testing.T) {
	t.Parallel()
	disk := stalledFS{vfs.Memory(), make(chan struct{})}
	resume := sync.OnceFunc(func() { close(disk.resumed) })
	defer resume()
	b := brokertest.Start(t, func(c *broker.Config) {
		c.DataDir, c.Storage.FS = "/data", disk
		c.Storage.Flush = storage.FlushInterval // the first batches are acknowledged during the stall
		c.MemoryLimit = 60 << 20                // a twelfth is over five batches
	})
	busy, quiet := dial(t, b.Plain), dial(t, b.Plain)
	busy.clientID = "busy"
	quiet.newTopic("stalled-busy") // the writer waits, not the owner
	quiet.newTopic("stalled-quiet")
	for range 6 {
		busy.mustProduce("stalled-busy", batch(1_000_000))
	}
	for range 10 {
		busy.send(9, produceRequest("stalled-busy", 0, batch(100)))
	}
	busy.Close()
	eventually(t, "the wait is reported", func() bool {
		return scrape(t, b).sum("kaasd_tenant_wait_seconds_total", "resource", "disk") > 0.3
	})
	quiet.mustProduce("stalled-quiet", batch(100))
	age := func() float64 { return scrape(t, b).sum("kaasd_storage_oldest_unsynced_seconds") }
	if end, age := endOffset(quiet, "stalled-busy"), age(); end != 6 || age < 0.3 {
		t.Errorf("got %d records and an age of %v s during the stall, want 6 and over 0.3", end, age)
	}
	resume()
	eventually(t, "all records are stored", func() bool { return endOffset(quiet, "stalled-busy") == 16 })
	eventually(t, "all records are synced", func() bool { return age() == 0 })
}
