//go:build e2e

package container

import (
	"crypto/tls"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/harness/container"
	"kaasd/test/soak"
)

const (
	manyProcessors   = 32
	processorsMetric = "go_sched_gomaxprocs_threads"
	measuredFor      = 3 * time.Second
	smallestLimit    = 0.25 // cores

	// Kafka gets its CPU limit after kafkaWarmUp. Under the limit, its JVM would compile for minutes.
	kafkaWarmUp = 10 * time.Second
)

// cpuLoad is what the tenant Busy does to a broker that is short of CPU.
type cpuLoad struct {
	name        string
	options     container.Options
	connections int
	codec       string
	replay      bool

	short deployment // in which "make e2e" runs the load, if any
}

var limitedLoads = []cpuLoad{
	{name: "quarter", options: container.Options{Cores: smallestLimit}, connections: 4, codec: "none", short: "tls"},
	{name: "half-gzip", options: container.Options{Cores: 0.5}, connections: 64, codec: "gzip", short: "plain"},
	{name: "one-gzip", options: container.Options{Cores: 1}, connections: 64, codec: "gzip"},
	{name: "replay", options: container.Options{Cores: 0.3}, connections: 4, codec: "none", replay: true},
}

func gzipFlood(o container.Options) cpuLoad {
	return cpuLoad{options: o, connections: 64, codec: "gzip"}
}

// quietUnder returns the tenant Quiet for a CPU limit. Under the smallest, it sends a quarter as often. Where
// wake-ups are slow, its usual rate takes 0.2 cores, which is more than its fair half.
func quietUnder(t testing.TB, cores float64) container.Clients {
	quiet := container.QuietProducer(t)
	if cores == smallestLimit {
		quiet.Pause *= 4
	}
	return quiet
}

// syncsBesideAFlood bounds the quiet tenant's wait for the disk, in multiples of what it has alone. Its record waits for
// the running group of the write-ahead log and for its own. Both are full, and share the disk with the flood's syncs.
const syncsBesideAFlood = 4

// quietAlone returns the p90 of the tenant Quiet without a neighbor or a limit, which is mostly the disk's sync.
func quietAlone(t *testing.T) (p90 time.Duration) {
	t.Run("alone", func(t *testing.T) { // its end removes the node
		s := startServer(t, container.Options{}, harness.Binary(t), "plain")
		p90 = s.measure(t, s.startLoad(t, container.QuietProducer(t))).quiet.Wait(0.9)
	})
	return p90
}

// A machine's other work delays a few requests in any container, so the bounds are on the p90.
func TestQuietTenantIsNotPausedUnderCPULimit(t *testing.T) {
	released := harness.Release(t, harness.Releases["0.10.0"])
	alone := quietAlone(t)
	for _, load := range limitedLoads {
		for _, d := range []deployment{"plain", "tls"} {
			if !soak.On && d != load.short {
				continue
			}
			t.Run(fmt.Sprint(load.name, "/", d), func(t *testing.T) {
				before := load.run(t, "0.10.0", released, d)
				got := load.run(t, "current", harness.Binary(t), d)
				// On two cores, the clients may not drive 0.10.0 to a limit of one. It is then not paused either.
				if got.quiet.Wait(0.9) > max(before.quiet.Wait(0.9)/4, syncsBesideAFlood*alone) {
					t.Errorf("got %v, want %d times its p90 of %v alone, or a quarter of the quiet p90 of 0.10.0: %v",
						got, syncsBesideAFlood, alone, before)
				}
				// The rates of two runs vary too much for a bound.
				want := 0.75 * load.options.Cores
				if d == "tls" && load.options.Cores+1 >= float64(runtime.NumCPU()) {
					want *= 0.75 // the broker waits behind the clients' encryption for up to a third of the time
				}
				if got.cores < want {
					t.Errorf("got %v, want at least %.2f of %g cores used", got, want, load.options.Cores)
				}
			})
		}
	}
}

func TestLoneTenantGetsWholeCPULimit(t *testing.T) {
	const limit = 0.5
	s := startServer(t, container.Options{Cores: limit}, harness.Binary(t), "plain")
	load := s.startLoad(t, gzipFlood(container.Options{}).busy(t))
	if got := s.measure(t, load); got.cores < 0.96*limit {
		t.Errorf("got %v, want %g cores", got, limit)
	}
}

