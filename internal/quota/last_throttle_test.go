package quota

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/metric/series"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// lastThrottles returns the age of each series of kaasd_client_last_throttled_timestamp_seconds, by its labels.
func lastThrottles(t *testing.T, reg *prometheus.Registry) map[string]time.Duration {
	t.Helper()
	ages := map[string]time.Duration{}
	for name, value := range scrape(t, reg) {
		if labels, ok := strings.CutPrefix(name, "kaasd_client_last_throttled_timestamp_seconds"); ok {
			ages[labels] = time.Since(time.Unix(int64(value), 0))
		}
	}
	return ages
}

func sampleFor(e *Enforcer, d time.Duration) {
	for range d / time.Second {
		time.Sleep(time.Second)
		e.shared.sample(e.ticksOf(time.Now()))
	}
}

func newKafkaWithUsageMetrics() (*Enforcer, *prometheus.Registry) {
	reg := prometheus.NewPedanticRegistry()
	return New(model.Kafka(model.DefaultWindows()), DefaultOptions(), zap.NewNop(), reg), reg
}

func TestLastThrottleNamesTheLimit(t *testing.T) {
	charge := func(k model.Kind) func(*Client) bucket.Throttle {
		return func(c *Client) bucket.Throttle { return c.Charge(k, 1<<20, time.Now()) }
	}
	for _, tt := range []struct {
		policy string
		exceed func(*Client) bucket.Throttle
		want   string
	}{
		{"quotas: [{user: a, produce: 10}]", charge(model.Produce), `name="",quota="produce",scope="quota"`},
		{"pools: [{name: shop, users: [a], fetch: 10}]", charge(model.Fetch), `name="shop",quota="fetch",scope="pool"`},
		{"broker: {produce: 10}", charge(model.Produce), `name="",quota="produce",scope="broker"`},
		{
			"topics: [{name: _other, produce: 10}]",
			func(c *Client) bucket.Throttle { return c.ChargeTopic("_other", 1<<20, time.Now()) },
			`name="\\u005fother",quota="produce",scope="topic"`,
		},
		{
			"quotas: [{user: a, request: 1}]",
			func(c *Client) bucket.Throttle { return c.Work(time.Minute, time.Now()) },
			`name="",quota="request",scope="quota"`,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			e, reg := newKafkaWithUsageMetrics()
			setPolicy(t, e, tt.policy)
			quiet, c := e.Client("a", "quiet"), e.Client("a", "job")
			defer quiet.Close()
			defer c.Close()
			defer c.Mute(tt.exceed(c)).Done()
			time.Sleep(time.Millisecond) // no sample has seen it yet
			want := map[string]time.Duration{`{client_id="job",` + tt.want + `,user="a"}`: time.Millisecond}
			if diff := cmp.Diff(want, lastThrottles(t, reg)); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tt.policy, diff)
			}
		})
	}
}

func TestLastThrottleOutlastsItsClientAndThenEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, reg := newKafkaWithUsageMetrics()
		setPolicy(t, e, "quotas: [{user: a, produce: 1000}]\ntopics: [{name: t, produce: 10}]")
		c := e.Client("a", "job")
		long := c.Mute(c.Charge(model.Produce, 100_000, time.Now()))
		sampleFor(e, 30*time.Second)
		long.Done()
		short := c.Mute(c.ChargeTopic("t", 1000, time.Now()))
		sampleFor(e, time.Second)
		short.Done()
		c.Close()

		const age = series.Hold - time.Second
		sampleFor(e, age)
		want := map[string]time.Duration{`{client_id="job",name="",quota="produce",scope="quota",user="a"}`: age}
		if diff := cmp.Diff(want, lastThrottles(t, reg)); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
		if got := e.Usage(time.Now(), report.UsageFilter{}).Clients[0].ThrottledBy; got != nil {
			t.Errorf("got throttled_by %+v, want none after its window", got)
		}
		sampleFor(e, time.Second)
		if got := lastThrottles(t, reg); len(got) > 0 {
			t.Errorf("got %v after %v, want no series", got, series.Hold)
		}
	})
}
