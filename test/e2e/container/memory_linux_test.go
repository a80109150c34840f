//go:build e2e

package container

import (
	"crypto/tls"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/harness/container"
	"kaasd/test/soak"
)

const (
	mib         = 1 << 20
	memoryLimit = 256 * mib
	largeNode   = 64 // processors
)

// A deployment is "plain", "tls" or "cluster".
type deployment string

// memoryLoad is what the tenant Busy does to a broker in memoryLimit, beside the tenant Quiet.
type memoryLoad struct {
	name             string
	connections      int
	codec            string
	records, padding int    // of a batch
	recompress       string // the topic's compression.type
	limits           string // of the pool
	replay           bool   // the connections read slowly what a few producers have written
	fleet            int    // producers of the tenant Rival, with plain requests of 900 kB

	short deployment // in which "make e2e" runs the load, if any
}

// A batch has 1 MB before compression. Those of the load "lz4" have 4 MB, which fill sarama's block.
var compressedLoads = []memoryLoad{
	{name: "zstd", connections: 100, codec: "zstd", records: 1000, padding: 950, short: "plain"},
	{name: "lz4", connections: 100, codec: "lz4", records: 1000, padding: 3900, short: "tls"},
	{name: "zstd-java", connections: 100, codec: "zstd-java", records: 1000, padding: 950},
	{name: "gzip", connections: 100, codec: "gzip", records: 1000, padding: 950},
	{name: "snappy", connections: 100, codec: "snappy", records: 1000, padding: 950},
	{name: "lz4-to-zstd", connections: 100, codec: "lz4", records: 1000, padding: 950, recompress: "zstd", short: "cluster"},
	{name: "zstd-to-gzip", connections: 100, codec: "zstd", records: 1000, padding: 950, recompress: "gzip"},
	{name: "zstd-to-none", connections: 100, codec: "zstd", records: 1000, padding: 950, recompress: "uncompressed"},
	// The garbage of the one tenant fills the heap, and the other fills the sockets.
	{name: "beside-fleet", connections: 100, codec: "zstd", records: 1000, padding: 950, recompress: "uncompressed", fleet: 300},
	{name: "none-to-zstd", connections: 100, codec: "none", records: 1000, padding: 950, recompress: "zstd"},
}

// The requests have 450 or 900 kB.
var socketLoads = []memoryLoad{
	{name: "throttled", connections: 200, codec: "none", records: 450, padding: 925, limits: "produce: 2MiB", short: "tls"},
	{name: "unlimited", connections: 300, codec: "none", records: 900, padding: 925, short: "plain"},
	{name: "slow-readers", connections: 200, codec: "none", records: 900, padding: 925, replay: true},
}

func TestCompressedBatchesFitOnLargeNode(t *testing.T) {
	forEach(t, compressedLoads, func(t *testing.T, load memoryLoad, d deployment) {
		load.run(t, harness.Binary(t), d).checkServed(t)
	})
}

func TestSocketsStayWithinTheirBudget(t *testing.T) {
	forEach(t, socketLoads, func(t *testing.T, load memoryLoad, d deployment) {
		got := load.run(t, harness.Binary(t), d)
		got.checkServed(t)
		if allowed := load.allowedSockets(t, got); got.PeakSockets > allowed {
			t.Errorf("the sockets took %d MiB, want at most %d", got.PeakSockets/mib, allowed/mib)
		}
	})
}

// The other tests would prove nothing with loads that any broker passes.
func TestLoadsOverwhelmRelease(t *testing.T) {
	soak.Only(t)
	released := harness.Release(t, harness.Releases["0.10.0"])
	// Whether 0.10.0 survives the first load depends on the machine's speed.
	for _, load := range compressedLoads[1:2] {
		t.Run(load.name, func(t *testing.T) {
			if got := load.run(t, released, "plain"); got.Kills == 0 && got.PeakHeld <= memoryLimit {
				t.Errorf("0.10.0 held %d MiB and was not killed, want it to exceed the limit", got.PeakHeld/mib)
			}
		})
	}
	// Under the first load, 0.10.0 exceeds the budget too narrowly for a test.
	for _, load := range socketLoads[1:] {
		t.Run(load.name, func(t *testing.T) {
			got := load.run(t, released, "plain")
			if allowed := load.allowedSockets(t, got); got.Kills == 0 && got.PeakSockets <= allowed {
				t.Errorf("the sockets of 0.10.0 took %d MiB, want more than %d", got.PeakSockets/mib, allowed/mib)
			}
		})
	}
}

// BenchmarkMemory logs the figures of the manual. Run it with -benchtime 1x.
func BenchmarkMemory(b *testing.B) {
	binaries := map[string]string{"0.10.0": harness.Release(b, harness.Releases["0.10.0"]), "kaasd": harness.Binary(b)}
	for _, load := range slices.Concat(compressedLoads[:2], socketLoads[:2]) {
		for name, binary := range binaries {
			b.Run(load.name+"/"+name, func(b *testing.B) { load.run(b, binary, "plain") })
		}
		b.Run(load.name+"/kafka", func(b *testing.B) { load.runKafka(b) })
	}
}

