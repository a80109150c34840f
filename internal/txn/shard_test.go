package txn

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster/coordinator"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/tenant"
)

var slowLoss = storagetest.Fault{Delay: 500 * time.Millisecond, Outcome: storagetest.FailLost}

func TestUncommittedExpiryIsNotRevealed(t *testing.T) {
	for _, request := range []func(*fixture) error{
		(*fixture).write,
		func(f *fixture) error { _, err := f.List(""); return err },
	} {
		inBothProtocols(t, func(_ *testing.T, f *fixture) {
			f.options.Expiration, f.options.ExpirationInterval = time.Second, time.Second
			f.restart()
			f.faulty.Set(slowLoss)
			time.Sleep(time.Second + slowLoss.Delay/2)
			f.want(request(f), kafka.CoordinatorNotAvailable)
		})
	}
}

// Memory has the commit that the log has lost.
func TestRetryQueuedBehindAFailedCommitFails(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		f.must(f.write())
		f.stop()
		c, err := Open(t.Context(), f.faulty, f.options, zap.NewNop()) // without Run, which would drop the ID
		f.must(err)
		defer c.Close()
		f.Coordinator = c
		f.faulty.Set(slowLoss)
		commit := async(func() error { return f.end(true) })
		f.want(f.end(true), kafka.CoordinatorNotAvailable)
		f.want(commit(), kafka.CoordinatorNotAvailable)
	})
}

func TestInitQueuedBehindAFailedInitIsKept(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		var calls atomic.Int32
		f.options.NewProducerID = func(context.Context) (int64, error) {
			if calls.Add(1) == 1 {
				time.Sleep(time.Second)
				return 0, errDown
			}
			return 100, nil
		}
		f.restart()
		initNew := func() error {
			return f.adopt(f.Init(t.Context(), time.Now(), "new", kafka.NoProducer, testTimeoutMs, tenant.Owner{}))
		}
		failed := async(initNew)
		f.must(initNew())
		f.want(failed(), kafka.CoordinatorNotAvailable)
		f.must(f.Add(t.Context(), time.Now(), "new", f.producer, both, tenant.Owner{}))
	})
}

// Its successor has already replayed the log.
func TestClosedCoordinatorLeavesTheLogAlone(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		f.must(f.write())
		f.fake.prepareDelay = time.Second
		commit := async(func() error { return f.end(true) })
		f.stop()
		want := f.stored.Offsets()

		f.want(commit(), kafka.CoordinatorNotAvailable)
		f.want(f.shard.Load().wait(0), kafka.CoordinatorNotAvailable)
		f.must(f.stored.Sync(t.Context())) // so that the snapshot has nothing to wait for
		if err := f.shard.Load().snapshot(); err == nil {
			t.Error("the snapshot succeeded")
		}
		if got := f.stored.Offsets(); got != want {
			t.Errorf("got offsets %+v, want %+v", got, want)
		}
	})
}

// doubtfulLease has not been renewed in time.
type doubtfulLease struct{ coordinator.Permanent }

func (doubtfulLease) Serving() bool { return false }

func TestNoTimeoutWhileTheLeaseIsInDoubt(t *testing.T) {
	inBothProtocols(t, func(_ *testing.T, f *fixture) {
		f.must(f.write())
		f.options.Lease = doubtfulLease{}
		f.restart()
		f.awaitTimeout()
		f.wantOutcomes("o", "o")
	})
}
