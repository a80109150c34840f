package segment

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// footprint returns the number of goroutines, and the live bytes of the heap and the stacks.
func footprint() (goroutines int, bytes int64) {
	synctest.Wait()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return runtime.NumGoroutine(), int64(m.HeapAlloc + m.StackInuse)
}

// All periodic tasks run, and clients retry their waits.
func TestNothingPilesUpWhileDiskHangs(t *testing.T) {
	appends := map[string][]int{"small": {10}, "rolled": {600, 600}, "large": {2 * maxCopyBytes}}
	for mode, flush := range flushModes {
		for load, sizes := range appends {
			for _, walBytes := range []int64{0, DefaultOptions().WALBytes} {
				t.Run(fmt.Sprintf("%s, %s, WAL %t", mode, load, walBytes > 0), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { hangDisk(t, flush, sizes, walBytes) })
				})
			}
		}
	}
}

func hangDisk(t *testing.T, flush storage.Flush, sizes []int, walBytes int64) {
	disk := &hookFS{FS: vfs.Memory()}
	o := testOptions(disk, "/data")
	o.WALBytes = walBytes
	o.RetentionInterval = time.Second
	s := openStore(t, o)
	cfg := defaultConfig()
	cfg.Flush = flush
	cfg.SegmentBytes = int64(sizes[0]) + 400
	logs := openSynced(t, s, 2*maxPhases, cfg)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- s.Run(ctx) }()

	resumed := make(chan struct{})
	disk.set(func(op, _ string) {
		if op == "sync" {
			<-resumed
		}
	})
	for _, size := range sizes {
		appendToAll(t, logs, strings.Repeat("x", size))
	}
	retryFor := func(length time.Duration) {
		for i, start := 0, time.Now(); time.Since(start) < length; i++ {
			limited, cancel := context.WithTimeout(ctx, time.Second)
			if logs[i%len(logs)].Sync(limited) == nil {
				t.Fatal("a sync succeeded on the hung disk")
			}
			cancel()
		}
	}
	retryFor(2 * o.CheckpointInterval)
	goroutines, bytes := footprint()
	retryFor(5 * time.Minute)
	// The margins are for what earlier tests have left running. A waiter for each flush takes 2,400 and 10 MB.
	if g, b := footprint(); g > goroutines+5 || b > bytes+1<<20 {
		t.Errorf("five minutes have added %d goroutines and %d bytes, want none", g-goroutines, b-bytes)
	}

	close(resumed)
	time.Sleep(2 * o.FlushInterval)
	for _, l := range logs {
		if flush != storage.FlushOS && l.commit.durableEnd.Load() < l.end.Load() || l.commit.hasSealed.Load() {
			t.Errorf("%v is not flushed after the hang", l.tp)
		}
	}
	cancel()
	must(t, <-done)
}

// The cache's lock is held while it closes a file.
func TestFlushDoesNotWaitForHungClose(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	s.files.mu.Lock()
	rescue := time.AfterFunc(10*time.Second, s.files.mu.Unlock)
	s.commitDirty()
	if !rescue.Stop() {
		t.Fatal("the flush has waited for the file cache")
	}
	s.files.mu.Unlock()
	stop(t, s)
}
