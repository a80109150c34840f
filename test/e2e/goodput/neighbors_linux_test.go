//go:build e2e

package goodput

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/test/harness"
	"kaasd/test/harness/container"
	"kaasd/test/harness/link"
)

// writeSteadily warms the broker up, and then writes 500 kB five times a second. stop returns the sorted
// latencies of the writes that were due between two times. If user is set, the team logs in with that name.
func writeSteadily(t *testing.T, to target, user string) (stop func(from, until time.Time) []time.Duration) {
	harness.CreateTopic(t, []string{to.plain}, "nearby", 1, nil)
	identity := kgo.ClientID(container.Quiet)
	if user != "" {
		identity = kgo.SASL(plain.Auth{User: user, Pass: user}.AsMechanism())
		to.plain = to.login
	}
	client := newClient(t, to, kgo.DefaultProduceTopic("nearby"), identity)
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
// Their topic stays small if the broker checks its retention often. stop returns their first error.
func runFastFleet(t *testing.T, to target) (stop func() error) {
	load := container.StartLoad(t, to.plain, nil, container.Clients{
		ID: container.Busy, Connections: 200, Batch: container.Batch(t, "none", 900, 925),
		Configs: map[string]string{"segment.bytes": "67108864", "retention.bytes": "67108864", "file.delete.delay.ms": "0"},
	})
	load.Measure(3 * time.Second)
	return func() error {
		defer load.Stop()
		return load.Measure(0)[container.Busy].Err
	}
}

// runSteadyProducers starts four producers with the user of f, which are 20 ms away and write 13 MB/s together.
func runSteadyProducers(t *testing.T, to target, f fleet) (stop func()) {
	const producers, interval, recordsEach = 4, 40 * time.Millisecond, 13
	far := link.New(t, link.Options{RoundTrip: 20 * time.Millisecond})
	small := map[string]*string{"segment.bytes": new("67108864"), "retention.bytes": new("67108864"), "file.delete.delay.ms": new("0")}
	harness.CreateTopic(t, []string{to.plain}, "steady", 1, small)
	value := numberedValue(0, recordBytes)
	var acknowledged atomic.Int64
	count := func(_ *kgo.Record, err error) {
		if err == nil {
			acknowledged.Add(recordBytes)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	for range producers {
		client := dialAcross(t, far, to, f, kgo.DefaultProduceTopic("steady"), kgo.ProducerBatchCompression(kgo.NoCompression()))
		writing.Go(func() {
			defer client.Close()
			for tick := time.Tick(interval); ctx.Err() == nil; <-tick {
				for range recordsEach {
					client.Produce(ctx, &kgo.Record{Value: value}, count)
				}
			}
		})
	}
	start := time.Now()
	time.Sleep(3 * time.Second) // their buffers grow
	return func() {
		cancel()
		writing.Wait()
		t.Logf("%s: the steady producers wrote %.1f MB/s", t.Name(), float64(acknowledged.Load())/1e6/time.Since(start).Seconds())
	}
}
