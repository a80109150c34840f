//go:build e2e

package container

import (
	"slices"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/harness/container"
)

// BenchmarkBesideRelease tells a regression from a change in the machine's speed, when TestMixedLoad has failed. The
// brokers take turns of two seconds, so such a change hits all alike. The newest release also runs a second time,
// which shows how much two equal programs differ. Run it with -benchtime=24x.
//
// Measured with 0.15.0 beside 0.14.0 on 2 cores of an AMD EPYC:
//
//	load          busy ratio  of 0.14.0 again  quiet p99, ms  on 0.14.0
//	cpu-and-disk  1.13        1.02             13             17
//	disk          0.90        0.99             127            206
func BenchmarkBesideRelease(b *testing.B) {
	retention := map[string]string{"segment.bytes": "16777216", "retention.bytes": "33554432"}
	cpu := container.Clients{ID: container.Busy, Connections: 64, Batch: container.Batch(b, "zstd", 100, 10_000), Configs: retention}
	disk := container.Clients{
		ID: container.Rival, Connections: 8, Batch: container.Batch(b, "none", 100, 10_000), Configs: retention,
		Pause: 80 * time.Millisecond, // 100 MB/s in all
	}
	flood := container.Clients{ID: container.Busy, Connections: 300, Batch: disk.Batch, Configs: retention}
	b.Run("cpu", func(b *testing.B) { takeTurns(b, cpu, container.QuietProducer(b)) })
	b.Run("cpu-and-disk", func(b *testing.B) { takeTurns(b, cpu, disk, container.QuietProducer(b)) })
	b.Run("disk", func(b *testing.B) { takeTurns(b, flood, container.QuietProducer(b)) })
}

// contender is a broker, with the sum of its turns.
type contender struct {
	name, binary string
	address      string
	busy         float64 // batches per second
	quiet        container.Result
}

func takeTurns(b *testing.B, clients ...container.Clients) {
	release := harness.Release(b, harness.Releases[harness.NewestRelease])
	all := []*contender{{name: "release", binary: release}, {name: "again", binary: release}, {name: "current", binary: harness.Binary(b)}}
	node := container.NewNode(b).Reserve()
	for _, c := range all {
		pod := node.Add(container.Options{Memory: 512 << 20, Shares: 102, Processors: manyProcessors})
		c.address = pod.RunBroker(c.binary, container.PoolFlags(b, "")...).Address
	}
	for round := 0; b.Loop(); round++ {
		for i := range all {
			all[(round+i)%len(all)].takeTurn(b, clients)
		}
	}
	for _, c := range all {
		slices.Sort(c.quiet.Waits)
		b.ReportMetric(c.busy/all[0].busy, c.name+"-busy-ratio")
		b.ReportMetric(c.quiet.Wait(0.5).Seconds()*1000, c.name+"-quiet-p50-ms")
		b.ReportMetric(c.quiet.Wait(0.99).Seconds()*1000, c.name+"-quiet-p99-ms")
	}
}

func (c *contender) takeTurn(b *testing.B, clients []container.Clients) {
	load := container.StartLoad(b, c.address, nil, clients...)
	defer load.Stop()
	load.Measure(500 * time.Millisecond)
	got := load.Measure(1500 * time.Millisecond)
	for _, result := range got {
		harness.Must(b, result.Err)
	}
	c.busy += got[container.Busy].Requests
	c.quiet.Waits = append(c.quiet.Waits, got[container.Quiet].Waits...)
}
