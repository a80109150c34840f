// Package exporter serves one tenant's metrics to Prometheus. It reads them through the Kafka
// port with a member's login, so it can show only what that member may read.
//
// The status and the lag are polled separately, on separate connections. The status uses the
// tenant's status allowance, and so arrives while a limit holds up the requests for the lag.
// A scrape returns the latest results and never waits. A failed poll removes its series.
package exporter

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/ctxtime"
	"kaasd/internal/tenant"
)

const (
	// pollTimeout allows for one broker that does not respond.
	pollTimeout = 15 * time.Second
	httpTimeout = 30 * time.Second
	maxScrapes  = 8 // at once
	// lagConnections is the most connections that reading the lag opens to one broker.
	lagConnections = 2
)

// Options configure an Exporter.
type Options struct {
	// Connect logs in. It is called again after a failure, and so can pick up a new password.
	Connect  func(ctx context.Context, forStatus bool) (*client.Cluster, error)
	Interval time.Duration // between polls
	Lag      bool
	Notef    func(format string, args ...any) // must be safe for concurrent use
}

// Exporter polls the brokers and serves the results.
type Exporter struct {
	options                 Options
	statusSource, lagSource source
	status                  atomic.Pointer[statusResult]
	lag                     atomic.Pointer[lagResult] // nil before the first poll
}

type statusResult struct {
	tenant   string // empty until a broker has named it
	brokers  []tenantadmin.BrokerStatus
	complete bool
}

type lagResult struct {
	sums, deleted map[client.GroupTopic]int64
	complete      bool
}

// New returns an Exporter that has not connected yet.
func New(o Options) *Exporter {
	e := &Exporter{
		options:      o,
		statusSource: source{options: o, subject: "the status", forStatus: true},
		lagSource:    source{options: o, subject: "the lag"},
	}
	e.status.Store(&statusResult{})
	return e
}

// Run serves /metrics on l until ctx ends. It fails if the first login is unusable. It outlasts
// unreachable brokers, which may start later than it does.
func (e *Exporter) Run(ctx context.Context, l net.Listener) error {
	defer e.statusSource.close()
	defer e.lagSource.close()
	err := e.pollStatus(ctx)
	hasTenant := e.status.Load().tenant != ""
	if !hasTenant && exit.Code(err) != exit.Unreachable {
		return err
	}
	e.statusSource.report(ctx, err)

	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	running.Go(func() {
		for ctxtime.Sleep(ctx, e.options.Interval) {
			e.statusSource.report(ctx, e.pollStatus(ctx))
		}
	})
	running.Go(func() {
		for poll := e.options.Lag; poll; poll = ctxtime.Sleep(ctx, e.options.Interval) {
			e.lagSource.report(ctx, e.pollLag(ctx))
		}
	})
	e.options.Notef("serving http://%s/metrics", l.Addr())
	return e.serve(ctx, l)
}

func (e *Exporter) serve(ctx context.Context, l net.Listener) error {
	server := &http.Server{Handler: e.handler(), ReadTimeout: httpTimeout, WriteTimeout: httpTimeout}
	context.AfterFunc(ctx, func() { server.Close() })
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (e *Exporter) handler() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{e})
	// Two long names can be shortened to the same label, which must not fail the scrape.
	options := promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, MaxRequestsInFlight: maxScrapes}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, options))
	return mux
}

func (e *Exporter) pollStatus(ctx context.Context) error {
	last := e.status.Load()
	next := &statusResult{tenant: last.tenant}
	err := e.statusSource.poll(ctx, func(ctx context.Context, c *client.Cluster) (err error) {
		if !last.complete { // the user may have moved to another tenant
			login, err := tenantadmin.LoadLogin(ctx, c)
			if err != nil {
				return err
			}
			own := login.Default()
			if own == nil {
				return exit.Usagef("this login is not a member of a tenant (use a member's login; operators scrape the broker's /metrics)")
			}
			next.tenant = own.Name
		}
		next.brokers, err = tenantadmin.BrokerStatuses(ctx, c, next.tenant)
		for _, b := range next.brokers {
			err = cmp.Or(err, b.Err)
		}
		return err
	})
	next.complete = err == nil && len(next.brokers) > 0
	e.status.Store(next)
	return err
}

func (e *Exporter) pollLag(ctx context.Context) error {
	next := &lagResult{}
	defer e.lag.Store(next)
	// The attempt would count as a rejection, or take the place of a restarting application.
	if e.lagSource.mustConnect() && e.status.Load().lacksConnections() {
		e.lagSource.close()
		return errors.New("the tenant has too few connections left under its max_connections")
	}
	err := e.lagSource.poll(ctx, func(ctx context.Context, c *client.Cluster) (err error) {
		next.sums, next.deleted, err = c.Lags(ctx)
		return err
	})
	next.complete = err == nil
	return err
}

func (s *statusResult) lacksConnections() bool {
	for _, b := range s.brokers {
		for _, r := range b.Resources {
			isLimited := r.Resource == tenant.Connections.String() && r.Limit > 0 && b.Mode != "observe"
			if isLimited && r.Used+lagConnections > r.Limit {
				return true
			}
		}
	}
	return false
}
