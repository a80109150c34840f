//go:build e2e

package compare

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"kaasd/test/harness"
)

// sharedBroker is a broker with many tenants, each of which has a user, quotas, ACLs, a
// topic and a consumer group. The result is the latency of the light ones.
//
//   - A tenant logs in with SCRAM-SHA-512 over TLS. On kaasd it is also a namespace, and Kafka runs
//     the StandardAuthorizer. Kafka needs an open file for each partition and connection.
//   - Both brokers get the same quotas for bytes and request time. Byte quotas are at least four
//     times a tenant's rate, so that both carry the same load.
//   - All clients are franz-go clients in one process, and the producers are idempotent. Heavy ones
//     linger for 10 ms. The replaying tenant fetches 1 MiB at a time, which is not in the page cache.
//   - Latency counts from the intended send time to the consumer's poll, and includes up to 1 ms of
//     the clients' timers. A lost or repeated record fails the run.
var sharedBroker = workload{name: "shared-broker", secure: true, authorizer: true}

const (
	heavyTenants     = 3
	lightTenants     = 46 // one more tenant replays
	tenantPartitions = 40

	heavyPerSecond = 2e6 / recordBytes // records of one tenant
	lightPerSecond = 10

	// leadIn is the unmeasured start of a round, in which the brokers finish the work that
	// connecting has caused.
	leadIn = 2 * time.Second

	// warmUpFactor multiplies the light tenants' rate while the JVM warms up, because it
	// compiles a method after a number of calls.
	warmUpFactor = 4
)

// sharedTarget is a broker that has the tenants.
type sharedTarget struct {
	*broker
	tenants  []tenant // that produce
	replayer replayer
}

func runShared(b *testing.B, env *environment) workloadResult {
	// All clients share one heap, and its collections would add to every tenant's latency.
	defer debug.SetGCPercent(debug.SetGCPercent(1000))

	result := workloadResult{workload: sharedBroker}
	var targets []*sharedTarget
	for _, name := range env.brokers {
		t := newSharedTarget(b, env.start(b, name, sharedBroker))
		if name == "kafka" {
			t.warmUp(func() (sample, error) { return t.round(b, warmUpFactor), nil })
		}
		targets = append(targets, t)
		result.brokers = append(result.brokers, brokerResult{name: name})
	}
	result.alternate(func(i int) (sample, error) { return targets[i].round(b, 1), nil })
	for i, t := range targets {
		result.brokers[i].peakResident = t.usage(b).PeakResident
	}
	return result
}

func newSharedTarget(b *testing.B, br *broker) *sharedTarget {
	t := &sharedTarget{broker: br}
	for i := range heavyTenants {
		t.tenants = append(t.tenants, tenant{broker: br, user: fmt.Sprint("heavy", i), perSecond: heavyPerSecond})
	}
	for i := range lightTenants {
		t.tenants = append(t.tenants, tenant{broker: br, user: fmt.Sprint("light", i), perSecond: lightPerSecond, light: true})
	}
	for _, tenant := range t.tenants {
		tenant.create(b)
	}
	t.replayer = newReplayer(b, br, leadIn+*rateLength)
	return t
}

// round connects the clients, runs them for leadIn and -rate-length, and closes them. It
// multiplies the light tenants' rate by lightFactor. A lost record ends the benchmark.
func (t *sharedTarget) round(b *testing.B, lightFactor float64) sample {
	length := leadIn + *rateLength
	ctx, cancel := context.WithTimeout(b.Context(), length+harness.Timeout)
	defer cancel()
	clients := make([]*tenantClients, len(t.tenants))
	var connecting errgroup.Group
	for i, tenant := range t.tenants {
		if tenant.light {
			tenant.perSecond *= lightFactor
		}
		clients[i] = tenant.newClients(b, length)
		defer clients[i].close()
		connecting.Go(func() error { return clients[i].connect(ctx) })
	}
	check(b, connecting.Wait())
	syscall.Sync() // writeback of earlier rounds would disturb this one
	replay := t.replayer.connect(ctx, b)
	defer replay.Close()
	reserve, err := reservePages(int(t.bytesPerSecond() * length.Seconds() * 1.5))
	check(b, err)
	defer unix.Munmap(reserve)
	runtime.GC()

	start := time.Now()
	g, running := errgroup.WithContext(ctx)
	g.Go(func() error { return reserve.free(running, length) })
	g.Go(func() error { return t.replayer.read(running, replay, start) })
	for i, c := range clients {
		// Independent tenants do not send at the same instant.
		phase := float64(i) / float64(len(clients)) / c.schedule.perSecond
		c.schedule.start = start.Add(time.Duration(phase * float64(time.Second)))
		g.Go(func() error { return c.run(running) })
	}
	time.Sleep(time.Until(start.Add(leadIn)))
	result := t.measure(b, g.Wait)

	var latencies []time.Duration
	for _, c := range clients {
		check(b, c.consumer.CommitUncommittedOffsets(ctx)) // the next round continues there
		if c.light {
			latencies = append(latencies, c.latencies[int(c.schedule.perSecond*leadIn.Seconds()):]...)
		}
	}
	slices.Sort(latencies)
	result.p50, result.p99 = latencies[len(latencies)/2], p99(latencies)
	return result
}

// bytesPerSecond returns what all tenants produce and replay.
func (t *sharedTarget) bytesPerSecond() float64 {
	return (heavyTenants*heavyPerSecond + lightTenants*lightPerSecond + t.replayer.perSecond) * recordBytes
}

// measure returns the time and the CPU time that pass until wait returns.
func (t *sharedTarget) measure(b *testing.B, wait func() error) sample {
	start, before, compiled, clients := time.Now(), t.usage(b), t.compilerTime(b), ownCPU(b)
	if err := wait(); err != nil {
		b.Fatalf("%s: %v", t.name, err)
	}
	s := sample{bytes: int64(t.bytesPerSecond() * rateLength.Seconds()), elapsed: time.Since(start)}
	s.clients = ownCPU(b) - clients
	s.compiler = t.compilerTime(b) - compiled
	s.cpu = t.usage(b).CPU - before.CPU - s.compiler
	return s
}

func ownCPU(b *testing.B) time.Duration {
	var usage unix.Rusage
	check(b, unix.Getrusage(unix.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func sharedTable(results []workloadResult) string {
	brokerCPU := func(s sample) float64 { return 100 * s.cpu.Seconds() / s.elapsed.Seconds() }
	compilerCPU := func(s sample) float64 { return 100 * s.compiler.Seconds() / s.elapsed.Seconds() }
	clientCPU := func(s sample) float64 { return 100 * s.clients.Seconds() / s.elapsed.Seconds() }
	var rows [][]string
	for _, w := range results {
		for _, br := range w.brokers {
			rows = append(rows, []string{br.name,
				w.cell(br.name, sample.p50Millis), w.cell(br.name, sample.p99Millis), w.spread(br.name, sample.p99Millis),
				w.cell(br.name, brokerCPU), number(float64(br.peakResident) / 1e6),
				number(w.median(br.name, compilerCPU)), number(w.median(br.name, clientCPU)),
			})
		}
	}
	return table(rows, "Shared broker", "p50 ms", "p99 ms", "Range of p99", "CPU %", "Peak RSS MB",
		"JIT compiler CPU %", "Client CPU %")
}
