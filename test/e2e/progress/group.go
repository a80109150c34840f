//go:build e2e

package progress

import (
	"bytes"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

const (
	rate       = 1 << 20 // bytes per second
	partitions = 16
)

// group describes consumers that read a backlog under a quota. Each batch has one record.
type group struct {
	topic   string
	members int
	batch   int // bytes
	rounds  int // batches per partition that are counted
	// consumer returns a member that prints "record PARTITION" for each record.
	consumer func() *exec.Cmd
}

// CheckEvenGroup sets a fetch quota of 1 MiB/s with kafka-configs.sh. Eight kcat consumers must
// then read 16 partitions evenly at that rate beside a lag monitor, and /metrics must show the
// throttle. The broker needs a burst of 1 s, the default, and about 30 MB for the topic "even", or
// 130 MB in a soak. The quota is removed afterwards.
func CheckEvenGroup(t *testing.T, b *harness.Broker) {
	g := group{topic: "even", members: 8, batch: 200_000, rounds: 3}
	if soak.On {
		g.batch = 900_000 // a round then exceeds 5 s, so that empty responses split the waits
	}
	g.consumer = func() *exec.Cmd {
		return harness.Command("kcat", "-b", b.Address, "-u", "-G", g.topic, "-X", "auto.offset.reset=earliest",
			"-f", `record %p\n`, g.topic)
	}
	g.check(t, b)
}

func (g group) check(t *testing.T, b *harness.Broker) {
	harness.CreateTopic(t, []string{b.Address}, g.topic, partitions, nil)
	harness.Run(t, harness.Tool("ConfigCommand", "--bootstrap-server", b.Address, "--alter",
		"--entity-type", "users", "--entity-name", "ANONYMOUS", "--add-config", fmt.Sprint("consumer_byte_rate=", rate)))
	defer harness.Run(t, harness.Command(b.Binary, "quota", "unset", "--bootstrap-server", b.Address, "--user", "ANONYMOUS", "fetch"))
	read := &deliveries{}
	for range g.members {
		cmd := g.consumer()
		cmd.Stdout = &recordLines{to: read}
		member, err := harness.Start(cmd)
		harness.Must(t, err)
		defer member.Kill()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	harness.Must(t, err)
	defer client.Close()
	g.awaitMembers(t, client)
	g.fill(t, client)

	// The burst and the records that arrived while the topic was filled are not counted.
	from := max(len(read.all()), partitions/2)
	to := from + g.rounds*partitions
	monitor := newLagMonitor(t, b, g.topic)
	harness.Eventually(t, func() error {
		monitor.poll()
		if n := len(read.all()); n <= to {
			return fmt.Errorf("got %d records, want more than %d", n, to)
		}
		return nil
	})
	g.checkDeliveries(t, read.all()[from:to+1])
	checkMetrics(t, b)
}

func (g group) awaitMembers(t *testing.T, client *kgo.Client) {
	harness.Eventually(t, func() error {
		groups, err := kadm.NewClient(client).DescribeGroups(t.Context(), g.topic)
		if d := groups[g.topic]; d.State != "Stable" || len(d.Members) != g.members {
			return fmt.Errorf("the group is %q with %d members (error %v), want %d", d.State, len(d.Members), err, g.members)
		}
		return nil
	})
}

// fill writes so much that half of the partitions could deliver all records that are counted.
func (g group) fill(t *testing.T, client *kgo.Client) {
	value := append([]byte("value-000000 "), make([]byte, g.batch)...)[:g.batch]
	for range 2*g.rounds + 2 {
		var records []*kgo.Record
		for p := range int32(partitions) {
			records = append(records, &kgo.Record{Topic: g.topic, Partition: p, Value: value})
		}
		harness.Must(t, client.ProduceSync(t.Context(), records...).FirstErr())
	}
}

// checkDeliveries counts all but the first delivery, which marks the start.
func (g group) checkDeliveries(t *testing.T, list []delivery) {
	counts := make([]int, partitions)
	for _, d := range list[1:] {
		counts[d.partition]++
	}
	took := list[len(list)-1].at.Sub(list[0].at).Seconds()
	earned := float64((len(list)-1)*g.batch) / rate
	t.Logf("records per partition: %v, at %.3f times the quota", counts, earned/took)
	if slices.Min(counts) < g.rounds-2 || slices.Max(counts) > g.rounds+2 {
		t.Errorf("got %v records per partition, want each within two of %d", counts, g.rounds)
	}
	// A busy machine delays either end. TestProgressUnderALimit in handlers/fetch has the exact rate.
	if took < earned-2 || took > 1.5*earned {
		t.Errorf("the records took %.1f s, want about %.1f s", took, earned)
	}
}

func checkMetrics(t *testing.T, b *harness.Broker) {
	for series, value := range b.Metrics(t) {
		isFetch := strings.Contains(series, `quota="fetch"`) && strings.Contains(series, `user="ANONYMOUS"`)
		if strings.HasPrefix(series, "kaasd_quota_entity_throttled_requests_total{") && isFetch && value > 0 {
			return
		}
	}
	t.Error("/metrics shows no throttled fetch of ANONYMOUS")
}

type delivery struct {
	partition int
	at        time.Time
}

// deliveries are the records of all members, in the order of their arrival.
type deliveries struct {
	mu   sync.Mutex
	list []delivery
}

func (d *deliveries) add(partition int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.list = append(d.list, delivery{partition, time.Now()})
}

func (d *deliveries) all() []delivery {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.list
}

// recordLines parses the output of one member.
type recordLines struct {
	to   *deliveries
	rest []byte
}

func (w *recordLines) Write(p []byte) (int, error) {
	w.rest = append(w.rest, p...)
	for {
		line, rest, whole := bytes.Cut(w.rest, []byte("\n"))
		if !whole {
			return len(p), nil
		}
		w.rest = rest
		var partition int
		if _, err := fmt.Sscanf(string(line), "record %d", &partition); err == nil {
			w.to.add(partition)
		}
	}
}
