//go:build e2e

package goodput

import (
	"slices"
	"testing"
	"time"

	"github.com/prometheus/common/model"

	"kaasd/test/e2e/numbered"
	"kaasd/test/harness"
	"kaasd/test/harness/container"
)

// mixedResult is what one binary has done with the mixed load.
type mixedResult struct {
	container.Stats
	start       time.Time
	restarts    []time.Time
	busyBatches float64
	rows        []*row
	alerts      model.Vector // those that have fired
	fillsDisk   bool         // the topics grow fast enough for KaasdDiskFilling, on this machine's disk
}

// row is the result of one kind of client.
type row struct {
	name                     string
	records, missing, copies int
	waits                    []time.Duration
}

func (r *row) wait(quantile float64) time.Duration {
	slices.Sort(r.waits)
	return container.Result{Waits: r.waits}.Wait(quantile).Round(100 * time.Microsecond)
}

func (r *mixedResult) row(name string) *row {
	i := slices.IndexFunc(r.rows, func(each *row) bool { return each.name == name })
	if i < 0 {
		i = len(r.rows)
		r.rows = append(r.rows, &row{name: name})
	}
	return r.rows[i]
}

// isSteady reports whether the broker was serving at a time, and its clients had found it again.
func (r *mixedResult) isSteady(at time.Time) bool {
	near := func(restart time.Time) bool { return at.Sub(restart).Abs() < 10*time.Second }
	return at.After(r.start) && !slices.ContainsFunc(r.restarts, near)
}

// addFleet counts as missing what a library has given up. No binary may lose an acknowledged record.
func (r *mixedResult) addFleet(t *testing.T, f fleet, o *outcome) {
	row := r.row(f.tenant + " " + f.library)
	missing := o.missing(f.records())
	row.records += f.records()
	row.missing += missing
	row.copies += o.copies
	for _, c := range o.acked {
		row.waits = append(row.waits, c.took)
		for number := c.first; number < c.first+c.count; number++ {
			if !o.distinct[numberOf(number)] {
				t.Errorf("%s: record %d was acknowledged, and is not stored", f.name(), number)
				break
			}
		}
	}
	if missing+o.copies+len(o.errors) > 0 {
		t.Logf("%-36s %4.0f s %5d missing %5d copies %4d errors %.100q",
			f.name(), o.took.Seconds(), missing, o.copies, len(o.errors), o.errors[:min(len(o.errors), 1)])
	}
}

// addService leaves the waits around a restart out, which are about a hundredth of all.
func (r *mixedResult) addService(t *testing.T, client *numbered.Client, stored map[numbered.Position]string) {
	report := client.Verify(t, stored)
	distinct := map[string]bool{}
	for _, value := range stored {
		distinct[value] = true
	}
	r.rows = append(r.rows, &row{
		name: "quiet " + client.Library, records: report.Sent, missing: report.Sent - len(distinct),
		copies: len(stored) - len(distinct), waits: report.Latencies(r.isSteady),
	})
	t.Logf("the longest wait of %s, restarts included, was %v", client.Library, report.Longest(r.start))
}

// explainedAlerts has the labels of the alerts that the mixed load may raise. Both are about the tenant "throttled".
var explainedAlerts = []model.LabelSet{
	// It is at its limit for 92 s of every two minutes.
	{"alertname": "KaasdSharedLimitThrottling", "scope": "pool", "name": "throttled"},
	// Its requests wait longer than the 10 s that kafka-go allows, and get through on a retry.
	{"alertname": "KaasdProducersTimingOut", "pool": "throttled", "waited_for": "tenant"},
}

func (r *mixedResult) addAlerts(t *testing.T, prometheus *harness.Prometheus) {
	up, err := prometheus.Query(`max_over_time(kaasd_ready[1d]) == 1`)
	if err != nil || len(up) == 0 {
		t.Fatalf("Prometheus has not scraped the broker: %v", err)
	}
	r.alerts, err = prometheus.Query(`max_over_time(ALERTS{alertstate="firing"}[1d])`)
	harness.Must(t, err)
	for _, alert := range r.alerts {
		t.Logf("%v has fired", alert.Metric)
	}
}

// addGrowth takes the rate from the topics' sizes, so that space which the broker loses elsewhere explains no alert.
func (r *mixedResult) addGrowth(t *testing.T, prometheus *harness.Prometheus) {
	gigabytes := func(expr string) float64 {
		samples, err := prometheus.Query(expr)
		if err != nil || len(samples) != 1 {
			t.Fatalf("%s: got %v, %v; want one sample", expr, samples, err)
		}
		return float64(samples[0].Value) / 1e9
	}
	hourly := gigabytes(`sum(kaasd_log_size_bytes)`) / mixedLength.Hours()
	free := gigabytes(`kaasd_disk_free_bytes - kaasd_disk_reserve_bytes`)
	// The alert looks four hours ahead. The load comes in bursts, so its trend can exceed the average.
	r.fillsDisk = 5*hourly > free
	t.Logf("the topics grew by %.1f GB an hour, and the disk has %.1f GB free above its reserve", hourly, free)
}

func (r *mixedResult) wantOnlyExplainedAlerts(t *testing.T) {
	explained := slices.Clone(explainedAlerts)
	if r.fillsDisk {
		explained = append(explained, model.LabelSet{"alertname": "KaasdDiskFilling"})
	}
	for _, alert := range r.alerts {
		labels := model.LabelSet(alert.Metric)
		explains := func(some model.LabelSet) bool { return labels.Merge(some).Equal(labels) }
		if !slices.ContainsFunc(explained, explains) {
			t.Errorf("got %v, want no such alert from this load", alert.Metric)
		}
	}
}

func (r *mixedResult) log(t *testing.T) {
	for _, row := range r.rows {
		t.Logf("%-20s %8d records %6d missing %6d copies, p50 %v, p99 %v",
			row.name, row.records, row.missing, row.copies, row.wait(0.5), row.wait(0.99))
	}
	t.Logf("the backfill's connections wrote %.0f batches of 1 MB a second", r.busyBatches/mixedLength.Seconds())
	t.Logf("peaks: %d MiB with sockets, %d resident, %d of sockets; %d kills",
		r.PeakHeld>>20, r.PeakResident>>20, r.PeakSockets>>20, r.Kills)
}

// wantNoWorseThan allows the copies that any fleet may have, and twice the p99, which varies that much between runs.
func (r *mixedResult) wantNoWorseThan(t *testing.T, release *mixedResult) {
	// The backfill gets what the others leave of the CPU, so it shows any cost that a change adds to each batch.
	if least := release.busyBatches * 3 / 4; r.busyBatches < least {
		t.Errorf("the backfill wrote %.0f batches, want at least %.0f, three quarters of the release's", r.busyBatches, least)
	}
	for _, got := range r.rows {
		before := release.row(got.name)
		if got.missing > before.missing {
			t.Errorf("%s: %d records are missing, want at most the release's %d", got.name, got.missing, before.missing)
		}
		if most := max(before.copies, got.records*3/100); got.copies > most {
			t.Errorf("%s: got %d copies, want at most %d", got.name, got.copies, most)
		}
		if got.wait(0.99) > 2*before.wait(0.99) {
			t.Errorf("%s: got a p99 of %v, want at most twice the release's %v", got.name, got.wait(0.99), before.wait(0.99))
		}
	}
}
