package group

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/common/expfmt"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// withMetrics enables metrics. Every log spans the offsets from logStart to 100,
// except that topic 9 does not exist.
func withMetrics(maxSeries int, logStart int64) func(*Options) {
	return func(o *Options) {
		o.Metrics = NewMetrics(o.Tenants, maxSeries, func(id kafka.TopicID, _ int32) (storage.Offsets, bool) {
			return storage.Offsets{Start: logStart, HighWatermark: 100}, id != kafka.TopicID{9}
		})
	}
}

// values maps comma-separated label values to a sample value.
type values map[string]float64

func scrape(t *testing.T, c *Coordinator, name string) values {
	t.Helper()
	reg := prometheus.NewPedanticRegistry()
	reg.MustRegister(c.opts.Metrics)
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := values{}
	for _, family := range families {
		if family.GetName() != name {
			continue
		}
		for _, m := range family.Metric {
			var labels []string
			for _, l := range m.Label {
				labels = append(labels, l.GetValue())
			}
			got[strings.Join(labels, ",")] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
		}
	}
	return got
}

func wantSeries(t *testing.T, c *Coordinator, name string, want values) {
	t.Helper()
	if diff := cmp.Diff(want, scrape(t, c, name)); diff != "" {
		t.Errorf("%s (-want +got): %s", name, diff)
	}
}

func TestMetricsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, withMetrics(2, 0))
		for i := range int64(5) {
			mustCommit(t, c, fmt.Sprint("g", i), slices.Concat(offset(8, 0, i), offset(9, 0, i)))
		}
		newMember(c, "g0")
		got, err := testutil.CollectAndFormat(c.opts.Metrics, expfmt.TypeTextPlain, "kaasd_group_lag", "kaasd_group_members",
			"kaasd_group_memory_bytes", "kaasd_group_memory_limit_bytes", "kaasd_group_rebalances_total", "kaasd_group_state")
		want := `# TYPE kaasd_group_lag gauge
kaasd_group_lag{group="_other",topic="_other"} 291
kaasd_group_lag{group="g0",topic="i"} 100
kaasd_group_lag{group="g1",topic="i"} 99
# TYPE kaasd_group_members gauge
kaasd_group_members{group="_other"} 0
kaasd_group_members{group="g0"} 1
kaasd_group_members{group="g1"} 0
# TYPE kaasd_group_memory_bytes gauge
kaasd_group_memory_bytes{kind="members"} 2499
kaasd_group_memory_bytes{kind="offsets"} 15060
# TYPE kaasd_group_memory_limit_bytes gauge
kaasd_group_memory_limit_bytes{kind="members"} 6.7108864e+07
kaasd_group_memory_limit_bytes{kind="offsets"} 1.34217728e+08
# TYPE kaasd_group_rebalances_total counter
kaasd_group_rebalances_total{group="_other"} 0
kaasd_group_rebalances_total{group="g0"} 1
kaasd_group_rebalances_total{group="g1"} 0
# TYPE kaasd_group_state gauge
kaasd_group_state{group="_other",state="Empty"} 3
kaasd_group_state{group="g0",state="CompletingRebalance"} 1
kaasd_group_state{group="g1",state="Empty"} 1
`
		if diff := cmp.Diff(want, regexp.MustCompile("# HELP .*\n").ReplaceAllString(string(got), "")); err != nil || diff != "" {
			t.Error(err, diff)
		}
	})
}

func TestIdleGroupsDoNotDisplaceActiveOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, withMetrics(500, 0))
		for i := range 500 {
			mustCommit(t, c, fmt.Sprint("abandoned-", i), offset(1, 0, 0))
		}
		time.Sleep(abandonedAfter)
		mustCommit(t, c, "payments", offset(1, 0, 91))
		newMember(c, "shipping")
		time.Sleep(time.Second)
		for i := range 500 {
			mustCommit(t, c, fmt.Sprint("console-consumer-", i), offset(1, 0, 100))
		}
		if got := scrape(t, c, "kaasd_group_lag")["payments,b"]; got != 9 {
			t.Errorf("got lag %v for payments, want 9", got)
		}
		if got := scrape(t, c, "kaasd_group_members"); got["shipping"] != 1 || len(got) != 501 {
			t.Errorf("got %v members for shipping in %d series, want 1 in 501", got["shipping"], len(got))
		}
	})
}

func TestLagExcludesDeletedRecords(t *testing.T) {
	for logStart, want := range map[int64]float64{0: 90, 60: 40, 100: 0} {
		c := open(t, withMetrics(10, logStart))
		mustCommit(t, c, "g", offset(1, 0, 10))
		wantSeries(t, c, "kaasd_group_lag", values{"g,b": want})
		wantSeries(t, c, "kaasd_group_deleted_unread_records", values{"g,b": 90 - want})
	}
}

func TestUnknownOffsetsAreNoLoss(t *testing.T) {
	c := open(t, withMetrics(10, 60))
	mustCommit(t, c, "g", slices.Concat(offset(1, 0, 10), offset(1, 1, -1), offset(9, 0, 10)))
	wantSeries(t, c, "kaasd_group_deleted_unread_records", values{"g,b": 50})
}

func TestGroupThatLostItsWholeLagKeepsItsSeries(t *testing.T) {
	c := open(t, withMetrics(1, 100))
	mustCommit(t, c, "losing", slices.Concat(offset(1, 0, 100), offset(2, 0, 10)))
	mustCommit(t, c, "done", offset(1, 0, 100))
	wantSeries(t, c, "kaasd_group_deleted_unread_records", values{"losing,c": 90, "_other,_other": 0})
}

func TestGroupNamedOtherHasItsOwnSeries(t *testing.T) {
	c := open(t, withMetrics(1, 0))
	mustCommit(t, c, "_other", offset(1, 0, 91))
	mustCommit(t, c, "idle", offset(1, 0, 100))
	wantSeries(t, c, "kaasd_group_lag", values{`\u005fother,b`: 9, "_other,_other": 0})
}

func TestGroupLabelsAreSanitized(t *testing.T) {
	c := open(t, withMetrics(10, 0))
	long := strings.Repeat("x", 300)
	for _, name := range []string{"", "\xff", "\xfe", "\x1b[31mred", long + "1", long + "2"} {
		mustCommit(t, c, name, offset(1, 0, 99))
	}
	wantSeries(t, c, "kaasd_group_lag", values{",b": 1, "\uFFFD,b": 2, `\u001b[31mred,b`: 1, kafka.Label(long) + ",b": 2})
}

func TestCoordinatorsShareMemoryAndMetrics(t *testing.T) {
	o := testOptions()
	o.Tenants = newTestMemory(5000) // fits two groups with one offset each
	withMetrics(10, 0)(&o)
	log := newLog(t, LogConfig(storage.FlushInterval))
	first, stopFirst := start(t, log, o)
	second, _ := start(t, newLog(t, LogConfig(storage.FlushInterval)), o)
	mustCommit(t, first, "x", offset(1, 0, 99))
	mustCommit(t, second, "y", offset(1, 0, 98))
	third := &CommitRequest{Generation: -1, Topics: offset(1, 0, 97)}
	wantCode(t, "third group", second.Commit(t.Context(), time.Now(), "z", third), kafka.InvalidCommitOffsetSize)

	stopFirst()
	mustCommit(t, second, "z", third.Topics)
	wantSeries(t, second, "kaasd_group_lag", values{"y,b": 2, "z,b": 3})

	start(t, log, o) // loads although the budget is exhausted
	wantSeries(t, second, "kaasd_group_lag", values{"x,b": 1, "y,b": 2, "z,b": 3})
}
