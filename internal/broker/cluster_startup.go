//go:build !nocluster

package broker

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/object/retry"
)

const (
	// minStartupAttempts keeps a single timeout from using up storeWait.
	minStartupAttempts = 5

	firstWaitNotice = 3 * time.Second
	laterWaitNotice = 10 * time.Second
)

// startup runs the steps of a start that need the stores, and logs why they take long.
type startup struct {
	log      *zap.Logger
	requests *retry.Bucket // nil until the broker has connected
}

// step logs its name for as long as it lasts.
func (s startup) step(name string, run func() error) error {
	ctx, cancel := context.WithCancel(context.Background())
	var notices sync.WaitGroup
	defer notices.Wait()
	defer cancel()
	began := time.Now()
	notices.Go(func() {
		for wait := firstWaitNotice; ctxtime.Sleep(ctx, wait); wait = laterWaitNotice {
			s.log.Info("the start is waiting for "+s.awaited(), zap.String("step", name), zap.Duration("duration", time.Since(began)))
		}
	})
	return run()
}

func (s startup) awaited() string {
	switch {
	case s.requests == nil:
		return "etcd or the bucket"
	case s.requests.FailingFor() > 0:
		return "the bucket"
	}
	return "etcd or another broker"
}

// retry repeats an attempt for long enough to outlast an election or a stall in etcd.
func (s startup) retry(ctx context.Context, attempt func() error) error {
	deadline := time.Now().Add(storeWait)
	for n := 1; ; n++ {
		err := attempt()
		_, mismatch := errors.AsType[*registry.MismatchError](err)
		exhausted := n >= minStartupAttempts && time.Now().After(deadline)
		if err == nil || mismatch || errors.Is(err, registry.ErrFormat) || ctx.Err() != nil || exhausted {
			return err
		}
		s.log.Warn("cannot open the cluster; trying again", zap.Int("attempt", n), zap.Error(err))
		time.Sleep(storeWait / 20)
	}
}
