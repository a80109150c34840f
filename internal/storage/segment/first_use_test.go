package segment

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// beforeRename calls a function before each rename.
type beforeRename struct {
	vfs.FS
	call func(from string) error
}

func (b beforeRename) Rename(from, to string) error {
	if err := b.call(from); err != nil {
		return err
	}
	return b.FS.Rename(from, to)
}

// If a start on a full disk cannot sync the recovered segments, both the periodic commit and the first request
// under FlushAlways do. Together they would use the same temporary files and take the log offline.
func TestFirstUseWaitsForThePeriodicCommit(t *testing.T) {
	uses := map[string]func(*Log) error{
		"Append":     func(l *Log) error { _, err := l.Append(batch(1, 0, "x"), noon); return err },
		"Epochs":     func(l *Log) error { _, err := l.Epochs(); return err },
		"TxnGuard":   func(l *Log) error { _, err := l.TxnGuard(numbered(0)); return err },
		"PrepareTxn": func(l *Log) error { _, err := l.PrepareTxn(producerID); return err },
	}
	for name, use := range uses {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const records = 12
			memory := vfs.Memory()
			s := openStore(t, testOptions(memory, "/data"))
			d := &workload{flush: storage.FlushOS}
			l := openLog(t, s, d.config())
			for i := range records {
				appendBatch(t, l, numbered(i))
			}
			kill(s)

			var opened, started atomic.Bool
			var firstUse sync.WaitGroup
			s = openStore(t, testOptions(beforeRename{memory, func(from string) error {
				if strings.Contains(from, timeSuffix) && !opened.Load() {
					return vfs.ErrFull
				}
				if !strings.Contains(from, timeSuffix) || started.Swap(true) {
					return nil
				}
				done := make(chan struct{})
				firstUse.Go(func() {
					defer close(done)
					if err := use(l); err != nil {
						t.Errorf("first use: %v", err)
					}
				})
				select {
				case <-done:
					t.Error("the first use did not wait for the running sync")
				case <-time.After(100 * time.Millisecond):
				}
				return nil
			}}, "/data"))
			opened.Store(true)
			d.flush = storage.FlushAlways
			l = openLog(t, s, d.config())
			s.commitDirty()
			firstUse.Wait()

			if !started.Load() {
				t.Fatal("the periodic commit wrote no index")
			}
			must(t, s.Healthy())
			if got := len(values(t, l, 0)); got < records {
				t.Errorf("got %d records, want at least %d", got, records)
			}
			stop(t, s)
		})
	}
}
