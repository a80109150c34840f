//go:build e2e

package bench

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// feature is a sequence of timed steps on a new single node. Its run gets each of the sizes.
type feature struct {
	name  string
	unit  string
	sizes [2]int
	run   func(r *featureRun, size int)
}

var features = []feature{
	{"topics", "partitions", [2]int{3, 1700}, timeTopics},
	{"records", "records", [2]int{7, 900_000}, timeRecords},
	{"groups", "groups", [2]int{1, 230}, timeGroups},
	{"transactions", "producers", [2]int{1, 37}, timeTransactions},
	{"share-groups", "records", [2]int{700, 600_000}, timeShareGroups},
	{"compaction", "records", [2]int{9000, 1_300_000}, timeCompaction},
	{"copies", "MB", [2]int{3, 430}, timeCopies},
	{"policy", "entries", [2]int{1, 900}, timePolicy},
	{"restarts", "partitions", [2]int{3, 1700}, timeRestarts},
}

// BenchmarkFeatures times each feature beside the newest release, in alternating rounds. Both binaries run with
// and without a sync before each acknowledgement, so that its price shows apart from other changes.
// Each uses its own commands. The power cuts need root.
//
//	go test -tags e2e -v -run '^$' -bench Features/groups -benchtime 3x ./test/bench
func BenchmarkFeatures(b *testing.B) {
	current, released := harness.Binary(b), harness.Release(b, harness.Releases[harness.NewestRelease])
	setups := []struct{ binary, flush string }{
		{current, "always"}, {released, "always"}, {current, "interval"}, {released, "interval"},
	}
	for _, f := range features {
		for _, size := range f.sizes {
			b.Run(fmt.Sprintf("%s/%s=%d", f.name, f.unit, size), func(b *testing.B) {
				times := make([]map[string][]float64, len(setups))
				for i := range times {
					times[i] = map[string][]float64{}
				}
				for b.Loop() {
					for i, setup := range setups {
						broker := harness.NewBroker(setup.binary, "", "--log-flush="+setup.flush)
						r := &featureRun{Broker: broker, b: b, times: times[i]}
						f.run(r, size)
						r.end()
					}
				}
				b.ReportMetric(0, "ns/op")
				b.Log(featureTable(times))
			})
		}
	}
}

// featureTable has the median milliseconds of each step, for the setups of BenchmarkFeatures.
func featureTable(times []map[string][]float64) string {
	var table strings.Builder
	fmt.Fprintf(&table, "\n%-36s %9s %9s %6s %9s %9s %6s", "ms", "always", "released", "ratio", "interval", "released", "ratio")
	for _, step := range slices.Sorted(maps.Keys(times[0])) {
		fmt.Fprintf(&table, "\n%-36s", step)
		for pair := range slices.Chunk(times, 2) {
			ours, theirs := median(pair[0][step]), median(pair[1][step])
			fmt.Fprintf(&table, " %9.0f %9.0f %6.2f", ours, theirs, ours/theirs)
		}
	}
	return table.String()
}

// featureRun is one round of a feature on one broker.
type featureRun struct {
	*harness.Broker
	b       *testing.B
	times   map[string][]float64 // ms, by step
	clients []*kgo.Client
}

// start starts the broker, and returns a client with the default settings.
func (r *featureRun) start(flags ...string) (*kgo.Client, *kadm.Client) {
	if r.DataDir == "" {
		r.DataDir = r.b.TempDir()
	}
	r.Flags = append(r.Flags, flags...)
	r.Run(r.b)
	client := r.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	return client, kadm.NewClient(client)
}

func (r *featureRun) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(r.Address), kgo.MetadataMinAge(50*time.Millisecond))...)
	check(r.b, err)
	r.clients = append(r.clients, client)
	return client
}

// end leaves nothing running, and no unwritten pages, for the next round.
func (r *featureRun) end() {
	for _, client := range r.clients {
		client.Close()
	}
	r.Kill()
	syscall.Sync()
}

func (r *featureRun) record(step string, took time.Duration) {
	r.times[step] = append(r.times[step], took.Seconds()*1000)
}

func (r *featureRun) time(step string, run func() error) {
	start := time.Now()
	if err := run(); err != nil {
		r.b.Fatalf("%s: %v", step, err)
	}
	r.record(step, time.Since(start))
}

// command times a kaasd command against the broker, and returns its output.
func (r *featureRun) command(step, input, line string) (output string) {
	cmd := harness.CommandLine(r.Binary, r.Address, line)
	cmd.Stdin = strings.NewReader(input)
	r.time(step, func() error {
		output = harness.Run(r.b, cmd)
		return nil
	})
	return output
}

func (r *featureRun) createTopic(name string, partitions int) {
	harness.CreateTopic(r.b, []string{r.Address}, name, int32(partitions), nil)
}
