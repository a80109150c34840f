//go:build e2e

package goodput

import (
	"flag"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/ctxtime"
	"kaasd/test/e2e/numbered"
	"kaasd/test/harness"
	"kaasd/test/harness/container"
	"kaasd/test/soak"
)

var mixedLength = flag.Duration("mixed", 20*time.Minute, "time for which TestMixedLoad runs each binary, at least 4m")

const (
	chartMemory = 512 << 20
	chartShares = 102 // a request of 100m

	chartShutdownDelay = 5 * time.Second

	// The quiet service and the backfill's replay have no login, so the first differs by its default client IDs.
	mixedPolicy = `version: 1
pools:
  - {name: quiet, client_ids: ["producer-*", "consumer-*", rdkafka]}
  - {name: backfill, users: [backfill, ANONYMOUS]}
  - {name: throttled, users: [throttled], produce: 1MiB}
  - {name: devices, users: [devices]}
  - {name: queue, users: [queue], produce: 1MiB}
`
	// mixedCycle is the time after which the schedule of the fleets repeats.
	mixedCycle = 2 * time.Minute
	// At this point of a cycle, each fleet is writing.
	restartAfter = 33 * time.Second
)

// TestMixedLoad looks for a change that helps one kind of client and hurts another. Five tenants share a broker
// in the chart's container, on a node with 32 processors:
//
//	quiet      a Java and a librdkafka service each write 100 records a second, and read them
//	backfill   64 connections write zstd as fast as the broker takes it; 32 kafka-go producers join them every 30 s
//	throttled  48 producers with a backlog for 92 s, every two minutes
//	devices    200 kafka-go producers with 1 Mbit/s each, every minute
//	queue      see startQueue; an export of 32 MB throttles its tenant every two minutes
//
// The broker is stopped after a third of the time, and killed after two thirds. The fleets run in another pod with
// the broker's CPU request, so they cannot starve it. Prometheus evaluates the shipped alerts all the while.
//
// With 0.13.0 on 2 cores of an AMD EPYC, every record was stored, and only the throttled kafka-go fleet stored
// copies: 66 of 48,000. The quiet service's p99 was 21 ms, and the broker held up to 266 MiB with its sockets.
// A p99 can vary by a factor of two between runs, and the backfill's rate by a third. To see whether such a gap is
// the machine's, run BenchmarkBesideRelease in test/e2e/container.
func TestMixedLoad(t *testing.T) {
	soak.Only(t)
	var before, got *mixedResult
	t.Run(harness.NewestRelease, func(t *testing.T) {
		before = runMixed(t, harness.Release(t, harness.Releases[harness.NewestRelease]))
	})
	t.Run("current", func(t *testing.T) {
		got = runMixed(t, harness.Binary(t))
		if got.Kills > 0 || got.PeakHeld > chartMemory {
			t.Errorf("got %d kills and a peak of %d MiB, want the broker within its limit", got.Kills, got.PeakHeld>>20)
		}
		got.wantOnlyExplainedAlerts(t)
	})
	if before != nil && got != nil {
		got.wantNoWorseThan(t, before)
	}
}

// round is a fleet that begins at a fixed time, so that each binary is offered the same records.
type round struct {
	fleet
	at time.Duration
}

func mixedRounds(length time.Duration) (rounds []round) {
	repeat := func(f fleet, first, every time.Duration, libraries ...string) {
		for at := first; at < length; at += every {
			f.library = libraries[f.round%len(libraries)]
			rounds = append(rounds, round{f, at})
			f.round++
		}
	}
	repeat(fleet{tenant: "backfill", direction: "backfill", limit: "none", size: 32}, time.Second, mixedCycle/4, "kafka-go")
	// kafka-go gives up if a restart meets its first request for metadata. The devices can need 3 s to get past that,
	// and their uploads take longer than this lead.
	const lead = 5 * time.Second
	repeat(fleet{tenant: "devices", direction: "upload", limit: "none", size: 200}, restartAfter-lead, mixedCycle/2, "kafka-go")
	repeat(fleet{tenant: "queue", direction: "produce", limit: "tenant", size: 16}, 20*time.Second, mixedCycle, "franz-go")
	// In 20 minutes, kafka-go meets the first restart, and franz-go the second.
	repeat(fleet{tenant: "throttled", direction: "produce", limit: "tenant"}, 0, mixedCycle,
		"sarama", "kafka-go", "franz-go", "kafka-go")
	return rounds
}

