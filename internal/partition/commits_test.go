package partition

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage"
)

// slowLog has committed offset 0 and takes 100 ms to commit more.
type slowLog struct {
	storage.Log
	err error
}

func (slowLog) Offsets() storage.Offsets { return storage.Offsets{HighWatermark: 1} }

func (l slowLog) Wait(context.Context, int64) error {
	time.Sleep(100 * time.Millisecond)
	return l.err
}

func TestCommitsWait(t *testing.T) {
	failure := errors.New("commit failed")
	for _, tt := range []struct {
		name       string
		logs       []slowLog
		nextOffset int64
		want       time.Duration
		err        error
	}{
		{"already committed", []slowLog{{}}, 1, 0, nil},
		{"one log", []slowLog{{}}, 2, 100 * time.Millisecond, nil},
		{"waits overlap", []slowLog{{}, {}, {}}, 2, 100 * time.Millisecond, nil},
		{"one log fails", []slowLog{{}, {err: failure}}, 2, 100 * time.Millisecond, failure},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var commits Commits
				for _, log := range tt.logs {
					commits.Add(&Partition{log: log}, storage.Appended{NextOffset: tt.nextOffset})
				}
				start := time.Now()
				err := commits.Wait(t.Context())
				if got := time.Since(start); got != tt.want || !errors.Is(err, tt.err) {
					t.Errorf("got %v after %v, want %v after %v", err, got, tt.err, tt.want)
				}
			})
		})
	}
}
