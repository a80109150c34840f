package storagetest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

func memoryBackend(t *testing.T) func() storage.Store {
	o := segment.DefaultOptions()
	o.FS, o.Dir = vfs.Memory(), "/data"
	return func() storage.Store {
		store, err := segment.Open(o, zap.NewNop(), nil)
		if err != nil {
			t.Fatal(err)
		}
		return NewFaultyStore(store, Fault{Delay: time.Millisecond})
	}
}

func TestSlowStoreMeetsContract(t *testing.T) { Run(t, memoryBackend) }

func TestCommitOutcomes(t *testing.T) {
	for outcome, want := range map[Outcome]string{Succeed: "ab", FailStored: "ab", FailLost: "a"} {
		synctest.Test(t, func(t *testing.T) {
			f := &fixture{T: t, open: memoryBackend(t), config: storage.Config{SegmentBytes: 1 << 20, RetentionAge: -1, RetentionBytes: -1}}
			f.start()
			f.commit(batch("a"))
			f.log.(*FaultyLog).Set(Fault{Delay: 100 * time.Millisecond, Outcome: outcome})
			start := time.Now()
			a, err := f.log.Append(batch("b"), start)
			f.must(err)
			equal(f, "values before the commit", f.values(0), "a")
			equal(f, "commit failed", errors.Is(f.log.Wait(t.Context(), a.NextOffset), ErrCommit), outcome != Succeed)
			equal(f, "commit duration", time.Since(start), 100*time.Millisecond)
			f.restart()
			equal(f, "values after a restart", f.values(0), want)
		})
	}
}
