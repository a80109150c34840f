package segment

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// waits are the calls that await a commit, each with a flush mode in which it does.
var waits = map[string]struct {
	flush storage.Flush
	call  func(context.Context, *Log, int64) error
}{
	"Wait":          {storage.FlushAlways, func(ctx context.Context, l *Log, end int64) error { return l.Wait(ctx, end) }},
	"Sync":          {storage.FlushAlways, func(ctx context.Context, l *Log, _ int64) error { return l.Sync(ctx) }},
	"Sync interval": {storage.FlushInterval, func(ctx context.Context, l *Log, _ int64) error { return l.Sync(ctx) }},
	"Sync os":       {storage.FlushOS, func(ctx context.Context, l *Log, _ int64) error { return l.Sync(ctx) }},
}

// onFastDisk runs test with a log whose commits have taken no time so far.
func onFastDisk(t *testing.T, flush storage.Flush, test func(*testing.T, *hookFS, *Log)) {
	synctest.Test(t, func(t *testing.T) {
		disk := &hookFS{FS: vfs.Memory()}
		s := openStore(t, testOptions(disk, "/data"))
		cfg := defaultConfig()
		cfg.Flush = flush
		test(t, disk, openSynced(t, s, 1, cfg)[0])
		disk.hook.Store(nil)
		time.Sleep(time.Hour)
		stop(t, s)
	})
}

func wantTimeout(t *testing.T, wait func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	start := time.Now()
	if err := wait(ctx); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Second {
		t.Errorf("got %v after %v, want a timeout after 1s", err, time.Since(start))
	}
}

func TestDeadlineEndsWaitForDiskThatWasFast(t *testing.T) {
	for name, wait := range waits {
		t.Run(name, func(t *testing.T) {
			onFastDisk(t, wait.flush, func(t *testing.T, disk *hookFS, l *Log) {
				disk.set(slowSyncs(time.Minute))
				end := appendBatch(t, l, batch(1, 0, "second")).NextOffset
				wantTimeout(t, func(ctx context.Context) error { return wait.call(ctx, l, end) })
				must(t, wait.call(t.Context(), l, end))
			})
		})
	}
}

// The batch is durable, but the write of the next one holds the lock that its publication needs.
// A wait for a mutex would stop the virtual clock, so this test uses the real one.
func TestDeadlineEndsWaitBehindHungWrite(t *testing.T) {
	disk := &hookFS{FS: vfs.Memory()}
	s := openStore(t, testOptions(disk, "/data"))
	l := openSynced(t, s, 1, alwaysConfig())[0]
	writing, resume, written := make(chan struct{}), make(chan struct{}), make(chan error)
	disk.set(func(op, name string) {
		if op == "sync" {
			<-writing
		}
		if op == "write" && strings.HasSuffix(name, logSuffix) && l.end.Load() == 2 {
			close(writing)
			<-resume
		}
	})
	end := appendBatch(t, l, batch(1, 0, "second")).NextOffset
	go func() {
		_, err := l.Append(batch(1, 0, "third"), noon)
		written <- err
	}()
	for l.commit.durableEnd.Load() < end {
		time.Sleep(time.Millisecond)
	}
	rescue := time.AfterFunc(10*time.Second, func() { close(resume) })
	var first *outcome
	for name, wait := range waits {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		if err := wait.call(ctx, l, end); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: got %v, want a timeout", name, err)
		}
		cancel()
		r := l.publishSoon()
		if first != nil && r != first {
			t.Errorf("%s: a second goroutine waits for the lock", name)
		}
		first = r
	}
	if rescue.Stop() {
		close(resume)
	}
	must(t, l.Wait(t.Context(), end))
	must(t, <-written)
	stop(t, s)
}

// A Produce request has no deadline, and saves two changes of goroutine.
func TestWaiterWithoutDeadlineWritesItsGroup(t *testing.T) {
	onFastDisk(t, storage.FlushAlways, func(t *testing.T, disk *hookFS, l *Log) {
		ctx, cancel := context.WithCancel(t.Context())
		disk.set(func(op, name string) {
			cancel()
			slowSyncs(time.Second)(op, name)
		})
		end := appendBatch(t, l, batch(1, 0, "second")).NextOffset
		_ = l.Wait(ctx, end) // it may notice the cancellation first
		if got := l.Offsets().HighWatermark; got != end {
			t.Errorf("got high watermark %d, want %d from a waiter that has done the I/O", got, end)
		}
	})
}
