package oauth

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"golang.org/x/sync/singleflight"

	"kaasd/internal/ctxtime"
	"kaasd/internal/input/watch"
	"kaasd/internal/metric"
)

const (
	// demandInterval is the minimum time between refreshes that clients cause.
	demandInterval   = 10 * time.Second
	filePollInterval = time.Second
	minRefreshDelay  = 10 * time.Millisecond
)

// keyCache holds the last valid JWKS.
type keyCache struct {
	options Options
	log     *zap.Logger
	mount   watch.Mount            // of a JWKS file
	keys    atomic.Pointer[keySet] // never nil
	failing atomic.Bool            // the last refresh failed

	flights    singleflight.Group
	lastDemand time.Time // guarded by the "demand" flight
}

// open checks the local files. An endpoint is first contacted by Run, so that an outage
// of the provider does not prevent startup.
func (c *keyCache) open() (err error) {
	c.keys.Store(new(keySet))
	c.mount = watch.CheckMount(c.options.file(), c.log)
	// These only get the warning, because the request shows whether they are outdated.
	watch.CheckMount(c.options.TokenFile, c.log)
	watch.CheckMount(c.options.CAFile, c.log)
	var set keySet
	if c.options.file() != "" {
		set, err = loadKeys(context.Background(), c.options)
	} else {
		_, _, err = prepareFetch(context.Background(), c.options)
	}
	c.activate(set)
	return err
}

// activate replaces the keys. It logs the skipped ones only when they change.
func (c *keyCache) activate(set keySet) {
	if previous := c.keys.Swap(&set); set.skipped != "" && set.skipped != previous.skipped {
		c.log.Warn("skipped signing keys of the JWKS; their tokens are rejected", zap.String("error", set.skipped))
	}
}

// Loaded reports whether the JWKS has been loaded at least once.
func (c *keyCache) Loaded() bool { return len(c.keys.Load().keys) > 0 }

func (c *keyCache) register(reg prometheus.Registerer) {
	f := metric.With(reg)
	f.GaugeFunc("kaasd_oauth_signing_keys", "Number of cached JWKS signing keys.",
		func() float64 { return float64(len(c.keys.Load().keys)) })
	f.BoolFunc("kaasd_oauth_last_refresh_successful", "0 if the last JWKS refresh failed.",
		func() bool { return !c.failing.Load() })
}

// refresh replaces the keys, or joins a refresh that is in progress.
func (c *keyCache) refresh(ctx context.Context) error {
	_, err, _ := c.flights.Do("refresh", func() (any, error) {
		set, err := loadKeys(ctx, c.options)
		err = cmp.Or(c.mount.Err(), err)
		if err != nil {
			if ctx.Err() == nil && !c.failing.Swap(true) {
				c.logFailure(err)
			}
			return nil, err
		}
		c.activate(set)
		if c.failing.Swap(false) {
			c.log.Info("JWKS is available again", zap.Int("count", len(set.keys)))
		}
		return nil, nil
	})
	return err
}

func (c *keyCache) logFailure(err error) {
	if c.Loaded() {
		c.log.Warn("cannot refresh the JWKS; the cached keys stay active", zap.Error(err))
		return
	}
	c.log.Warn("cannot load the JWKS; all tokens are rejected until a retry succeeds", zap.Error(err))
}

// refreshOnDemand is refresh with a rate limit. Concurrent callers wait for one result.
func (c *keyCache) refreshOnDemand() {
	<-c.flights.DoChan("demand", func() (any, error) {
		if time.Since(c.lastDemand) < demandInterval {
			return nil, nil
		}
		c.lastDemand = time.Now()
		return nil, c.refresh(context.Background())
	})
}

// Reload refreshes the keys now.
func (c *keyCache) Reload() watch.Result {
	if err := c.refresh(context.Background()); err != nil {
		return watch.Result{Outcome: watch.Failed, Summary: "JWKS not reloaded: " + err.Error(), Err: err}
	}
	return watch.Result{Outcome: watch.Applied, Summary: "JWKS reloaded"}
}

// Run refreshes the keys periodically until ctx is canceled.
func (c *keyCache) Run(ctx context.Context) {
	var backoff time.Duration
	for {
		delay := c.options.Refresh
		switch err := c.refresh(ctx); {
		case c.options.file() != "":
			delay = filePollInterval
		case err != nil:
			backoff = min(max(2*backoff, c.options.RetryBackoff, minRefreshDelay), c.options.MaxRetryBackoff)
			delay = backoff
		default:
			backoff = 0
		}
		if !ctxtime.Sleep(ctx, max(delay, minRefreshDelay)) {
			return
		}
	}
}