func TestBrokerFollowsAndShowsItsCPULimit(t *testing.T) {
	s := startServer(t, container.Options{Cores: 0.5, Processors: manyProcessors}, harness.Binary(t), "plain")
	harness.Must(t, s.broker.WaitForOutput(`"cpu_limit_cores":0.5,"processors":32`))
	load := s.startLoad(t, gzipFlood(container.Options{}).busy(t), quietUnder(t, smallestLimit))
	harness.Eventually(t, func() error {
		top := harness.Run(t, harness.Command(s.broker.Binary, "quota", "top", "--once", "--http", "http://"+s.broker.HTTP))
		if !strings.Contains(top, "% cpu limit") {
			return fmt.Errorf("no client waits for the cpu limit:\n%s", top)
		}
		return nil
	})

	s.LimitCPU(0)
	for _, want := range []float64{smallestLimit, 0.75} {
		s.LimitPodCPU(want)
		got := s.measure(t, load)
		if got.cores < 0.75*want || got.quiet.Wait(0.9) > 15*time.Millisecond {
			t.Errorf("under %g cores: got %v, want most of them used, and a quiet p90 far below the period", want, got)
		}
		if limit := s.broker.Metrics(t)["kaasd_cpu_limit_cores"]; limit != want {
			t.Errorf("kaasd_cpu_limit_cores is %g, want %g", limit, want)
		}
	}
}

func TestQuietTenantIsServedOnLargeNode(t *testing.T) {
	load := gzipFlood(container.Options{Processors: manyProcessors, OneCore: true})
	got, alone := load.run(t, "current", harness.Binary(t), "plain"), quietAlone(t)
	// The flood and the syncs share the one core, so this p90 varies more than under a limit.
	const syncs = syncsBesideAFlood + 2
	if got.quiet.Wait(0.9) > syncs*alone {
		t.Errorf("got %v, want at most %d times its p90 of %v alone", got, syncs, alone)
	}
}

func TestTenantsShareWhatABusyNeighborLeaves(t *testing.T) {
	s := startServer(t, container.Options{Processors: manyProcessors}, harness.Binary(t), "plain")
	stopNeighbor := s.node.StartNeighbor(2048)
	// Syncs wait while the neighbor has the cores. With 4 connections, the rival would ask for less than half of the CPU.
	load := s.startLoad(t, rivals(t, 8)...)
	crowded := s.measure(t, load)
	if part := crowded.rivalPart(); part < 0.4 || part > 0.6 {
		t.Errorf("8 of 72 connections got %.0f%% of the requests, want 40 to 60%%", 100*part)
	}
	if denied := s.broker.Metrics(t)["kaasd_cpu_denied_seconds_total"]; denied < 0.5 {
		t.Errorf("kaasd_cpu_denied_seconds_total is %g after seconds beside a neighbor", denied)
	}

	stopNeighbor()
	s.awaitProcessors(t, "the neighbor has left", 2)
	load.Stop()
	s.awaitProcessors(t, "the tenants have left", manyProcessors)
}

func TestProcessorsStayWithoutTurns(t *testing.T) {
	load := gzipFlood(container.Options{Cores: 0.5, Processors: manyProcessors})
	s := startServer(t, load.options, harness.Binary(t), "plain", "--tenants-turns=disk")
	s.measure(t, s.startLoad(t, load.busy(t), container.QuietProducer(t)))
	if got := s.broker.Metrics(t)[processorsMetric]; got != manyProcessors {
		t.Errorf("got %g processors, want %d", got, manyProcessors)
	}
}

