package partition

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// slowLog has committed offset 0, and commits the next at a given time.
type slowLog struct {
	storage.Log
	due time.Time
	err error
}

func (l slowLog) Offsets() storage.Offsets {
	if l.err == nil && !time.Now().Before(l.due) {
		return storage.Offsets{HighWatermark: 2}
	}
	return storage.Offsets{HighWatermark: 1}
}

func (l slowLog) Wait(context.Context, int64) error {
	time.Sleep(time.Until(l.due))
	return l.err
}

func TestCommitsWaitWithoutAllocating(t *testing.T) {
	commits := slices.Repeat(Commits{{slowLog{}, 2}}, 50)
	if got := testing.AllocsPerRun(10, func() { _ = commits.Wait(t.Context()) }); got != 0 {
		t.Errorf("got %v allocations for 50 partitions, want 0, and so no goroutine", got)
	}
}

// closedLog has committed offset 1, and fails each wait.
type closedLog struct{ slowLog }

func (closedLog) Wait(context.Context, int64) error { return errors.New("the log has moved") }

func TestCommittedAppendSucceedsAfterItsLogHasClosed(t *testing.T) {
	if err := (Commits{{closedLog{}, 2}}).Wait(t.Context()); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}

func TestCommitsWait(t *testing.T) {
	failure := errors.New("commit failed")
	deleted := kafka.Errorf(kafka.UnknownTopicOrPartition, "the topic was deleted")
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
		{"a topic is deleted", []slowLog{{err: deleted}, {}}, 2, 100 * time.Millisecond, nil},
		{"a log fails after a deletion", []slowLog{{err: deleted}, {err: failure}}, 2, 100 * time.Millisecond, failure},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var commits Commits
				for _, log := range tt.logs {
					log.due = time.Now().Add(100 * time.Millisecond)
					commits.Add(&Partition{log: log}, storage.Appended{NextOffset: tt.nextOffset}, len(tt.logs))
				}
				if got := commits.Done(); got != (tt.want == 0) {
					t.Errorf("before the wait: got done = %t", got)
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
