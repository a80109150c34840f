//go:build e2e

package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

func runWithPolicy(b *testing.B, lines ...string) *harness.Broker {
	path := filepath.Join(b.TempDir(), "policy.yaml")
	check(b, os.WriteFile(path, []byte("version: 1\n"+strings.Join(lines, "\n")), 0o600))
	return harness.RunBroker(b, "--quota-policy-file", path)
}

// tenantProducer returns a function that produces one batch of size bytes to a topic
// named after the client ID.
func tenantProducer(b *testing.B, broker *harness.Broker, clientID string, size int, options ...kgo.Opt) func() {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(broker.Address), kgo.ClientID(clientID), kgo.AllowAutoTopicCreation(),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	check(b, err)
	b.Cleanup(client.Close)
	value := make([]byte, size)
	produce := func() {
		if err := client.ProduceSync(b.Context(), &kgo.Record{Topic: clientID, Value: value}).FirstErr(); err != nil {
			b.Error(err)
		}
	}
	produce()
	return produce
}

// reportRatio alternates two measurements and reports their medians.
func reportRatio(b *testing.B, unit string, without, with func() float64) {
	var base, changed []float64
	for b.Loop() {
		base, changed = append(base, without()), append(changed, with())
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(base), "without-"+unit)
	b.ReportMetric(median(changed), "with-"+unit)
	b.ReportMetric(median(changed)/median(base), "with/without")
}

// BenchmarkPolicyCPU compares broker CPU per GB of 16 KiB batches without a policy and
// with 1,000 pools that have every limit and own topics, a topic rule and a broker total.
// Both brokers count usage.
//
// Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, and -benchtime 61x:
// the ratio is 1.00.
func BenchmarkPolicyCPU(b *testing.B) {
	const limits = "produce: 1TB, request: 10000, max_storage: 1TB, max_partitions: 100, max_groups: 100, max_transactional_ids: 100"
	lines := []string{"broker: {produce: 1TB}", "topics: [{name: c*, produce: 1TB}]", "pools:"}
	for i := range 1000 {
		lines = append(lines, fmt.Sprintf("- {name: p%d, client_ids: [c%[1]d], topics: [c%[1]d], %s}", i, limits))
	}
	round := func(broker *harness.Broker) func() float64 {
		return cpuPerGB(b, broker, 8000, tenantProducer(b, broker, "c999", cpuBatchBytes))
	}
	reportRatio(b, "cpu-s/GB", round(harness.RunBroker(b)), round(runWithPolicy(b, lines...)))
}

const cpuBatchBytes = 16 << 10

// cpuPerGB returns a measurement of the broker's CPU seconds for a GB of batches, each of which
// transfer moves.
func cpuPerGB(b *testing.B, broker *harness.Broker, batches int, transfer func()) func() float64 {
	return func() float64 {
		before, err := broker.Usage()
		check(b, err)
		for range batches {
			transfer()
		}
		after, err := broker.Usage()
		check(b, err)
		return (after.CPU - before.CPU).Seconds() / (float64(batches) * cpuBatchBytes / 1e9)
	}
}

// BenchmarkPolicyLightTenant compares the p99 produce latency of a light tenant without
// and with a neighbor that saturates the broker total.
//
// Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, and -benchtime 61x:
// the p99 rises from 0.50 to 0.78 ms.
func BenchmarkPolicyLightTenant(b *testing.B) {
	broker := runWithPolicy(b, "broker: {produce: 20MiB}", "pools: [{name: heavy, client_ids: [heavy]}]")
	light, heavy := tenantProducer(b, broker, "light", 1<<10), tenantProducer(b, broker, "heavy", 64<<10)
	p99 := func() float64 {
		latencies := make([]float64, 500)
		for i := range latencies {
			time.Sleep(time.Millisecond)
			start := time.Now()
			light()
			latencies[i] = time.Since(start).Seconds() * 1000
		}
		slices.Sort(latencies)
		return latencies[len(latencies)*99/100]
	}
	reportRatio(b, "p99-ms", p99, func() float64 {
		var wg sync.WaitGroup
		defer wg.Wait()
		ctx, stop := context.WithCancel(b.Context())
		defer stop()
		wg.Go(func() {
			for ctx.Err() == nil {
				heavy()
			}
		})
		time.Sleep(time.Second) // the burst passes
		return p99()
	})
}
