package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/input/watch"
)

// service is a part of the broker that runs until its context is canceled.
type service struct {
	name string
	run  func(context.Context) error
}

// component is a running service.
type component struct {
	name     string
	cancel   context.CancelFunc
	done     chan struct{}
	err      error // set before done is closed
	reported bool  // err is the cause of the shutdown
}

// startComponent runs a component with its own context, so that components can be
// stopped in order.
func startComponent(name string, run func(context.Context) error, ended context.CancelCauseFunc) *component {
	ctx, cancel := context.WithCancel(context.Background())
	r := &component{name: name, cancel: cancel, done: make(chan struct{})}
	go func() {
		r.err = run(ctx)
		close(r.done)
		ended(&componentEnded{r})
	}()
	return r
}

// componentEnded is the cause of a shutdown that was not requested.
type componentEnded struct{ *component }

func (e *componentEnded) Error() string {
	return fmt.Sprintf("%s stopped unexpectedly: %v", e.name, e.err)
}
func (e *componentEnded) Unwrap() error { return e.err }

// Run recovers the data directory or joins the cluster, and serves until ctx is canceled.
// It then hands its logs over and stops the listeners, connections, background tasks,
// storage and HTTP endpoints, in that order. It returns after all of their goroutines
// have exited, or with an error when shutdown.timeout expires.
func (b *Broker) Run(ctx context.Context) error {
	ctx, ended := context.WithCancelCause(ctx)
	defer ended(nil)
	defer b.backend.close()
	early := []*component{startComponent("http", b.admin.Run, ended)}
	if b.advertised != nil {
		early = append(early, startComponent("advertised listeners", b.advertised.Run, ended))
		if !b.advertised.wait(ctx) {
			return stop(early, b.cfg.ShutdownTimeout)
		}
	}
	if err := b.open(ctx); err != nil {
		if errors.Is(err, context.Canceled) {
			err = nil
		}
		b.close()
		return errors.Join(err, stop(early, b.cfg.ShutdownTimeout))
	}
	// Before clients are served, which could auto-create these topics with other settings.
	b.handlers.Topics.CreateInitialTopics(ctx, b.cfg.InitialTopics)
	var components []*component
	for _, s := range b.services() {
		components = append(components, startComponent(s.name, s.run, ended))
	}
	components = append(components, early...)
	failure := b.serve(ctx)
	return errors.Join(failure, stop(components, b.cfg.ShutdownTimeout))
}

// services lists the services of an open broker in shutdown order.
func (b *Broker) services() []service {
	first, last := b.backend.services()
	return slices.Concat(b.tenantFileService(), first, b.controlService(), []service{
		{"server", b.server.Run},
		{"fetch sessions", b.handlers.Fetch.ExpireSessions},
		{"trim log", b.handlers.Topics.LogTrims},
	}, b.peakService(), b.fileServices(), []service{
		{"replaced passwords", b.handlers.Access.RetryReplacements},
		{"quotas", b.quotas.Run},
		{"stored tenants", b.watchAuthorizer},
		{"tokens", b.runTokens},
		{"transactions", b.transactions.Run},
		{"groups", b.groups.Run},
		{"dead letters", b.deadLetters.Run},
		{"partitions", b.partitions.Run},
		{"storage", b.store.Run},
	}, last)
}

// serve reports readiness until ctx ends. It returns an error if a component ended it.
func (b *Broker) serve(ctx context.Context) error {
	ready := b.backend.awaitReady(ctx)
	if ready {
		b.warnAboutBudgets()
		b.serving.Store(true)
		close(b.ready)
		<-ctx.Done()
		b.serving.Store(false)
		defer time.Sleep(b.cfg.ShutdownDelay)
	}
	failed, ok := errors.AsType[*componentEnded](context.Cause(ctx))
	if !ok {
		return nil
	}
	failed.reported = true
	if !ready || errors.Is(failed.err, errFlushFailed) { // the store has logged the latter
		return failed.err
	}
	if errors.Is(failed.err, watch.ErrReplacedMount) {
		b.log.Error("stopping, because removed users could still log in", zap.Error(failed.err))
		return failed.err
	}
	b.log.Error("broker component stopped unexpectedly", zap.String("component", failed.name), zap.Error(failed.err))
	return failed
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
		if r.err != nil && !r.reported {
			errs = append(errs, fmt.Errorf("stop %s: %w", r.name, r.err))
		}
	}
	return errors.Join(errs...)
}
