package broker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"
)

// component is a part of the broker that runs in its own goroutine.
type component struct {
	name   string
	cancel context.CancelFunc
	done   chan struct{}
	err    error // set before done is closed
}

// startComponent runs a component with its own context, so that components can be
// stopped in order.
func startComponent(name string, run func(context.Context) error, ended chan<- *component) *component {
	ctx, cancel := context.WithCancel(context.Background())
	r := &component{name: name, cancel: cancel, done: make(chan struct{})}
	go func() {
		r.err = run(ctx)
		close(r.done)
		select {
		case ended <- r:
		default:
		}
	}()
	return r
}

// Run recovers the data directory and serves until ctx is canceled. It then stops the
// listeners, connections, background tasks, storage and HTTP endpoints, in that order.
// It returns after all of their goroutines have exited, or with an error when
// shutdown.timeout expires.
func (b *Broker) Run(ctx context.Context) error {
	ended := make(chan *component, 1) // receives the first component that ends
	early := []*component{startComponent("http", b.admin.Run, ended)}
	if b.advertised != nil {
		early = append(early, startComponent("advertised listeners", b.advertised.Run, ended))
		if !b.advertised.wait(ctx) {
			return stop(early, b.cfg.ShutdownTimeout)
		}
	}
	if err := b.open(); err != nil {
		b.close()
		return errors.Join(err, stop(early, b.cfg.ShutdownTimeout))
	}
	components := []*component{ // in shutdown order
		startComponent("server", b.server.Run, ended),
		startComponent("credentials", b.credentials.Run, ended),
		startComponent("quotas", b.runQuotas, ended),
		startComponent("certificates", b.watchCertificates, ended),
		startComponent("tokens", b.runTokens, ended),
		startComponent("transactions", b.transactions.Run, ended),
		startComponent("groups", b.groups.Run, ended),
		startComponent("storage", b.store.Run, ended),
	}
	components = append(components, early...)
	b.serving.Store(true)
	close(b.ready)

	var failure error
	select {
	case <-ctx.Done():
	case r := <-ended:
		failure = fmt.Errorf("%s stopped unexpectedly: %w", r.name, r.err)
		b.log.Error("broker component stopped unexpectedly", zap.String("room", r.name), zap.Error(r.err))
	}
	b.serving.Store(false)
	time.Sleep(b.cfg.ShutdownDelay)
	return errors.Join(failure, stop(components, b.cfg.ShutdownTimeout))
}

// watchCertificates reloads the certificates, if any, until ctx is canceled.
func (b *Broker) watchCertificates(ctx context.Context) error {
	if b.certificates == nil {
		<-ctx.Done()
		return nil
	}
	return b.certificates.Run(ctx)
}

var errStopTimeout = errors.New("shutdown did not complete within shutdown.timeout")

// stop stops the components in order, within one overall time limit.
func stop(components []*component, limit time.Duration) error {
	timeout := time.NewTimer(limit)
	defer timeout.Stop()
	for _, r := range components {
		r.cancel()
		select {
		case <-r.done:
		case <-timeout.C:
			return fmt.Errorf("stop %s: %w", r.name, errStopTimeout)
		}
	}
	var errs []error
	for _, r := range components {
		if r.err != nil {
			errs = append(errs, fmt.Errorf("stop %s: %w", r.name, r.err))
		}
	}
	return errors.Join(errs...)
}
