//go:build e2e && linux

package drills

import (
	"strings"
	"testing"

	"kaasd/test/harness"
)

func TestHealthyDayRaisesNothing(t *testing.T) {
	t.Parallel()
	inBothPlaces(t, anywhere, func(t *testing.T, clustered bool) {
		d := newDrill(t, clustered)
		d.begin(true)
		withWriter(d)
		busy := unsettled.and(isZero("kaasd_team_up"), isZero("kaasd_team_lag_up"), above(0, "kaasd_quota_muted_connections"))
		rest := func() { d.hold(20, busy.absent) }
		rest()

		for _, b := range d.brokers { // a rolling restart, in which each pod gets a new address
			harness.Must(t, b.Stop())
			d.deletePod(b)
			d.hold(2, anyPhase)
			d.start()
			d.createPod(b)
			d.hold(2, busy.absent)
		}
		d.Kill() // a container's restart, which keeps the address
		if !clustered {
			d.editSegment(func(b []byte) []byte { return append(b, b[:70]...) }) // a torn write
		}
		d.hold(1, anyPhase)
		d.start()
		rest()

		d.kaasd("tenant create ads --admins= --max-partitions 10")
		d.createGroups(0, 1)
		d.failJobs() // without a dead-letter topic, by the user's choice
		rest()

		d.kaasd("quota set --user " + member + " --client-id job produce=8KiB")
		stop := d.keepWriting("job", 100_000)
		d.hold(1, above(0.5, "kaasd_team_application_throttled_ratio").present)
		stop()
		d.kaasd("quota unset --user " + member + " --client-id job produce")
		busy = busy.and(above(0, "kaasd_team_application_throttled_ratio"))
		rest()

		if clustered { // a smaller cluster
			harness.Must(t, d.brokers[1].Stop())
			d.deletePod(d.brokers[1])
			busy = unsettled
			d.hold(4, busy.absent)
		}
		d.wantOnly()
		d.finish()
	})
}

// The counters of a broker that has run for long are no news to a Prometheus that sees them for the first time.
func TestOldEventsRaiseNothing(t *testing.T) {
	t.Parallel()
	d := newDrill(t, false)
	d.begin(true)
	d.failJobs("errors.deadletterqueue.topic.name=missing")
	d.rejectNewTenant()
	d.hold(2*phaseMinutes, reaches(3, `kaasd_team_group_failed_records_total outcome="dropped"`).present)
	for _, samples := range d.samples {
		for minute := range phaseMinutes {
			delete(samples, minute)
		}
	}
	d.wantNone(d.now(), `count_over_time(ALERTS{alertstate="firing",alertname!~"KaasdDown|KaasdTeamMetricsMissing"}[2h])`)
	d.finish()
}

// Without the chart's ServiceMonitor, the rules cannot know a release's labels.
func TestMissingTargetsOfAnyRelease(t *testing.T) {
	t.Parallel()
	d := newDrill(t, false)
	d.rules = chartRules(t, false)
	d.begin(true)
	for _, g := range d.targets {
		g.labels = strings.ReplaceAll(g.labels, "kaasd-headless", "other")
	}
	d.hold(phaseMinutes, anyPhase)
	d.wantOnly()
	for _, g := range d.targets {
		g.gone = true
	}
	d.hold(10, anyPhase)
	for _, alert := range []string{"KaasdDown", "KaasdTeamMetricsMissing"} {
		d.wantSome(d.now(), `ALERTS{alertstate="firing",alertname="`+alert+`"}`)
	}
	d.finish()
}
