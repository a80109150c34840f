// Package perf generates produce and fetch load, and measures its throughput and
// the time for which the broker throttles it.
package perf

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

// Dialer connects to the cluster with additional client options.
type Dialer func(ctx context.Context, opts ...kgo.Opt) (*client.Cluster, error)

// Options are common to Producer and Consumer. A run ends at the first limit that it
// reaches, or when its context is canceled. Zero disables a limit.
type Options struct {
	Topic    string
	Bytes    int64 // of record keys and values
	Duration time.Duration
	Timeout  time.Duration // fail after this long without a record or a throttle

	Interval time.Duration           // between progress reports; must be positive
	Progress func(total, last Stats) // optional; last covers one interval
}

// responseTimeout is long because a muted connection delays pipelined requests.
// Options.Timeout detects a broker that has stopped responding.
const responseTimeout = 10 * time.Minute

// metadataAge is short so that a new topic or leader does not distort the rate.
const metadataAge = 100 * time.Millisecond

func (d Dialer) metered(ctx context.Context, m *meter, opts ...kgo.Opt) (*client.Cluster, error) {
	return d(ctx, append(opts, kgo.WithHooks(m), kgo.RequestTimeoutOverhead(responseTimeout), kgo.MetadataMinAge(metadataAge))...)
}

// measure runs load and reports its progress. Cancellation is not an error.
func (o Options) measure(ctx context.Context, m *meter, load func(context.Context) error) (Stats, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m.start(time.Now())
	if o.Duration > 0 {
		defer time.AfterFunc(o.Duration, cancel).Stop()
	}
	done := make(chan error, 1)
	go func() { done <- load(ctx) }()
	ticker := time.NewTicker(o.Interval)
	defer ticker.Stop()
	var previous Stats
	for {
		select {
		case err := <-done:
			if ctx.Err() != nil {
				err = nil
			}
			return m.read(time.Now()), err
		case <-ticker.C:
		}
		total := m.read(time.Now())
		if o.Progress != nil {
			o.Progress(total, total.since(previous))
		}
		previous = total
		if o.Timeout > 0 && m.idle(time.Now()) > o.Timeout {
			cancel()
			<-done
			return total, exit.Errorf(exit.Unreachable, "no progress on topic %s for %v (check the broker's log, or raise --timeout; %s)",
				o.Topic, o.Timeout, client.LimitHint)
		}
	}
}