// runKafka leaves most of the limit to the JVM itself. Kafka's defaults need several times as much.
func (load memoryLoad) runKafka(t testing.TB) outcome {
	c := container.NewNode(t).Reserve().Add(container.Options{Memory: memoryLimit})
	jvm := []string{"-Xmx96m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"}
	k := harness.LaunchKafka(t, c.Launcher, jvm, "log.cleaner.dedupe.buffer.size=2097152", "queued.max.request.bytes=16777216",
		"socket.request.max.bytes=8388608")
	if load.limits != "" {
		quota := "quota set --client-id=" + container.Busy + " " + strings.ReplaceAll(load.limits, ": ", "=")
		harness.Run(t, harness.CommandLine(harness.Binary(t), k.Address, quota))
	}
	return load.apply(t, c, k.Address, nil)
}

func forEach(t *testing.T, loads []memoryLoad, test func(*testing.T, memoryLoad, deployment)) {
	for _, load := range loads {
		for _, d := range []deployment{"plain", "tls", "cluster"} {
			if soak.On || d == load.short {
				t.Run(fmt.Sprint(load.name, "/", d), func(t *testing.T) { test(t, load, d) })
			}
		}
	}
}

// allowedSockets returns a quarter of the limit, on top of the receive buffers with which the connections begin.
// A replay adds the responses of 100 ms, because a client that pauses delays its acknowledgements.
func (load memoryLoad) allowedSockets(t *testing.T, got outcome) int64 {
	text, err := os.ReadFile("/proc/sys/net/ipv4/tcp_rmem")
	harness.Must(t, err)
	var lowest, initial int64
	_, err = fmt.Sscan(string(text), &lowest, &initial)
	harness.Must(t, err)
	allowed := memoryLimit/4 + int64(load.connections)*initial
	if load.replay {
		allowed += int64(got.results[container.Busy].Bytes / 10)
	}
	return allowed
}

// run starts a broker on a large node, and applies the load.
func (load memoryLoad) run(t testing.TB, binary string, d deployment) outcome {
	c := container.NewNode(t).Reserve().Add(container.Options{Memory: memoryLimit, Processors: largeNode})
	flags := container.PoolFlags(t, load.limits)
	if d == "cluster" {
		cluster := harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t), flags...)
		cluster.Binary = binary
		node := cluster.AddNode()
		node.Launcher = c.Launcher
		harness.Must(t, cluster.Start())
		return load.apply(t, c, node.Address, nil)
	}
	b := harness.NewBroker(binary, t.TempDir(), flags...)
	b.Launcher = c.Launcher
	var config *tls.Config
	if d == "tls" {
		config = container.UseTLS(t, b)
	}
	b.Run(t)
	return load.apply(t, c, b.Address, config)
}

type outcome struct {
	container.Stats
	results map[string]container.Result
}

func (load memoryLoad) apply(t testing.TB, c *container.Container, address string, config *tls.Config) outcome {
	busy := container.Clients{ID: container.Busy, Batch: container.Batch(t, load.codec, load.records, load.padding)}
	if load.recompress != "" {
		busy.Configs = map[string]string{"compression.type": load.recompress}
	}
	if load.replay {
		busy.Connections = 8
		writers := container.StartLoad(t, address, config, busy)
		writers.Measure(time.Second)
		writers.Stop()
		busy.FetchBytes = 8 * mib
		busy.Pause = time.Second
	}
	busy.Connections = load.connections

	all := []container.Clients{container.QuietProducer(t), busy}
	if load.fleet > 0 {
		all = append(all, container.Clients{ID: container.Rival, Connections: load.fleet, Batch: container.Batch(t, "none", 900, 925)})
	}
	running := container.StartLoad(t, address, config, all...)
	got := outcome{results: running.Measure(5 * time.Second),
		Stats: c.Stats()}
	running.Stop()
	t.Log(got)
	return got
}

func (o outcome) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%d kills, %d MiB resident, %d MiB in sockets, %d MiB held at once; ",
		o.Kills, o.PeakResident/mib, o.PeakSockets/mib, o.PeakHeld/mib)
	busy := o.results[container.Busy]
	fmt.Fprintf(&text, "busy: %.0f requests/s, %.1f MB/s; ", busy.Requests, busy.Bytes/1e6)
	fmt.Fprintf(&text, "quiet: p99 %v", o.results[container.Quiet].Wait(0.99).Round(100*time.Microsecond))
	return text.String()
}

func (o outcome) checkServed(t *testing.T) {
	t.Helper()
	if o.Kills > 0 {
		t.Fatal("the kernel killed the broker for lack of memory")
	}
	// Version 1 of cgroups lets the sockets exceed the limit.
	if o.PeakHeld > memoryLimit {
		t.Errorf("the broker and its sockets held %d MiB, want at most the limit of %d", o.PeakHeld/mib, memoryLimit/mib)
	}
	for id, r := range o.results {
		if r.Err != nil || r.Requests == 0 {
			t.Errorf("%s got %.0f responses/s and the error %v, want responses and no error", id, r.Requests, r.Err)
		}
	}
}
