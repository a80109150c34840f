package kube

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestFailingTaskBacksOffAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wg sync.WaitGroup
		t.Cleanup(wg.Wait)
		var failures, successes atomic.Int32
		q := startTaskQueue(t.Context(), &wg, func(string, error) { failures.Add(1) })
		for range 10 {
			q.replace(map[string]task{
				"bad":  func(context.Context) error { return errors.New("forbidden") },
				"good": func(context.Context) error { successes.Add(1); return nil },
			})
			time.Sleep(100 * time.Millisecond)
		}
		if q.lastError("bad") == nil || q.lastError("good") != nil {
			t.Errorf("got errors %v and %v, want only the first", q.lastError("bad"), q.lastError("good"))
		}
		q.replace(nil)
		time.Sleep(time.Hour)
		if failures.Load() != 3 || successes.Load() != 10 { // failures at 0, 250 and 750 ms
			t.Errorf("got %d failures and %d successes, want 3 and 10", failures.Load(), successes.Load())
		}
	})
}