func TestClusterKeepsItsLeaseUnderCPULimit(t *testing.T) {
	load := gzipFlood(container.Options{Cores: 0.5, Processors: manyProcessors})
	s := startServer(t, load.options, harness.Binary(t), "cluster")
	running := s.startLoad(t, load.busy(t), container.QuietProducer(t))
	for range 3 { // longer than a lease
		got := s.measure(t, running)
		if got.cores < 0.75*load.options.Cores || got.quiet.Wait(0.9) > time.Second {
			t.Errorf("got %v, want most of the limit used, and the quiet tenant's records uploaded", got)
		}
	}
	metrics := s.broker.Metrics(t)
	for name, want := range map[string]float64{
		processorsMetric:                                     1,
		"kaasd_cluster_serving":                              1,
		"kaasd_cluster_lease_renewal_failures_total":         0,
		`kaasd_cluster_wal_errors_total{operation="upload"}`: 0,
		`kaasd_cluster_wal_errors_total{operation="commit"}`: 0,
	} {
		if got, found := metrics[name]; !found || got != want {
			t.Errorf("%s is %g (found: %t), want %g", name, got, found, want)
		}
	}
}

// BenchmarkCPU reports the figures of docs/performance.md#in-a-container. Kafka gets its CPU limit after a warm-up
// of 10 s, and its waits are cut short when the load ends. Rates can vary by a factor of two between rounds.
//
// Measured with 0.13.0 on 2 cores of an AMD EPYC:
//
//	load                                   quiet p99, ms  on Kafka  busy MB/s  on Kafka
//	0.5 cores, 64 connections with gzip    2.6            2,600     10         7.6
//	0.3 cores, 4 connections that replay   13             4,100     79         117
func BenchmarkCPU(b *testing.B) {
	loads := append([]cpuLoad{}, limitedLoads...)
	for _, processors := range []int{1, manyProcessors} {
		load := gzipFlood(container.Options{Processors: processors, OneCore: true})
		load.name = fmt.Sprint("one-core-of-", processors)
		loads = append(loads, load)
	}
	unlimited := gzipFlood(container.Options{})
	unlimited.name = "unlimited"
	loads = append(loads, unlimited)

	servers := []struct{ name, binary string }{
		{"0.10.0", harness.Release(b, harness.Releases["0.10.0"])}, {"current", harness.Binary(b)}, {"kafka", ""},
	}
	for _, load := range loads {
		for _, server := range servers {
			b.Run(load.name+"/"+server.name, func(b *testing.B) {
				got := load.measure(b, server.binary, "plain")
				b.ReportMetric(got.quiet.Wait(0.9).Seconds()*1000, "quiet-p90-ms")
				b.ReportMetric(got.quiet.Wait(0.99).Seconds()*1000, "quiet-p99-ms")
				b.ReportMetric(got.busy.Bytes/1e6, "busy-MB/s")
			})
		}
	}
	for _, server := range servers {
		b.Run("neighbor/"+server.name, func(b *testing.B) {
			s := startServer(b, container.Options{Processors: manyProcessors}, server.binary, "plain")
			load := s.startLoad(b, rivals(b, 4)...)
			if s.broker == nil {
				load.Measure(kafkaWarmUp)
			}
			s.node.StartNeighbor(2048)
			b.ReportMetric(100*s.measure(b, load).rivalPart(), "rival-percent")
		})
	}
}

func (load cpuLoad) busy(t testing.TB) container.Clients {
	return container.Clients{ID: container.Busy, Connections: load.connections, Batch: container.Batch(t, load.codec, 200, 0)}
}

// rivals returns two equally busy tenants, of 64 connections and of fewer.
func rivals(t testing.TB, fewer int) []container.Clients {
	many := gzipFlood(container.Options{}).busy(t)
	few := many
	few.ID, few.Connections = container.Rival, fewer
	return []container.Clients{many, few}
}

// run measures in a subtest, which removes its node.
func (load cpuLoad) run(t *testing.T, name, binary string, d deployment) (got cpuOutcome) {
	if !t.Run(name, func(t *testing.T) { got = load.measure(t, binary, d) }) {
		t.FailNow()
	}
	if got.busy.Requests == 0 {
		t.Skip("the measurement was skipped")
	}
	return got
}

// measure applies the load beside the tenant Quiet.
func (load cpuLoad) measure(t testing.TB, binary string, d deployment) cpuOutcome {
	s := startServer(t, load.options, binary, d)
	busy := load.busy(t)
	if load.replay {
		writers := s.startLoad(t, busy)
		writers.Measure(time.Second)
		writers.Stop()
		busy.FetchBytes = mib
	}
	if s.broker == nil {
		return s.measureKafka(t, busy)
	}
	return s.measure(t, s.startLoad(t, busy, quietUnder(t, load.options.Cores)))
}

