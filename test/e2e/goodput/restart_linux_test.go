//go:build e2e

package goodput

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/test/harness"
)

// restartDevices lets x.restarts more devices join f once its requests have filled the broker's memory. They are killed
// while they wait, and start again together. wait returns the outcome of that second run, or nil without such devices.
func (x trial) restartDevices(t *testing.T, to target, f fleet) (wait func() (fleet, *outcome)) {
	const joinAfter, killAfter = 4 * time.Second, 3 * time.Second
	if x.restarts == 0 {
		return func() (fleet, *outcome) { return fleet{}, nil }
	}
	restarted := f
	restarted.tenant = f.user()
	restarted.size = x.restarts
	killed := restarted
	killed.round = 1
	killed.patience = killAfter
	for _, each := range []fleet{killed, restarted} {
		harness.CreateTopic(t, []string{to.plain}, each.name(), each.partitions(), nil)
	}
	var o *outcome
	var running errgroup.Group
	running.Go(func() (err error) {
		time.Sleep(joinAfter)
		if _, err := killed.runAlone(to); err != nil {
			return err
		}
		awaitDepartures(t, to, x.restarts/2)
		o, err = restarted.runAlone(to)
		return err
	})
	return func() (fleet, *outcome) {
		harness.Must(t, running.Wait())
		return restarted, o
	}
}

// awaitDepartures returns once the broker has counted that many abandoned requests, or after 10 s. A FIN can be behind
// more bytes than the broker's buffer takes, and Kafka has no such counter.
func awaitDepartures(t *testing.T, to target, count int) {
	departures := 0.0
	for due := time.Now().Add(10 * time.Second); time.Now().Before(due) && departures < float64(count); {
		time.Sleep(500 * time.Millisecond)
		if to.http == "" {
			continue
		}
		departures = 0
		for series, value := range harness.Metrics(t, to.http) {
			if strings.HasPrefix(series, "kaasd_tenant_abandoned_requests_total") {
				departures += value
			}
		}
	}
	t.Logf("%s: the devices restart after %g abandoned requests", t.Name(), departures)
}
