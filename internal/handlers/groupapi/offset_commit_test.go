package groupapi_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
	"kaasd/internal/storage"
	"kaasd/internal/storage/storagetest"
)

// maxCommitWait must stay below the 30 s after which Java disconnects.
const maxCommitWait = 25 * time.Second

func TestCommitsInFlightShareAFlush(t *testing.T) {
	WithSlowGroupLog(t, func(r *Fixture, _ *storagetest.FaultyLog) {
		p, start := r.Connect(PlainListener), time.Now()
		var inFlight []server.Response
		for offset := range int64(200) {
			frame := p.Frame(kafka.KeyOffsetCommit, 9, CommitOf("g", "", -1, 199-offset))
			resp, err := p.Session.Serve(context.Background(), &server.Request{Frame: frame, Received: time.Now()})
			if err != nil || resp.Alone || resp.Wait == nil || resp.Ready() {
				r.T.Fatalf("commit %d: got %+v, %v, want a response that waits in the pipeline", offset, resp, err)
			}
			inFlight = append(inFlight, resp)
		}
		if got := r.Connect(PlainListener).CommittedOffset("g"); got != 0 || time.Since(start) != FlushTime {
			r.T.Errorf("another client got offset %d after %v, want the last one, 0, after one flush", got, time.Since(start))
		}
		for i, resp := range inFlight {
			if !resp.Ready() || resp.Wait(context.Background()) != nil {
				r.T.Fatalf("commit %d has not succeeded after one flush", i)
			}
		}
	})
}

func TestCommitIsAcknowledgedOnlyWhenItIsDurable(t *testing.T) {
	for outcome, want := range map[storagetest.Outcome]kafka.Code{
		storagetest.Fault{}.Outcome: kafka.NoError,
		storagetest.FailStored:      kafka.CoordinatorNotAvailable,
		storagetest.FailLost:        kafka.CoordinatorNotAvailable,
	} {
		WithSlowGroupLog(t, func(r *Fixture, log *storagetest.FaultyLog) {
			log.Set(storagetest.Fault{Delay: FlushTime, Outcome: outcome})
			var resp message.OffsetCommitResponse
			start := time.Now()
			r.Connect(PlainListener).Get(kafka.KeyOffsetCommit, 9, CommitOf("g", "", -1, 1), &resp)
			if got := resp.Topics[0].Partitions[0].ErrorCode; got != want || time.Since(start) != FlushTime {
				t.Errorf("got %s after %v, want %s after the flush", got, time.Since(start), want)
			}
		})
	}
}

func TestStalledCommitFailsBeforeItsClientGivesUp(t *testing.T) {
	WithSlowGroupLog(t, func(r *Fixture, log *storagetest.FaultyLog) {
		log.Set(storagetest.Fault{Delay: time.Minute})
		p := r.Connect(PlainListener)
		var resp message.OffsetCommitResponse
		WantDuration(r.T.(*testing.T), maxCommitWait, func() { p.Get(kafka.KeyOffsetCommit, 9, CommitOf("g", "", -1, 1), &resp) })
		if got := resp.Topics[0].Partitions[0].ErrorCode; got != kafka.CoordinatorNotAvailable {
			t.Errorf("got %s, want COORDINATOR_NOT_AVAILABLE", got)
		}
		if got := p.CommittedOffset("g"); got != 1 {
			t.Errorf("after the stall: got offset %d, want 1 from a coordinator that still runs", got)
		}
	})
}

// brokenLog fails each wait once it is set, also for what it has committed.
type brokenLog struct {
	storage.Log
	broken atomic.Bool
}

func (l *brokenLog) Wait(ctx context.Context, offset int64) error {
	if l.broken.Load() {
		return storagetest.ErrCommit
	}
	return l.Log.Wait(ctx, offset)
}

func TestCommitWithoutASyncReportsABrokenLog(t *testing.T) {
	var log brokenLog
	r := NewFixture(t, func(s *Setup) {
		s.WrapGroups = func(stored storage.Log) storage.Log {
			log.Log = stored
			return &log
		}
	})
	r.Topic("t", 1)
	log.broken.Store(true)
	var resp message.OffsetCommitResponse
	r.Connect(PlainListener).Get(kafka.KeyOffsetCommit, 9, CommitOf("g", "", -1, 1), &resp)
	if got := resp.Topics[0].Partitions[0].ErrorCode; got != kafka.CoordinatorNotAvailable {
		t.Errorf("got %s, want COORDINATOR_NOT_AVAILABLE", got)
	}
}

func TestCommitFailsInTimeOnDiskThatWasFast(t *testing.T) {
	WithHungDisk(t, func(t *testing.T, r *Fixture) {
		p := r.Connect(PlainListener)
		for range 2 { // the retry waits behind the first commit
			var resp message.OffsetCommitResponse
			WantDuration(t, maxCommitWait, func() { p.Get(kafka.KeyOffsetCommit, 9, CommitOf("g", "", -1, 2), &resp) })
			if got := resp.Topics[0].Partitions[0].ErrorCode; got != kafka.CoordinatorNotAvailable {
				t.Errorf("got %s, want COORDINATOR_NOT_AVAILABLE", got)
			}
		}
		if got := p.CommittedOffset("g"); got != 2 {
			t.Errorf("after the stall: got offset %d, want 2 from a coordinator that still runs", got)
		}
	})
}
