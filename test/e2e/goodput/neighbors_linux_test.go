//go:build e2e

package goodput

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/harness/container"
)

// writeSteadily warms the broker up, and then writes 500 kB five times a second. stop returns the sorted
// latencies of the writes that were due between two times.
func writeSteadily(t *testing.T, to target) (stop func(from, until time.Time) []time.Duration) {
	harness.CreateTopic(t, []string{to.plain}, "nearby", 1, nil)
	client := newClient(t, to, kgo.DefaultProduceTopic("nearby"), kgo.ClientID(container.Quiet))
	value := numberedValue(0, 500_000)
	write := func() {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Value: value}).FirstErr(); err != nil && !errors.Is(err, kgo.ErrClientClosed) {
			t.Errorf("the nearby team's write: %v", err)
		}
	}
	for range 20 {
		write()
	}
	took := map[time.Time]time.Duration{}
	stopping := make(chan struct{})
	var writing sync.WaitGroup
	writing.Go(func() {
		for due := time.Now(); ; due = due.Add(200 * time.Millisecond) {
			select {
			case <-stopping:
				return
			case <-time.After(time.Until(due)):
				write()
				took[due] = time.Since(due)
			}
		}
	})
	end := sync.OnceFunc(func() {
		close(stopping)
		// A broker that is overwhelmed may never answer. That write then counts with its time so far.
		defer time.AfterFunc(10*time.Second, client.Close).Stop()
		writing.Wait()
	})
	t.Cleanup(end)
	return func(from, until time.Time) (latencies []time.Duration) {
		end()
		for due, latency := range took {
			if due.After(from) && due.Before(until) {
				latencies = append(latencies, latency)
			}
		}
		slices.Sort(latencies)
		return latencies
	}
}

// runFastFleet starts 200 producers of another tenant, and returns when their buffers have had time to grow.
// Their topic stays small if the broker checks its retention often.
func runFastFleet(t *testing.T, to target) (stop func()) {
	load := container.StartLoad(t, to.plain, nil, container.Clients{
		ID: container.Busy, Connections: 200, Batch: container.Batch(t, "none", 900, 925),
		Configs: map[string]string{"segment.bytes": "67108864", "retention.bytes": "67108864", "file.delete.delay.ms": "0"},
	})
	load.Measure(3 * time.Second)
	return func() {
		if r := load.Measure(0)[container.Busy]; r.Err != nil {
			t.Errorf("the fast fleet: %v", r.Err)
		}
		load.Stop()
	}
}