// measureKafka ends the flood with the measurement. Kafka's quiet producer falls ever further behind, and would
// wait for minutes. So its waits are lower bounds.
func (s *cpuServer) measureKafka(t testing.TB, busy container.Clients) (got cpuOutcome) {
	flood := s.startLoad(t, busy)
	flood.Measure(kafkaWarmUp)
	quiet := s.startLoad(t, container.QuietProducer(t))
	s.LimitCPU(s.limit)
	var flooding sync.WaitGroup
	flooding.Go(func() {
		got.busy = flood.Measure(measuredFor)[container.Busy]
		flood.Stop()
	})
	got.quiet = quiet.Measure(measuredFor)[container.Quiet]
	flooding.Wait()
	harness.Must(t, errors.Join(got.busy.Err, got.quiet.Err))
	return got
}

// cpuServer is a server in a container.
type cpuServer struct {
	*container.Container
	node    *container.Node
	broker  *harness.Broker // nil for Kafka
	process *harness.Process
	address string
	tls     *tls.Config
	limit   float64
}

// startServer runs binary, or Kafka if that is empty.
func startServer(t testing.TB, o container.Options, binary string, d deployment, flags ...string) *cpuServer {
	s := &cpuServer{node: container.NewNode(t).Reserve(), limit: o.Cores}
	s.Container = s.node.Add(o)
	flags = append(container.PoolFlags(t, ""), flags...)
	switch {
	case binary == "":
		s.LimitCPU(0)
		kafka := harness.LaunchKafka(t, s.Launcher, harness.ServerJVM)
		s.process, s.address = kafka.Process, kafka.Address
		return s
	case d == "cluster":
		cluster := harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t), flags...)
		cluster.Binary = binary
		s.broker = cluster.AddNode().Broker
		s.broker.Launcher = s.Launcher
		harness.Must(t, cluster.Start())
	default:
		s.broker = harness.NewBroker(binary, t.TempDir(), flags...)
		s.broker.Launcher = s.Launcher
		if d == "tls" {
			s.tls = container.UseTLS(t, s.broker)
		}
		s.broker.Run(t)
	}
	s.process, s.address = s.broker.Process, s.broker.Address
	return s
}

func (s *cpuServer) startLoad(t testing.TB, clients ...container.Clients) *container.Load {
	return container.StartLoad(t, s.address, s.tls, clients...)
}

func (s *cpuServer) awaitProcessors(t *testing.T, when string, atLeast float64) {
	t.Helper()
	harness.Eventually(t, func() error {
		if got := s.broker.Metrics(t)[processorsMetric]; got < atLeast {
			return fmt.Errorf("%s: got %g processors, want at least %g", when, got, atLeast)
		}
		return nil
	})
}

// measure lets the load run for longer than the broker needs to find a new limit, and then measures it.
func (s *cpuServer) measure(t testing.TB, load *container.Load) cpuOutcome {
	t.Helper()
	load.Measure(1500 * time.Millisecond)
	start := time.Now()
	before, err := s.process.Usage()
	harness.Must(t, err)
	results := load.Measure(measuredFor)
	after, err := s.process.Usage()
	harness.Must(t, err)
	got := cpuOutcome{
		quiet: results[container.Quiet], busy: results[container.Busy], rival: results[container.Rival],
		cores: float64(after.CPU-before.CPU) / float64(time.Since(start)),
	}
	for id, r := range results {
		if r.Err != nil || r.Requests == 0 {
			t.Fatalf("%s got %.0f responses/s and the error %v, want responses and no error", id, r.Requests, r.Err)
		}
	}
	t.Log(got)
	return got
}

type cpuOutcome struct {
	quiet, busy, rival container.Result
	cores              float64
}

func (o cpuOutcome) rivalPart() float64 {
	return o.rival.Requests / (o.rival.Requests + o.busy.Requests)
}

func (o cpuOutcome) String() string {
	wait := func(quantile float64) time.Duration { return o.quiet.Wait(quantile).Round(10 * time.Microsecond) }
	return fmt.Sprintf("%.3f cores; busy: %.1f MB/s; quiet: p90 %v, p99 %v", o.cores, o.busy.Bytes/1e6, wait(0.9), wait(0.99))
}