// startRounds returns a function that waits for their outcomes.
func startRounds(t *testing.T, to target, rounds []round) (wait func() []*outcome) {
	outcomes := make([]*outcome, len(rounds))
	var running errgroup.Group
	for i, r := range rounds {
		running.Go(func() (err error) {
			if !ctxtime.Sleep(t.Context(), r.at) {
				return t.Context().Err()
			}
			var loading sync.WaitGroup
			loading.Add(1)
			outcomes[i], err = r.run(to, &loading, 0)
			return err
		})
	}
	return func() []*outcome {
		harness.Must(t, running.Wait())
		return outcomes
	}
}

func runMixed(t *testing.T, binary string) *mixedResult {
	node := container.NewNode(t).Reserve()
	c := node.Add(container.Options{Memory: chartMemory, Shares: chartShares, Processors: 32})
	rounds := mixedRounds(*mixedLength)
	var fleets []fleet
	for _, r := range rounds {
		fleets = append(fleets, r.fleet)
	}
	b := harness.NewBroker(binary, t.TempDir(), append(loginFlags(t, fleets), "--quota-model=kafka",
		"--shutdown-delay="+chartShutdownDelay.String(), "--quota-policy-file="+writeFile(t, "policy.yaml", mixedPolicy))...)
	b.Launcher = c.Launcher
	b.LogFile = t.ArtifactDir() + "/broker.log"
	to := target{plain: b.Address, login: harness.FreeAddress(), from: inPod(node.Add(container.Options{Shares: chartShares}))}
	addListener(b, "SASL_PLAINTEXT", to.login)
	b.Run(t)
	prometheus := harness.RunPrometheus(t, b.HTTP)

	servers := []string{b.Address}
	for _, f := range fleets {
		harness.CreateTopic(t, servers, f.name(), f.partitions(), nil)
	}
	quiet := numbered.StartFleet(t, []string{"java", "librdkafka"}, numbered.Options{Servers: servers, Partitions: 3, Rate: 100},
		func(topic string) { harness.CreateTopic(t, servers, topic, 3, nil) })
	q := startQueue(t, to)

	result := &mixedResult{start: time.Now()}
	wait := startRounds(t, to, rounds)
	result.superviseBroker(t, b)
	quiet.StopProducing(t)
	q.stopSubmitting()
	outcomes := wait()
	result.Stats = c.Stats()
	result.addAlerts(t, prometheus)
	result.addGrowth(t, prometheus)

	for _, client := range quiet {
		result.addService(t, client, numbered.Stored(t, servers, client.Topic))
	}
	q.addTo(t, result)
	for i, r := range rounds {
		outcomes[i].addStored(t, to, r.name())
		result.addFleet(t, r.fleet, outcomes[i])
	}
	result.log(t)
	return result
}

func inPod(c *container.Container) site {
	return site{place: func(cmd *exec.Cmd) *exec.Cmd {
		args := slices.Concat(c.Launcher, cmd.Args)
		return exec.Command(args[0], args[1:]...)
	}}
}

// superviseBroker restarts the broker as planned, and also after a lack of memory, as a kubelet would. It keeps the
// backfill's connections busy, which do not reconnect by themselves.
func (r *mixedResult) superviseBroker(t *testing.T, b *harness.Broker) {
	busy := container.Clients{
		ID: container.Busy, Connections: 64, Batch: container.Batch(t, "zstd", 100, 10_000),
		Configs: map[string]string{"segment.bytes": "16777216", "retention.bytes": "33554432"},
	}
	stopAt := (*mixedLength / 3).Truncate(mixedCycle) + restartAfter - chartShutdownDelay
	killAt := (*mixedLength * 2 / 3).Truncate(mixedCycle) + restartAfter
	for _, phase := range []struct {
		until time.Duration
		end   func()
	}{
		{stopAt, func() { harness.Must(t, b.Stop()) }},
		{killAt, func() { b.Kill() }},
		{*mixedLength, func() {}},
	} {
		var load *container.Load
		for left := phase.until - time.Since(r.start); left > 0; left = phase.until - time.Since(r.start) {
			if !b.Running() {
				r.restarts = append(r.restarts, time.Now())
				if load != nil {
					load.Stop()
					load = nil
				}
				harness.Must(t, b.Start())
			}
			if load == nil {
				load = container.StartLoad(t, b.Address, nil, busy)
			}
			period := min(left, time.Second)
			r.busyBatches += load.Measure(period)[container.Busy].Requests * period.Seconds()
		}
		if err := load.Measure(0)[container.Busy].Err; err != nil {
			t.Errorf("a connection of the backfill has ended: %v", err)
		}
		phase.end()
		load.Stop()
	}
}
