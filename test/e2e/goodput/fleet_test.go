//go:build e2e

package goodput

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

const (
	clients     = 48
	perClient   = 200
	perDevice   = 60
	perBackfill = 1000
	records     = clients * perClient
	recordBytes = 10_000
	numberBytes = 8
	rate        = 1 << 20 // of each fleet's limit, in bytes per second

	backlogTopic = "backlog" // which every group reads
)

// fleet is the clients that share one limit.
type fleet struct {
	library   string
	direction string // produce, upload, backlog, backfill or fetch
	limit     string // quota, tenant or none

	size      int    // the number of clients, if it is not the usual one
	beside    *fleet // if set, it shares the user and the limit of that fleet
	manyUsers bool   // each client has its own user
	tenant    string // if set, it is the user's name
	pool      string // if set, its user shares that pool, which has no limit, with those of other fleets
	round     int    // distinguishes the topics of fleets that are otherwise equal

	// Only for the direction backlog.
	backlogs []int          // the records that each client sends in each call
	between  func(next int) // precedes each call but the first
	patience time.Duration
	timeout  time.Duration // if set, it replaces the request timeout of kafka-go or sarama
}

func producers(library, limit string) fleet {
	return fleet{library: library, direction: "produce", limit: limit}
}

// name is that of its user, tenant, group and, for producers, topic.
func (f fleet) name() string {
	name := f.library + "-" + f.direction + "-" + f.limit
	if f.tenant != "" {
		return fmt.Sprint(f.tenant, "-", name, "-", f.round)
	}
	return name
}

func (f fleet) clients() int { return cmp.Or(f.size, clients) }

func (f fleet) records() int {
	switch f.direction {
	case "upload":
		return f.clients() * perDevice
	case "backfill":
		return f.clients() * perBackfill
	case "backlog":
		total := 0
		for _, count := range f.backlogs {
			total += f.clients() * count
		}
		return total
	}
	return f.clients() * perClient
}

// needed returns the time that its limit needs. Without one, it only bounds the run.
func (f fleet) needed() time.Duration {
	needed := time.Duration(f.records()) * recordBytes * time.Second / rate
	if f.beside != nil {
		needed += f.beside.needed()
	}
	return needed
}

// user returns the program's argument USER.
func (f fleet) user() string {
	switch {
	case f.tenant != "":
		return f.tenant
	case f.beside != nil:
		return f.beside.user()
	case f.manyUsers:
		return f.name() + "-#"
	}
	return f.name()
}

// partitions returns those of its topic. With one, a device's backlog or a backfill's call is one request.
func (f fleet) partitions() int32 {
	if f.direction == "upload" || f.direction == "backlog" || f.direction == "backfill" {
		return 1
	}
	return 3
}

func (f fleet) produces() bool { return f.direction != "fetch" }

func (f fleet) command(to target) *exec.Cmd {
	topic := backlogTopic
	if f.produces() {
		topic = f.name()
	}
	args := []string{f.direction, to.login, topic, f.user(), strconv.Itoa(f.clients()), to.caFile}
	run := func(program string, first ...string) *exec.Cmd {
		return harness.Command(program, append(first, args...)...)
	}
	switch f.library {
	case "java":
		cmd := harness.Java(harness.KafkaClassPath(), "testdata/Fleet.java", args...)
		cmd.Args = slices.Insert(cmd.Args, 1+len(harness.QuickJVM), "-Xmx2g") // for all backlogs
		return cmd
	case "librdkafka", "aiokafka":
		return run(harness.Cache("venv", "bin", "python"), "testdata/fleet.py", f.library)
	case "kafkajs":
		cmd := run("node", "testdata/fleet.js")
		cmd.Env = append(cmd.Env, "NODE_PATH="+harness.Cache("node", "node_modules"))
		return cmd
	}
	cmd := run(harness.Cache("clients", "go", "fleet"), f.library)
	cmd.Env = append(cmd.Env, fmt.Sprint("REQUEST_TIMEOUT=", f.timeout))
	return cmd
}

// outcome is what a fleet has stored or read.
type outcome struct {
	start    time.Time
	took     time.Duration
	finished bool
	distinct map[string]bool // by number
	copies   int
	errors   []string
	acked    []call // only from the Go libraries
}

// call is consecutive records that a producer has sent at once.
type call struct {
	first, count int
	took         time.Duration
}

func (o *outcome) add(number string) {
	if o.distinct[number] {
		o.copies++
	}
	o.distinct[number] = true
}

func (o *outcome) missing(records int) (n int) {
	for i := range records {
		if !o.distinct[numberOf(i)] {
			n++
		}
	}
	return n
}

func numberOf(record int) string { return fmt.Sprintf("%0*d", numberBytes, record) }

func numberedValue(record, size int) []byte {
	value := make([]byte, size)
	rand.Read(value)
	copy(value, numberOf(record))
	return value
}

// run returns when the fleet has finished, or has used up its patience, by default twice what its limit needs.
// It begins a delay after all fleets have loaded, so that their start does not count as its time.
func (f fleet) run(to target, loading *sync.WaitGroup, delay time.Duration) (*outcome, error) {
	loaded := sync.OnceFunc(loading.Done)
	defer loaded()
	cmd := to.from.place(f.command(to))
	begin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, input, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer output.Close()
	cmd.Stdout = input
	p, err := harness.Start(cmd)
	input.Close()
	if err != nil {
		return nil, err
	}
	defer p.Kill()
	timeout := time.AfterFunc(harness.Timeout, p.Kill)
	o := &outcome{distinct: map[string]bool{}}
	o.start = time.Now()
	var feeding sync.WaitGroup
	defer feeding.Wait()
	for lines := bufio.NewScanner(output); !o.finished && lines.Scan(); {
		switch event, detail, _ := strings.Cut(lines.Text(), " "); event {
		case "ready":
			loaded()
			loading.Wait()
			time.Sleep(delay)
			feeding.Go(func() { f.feed(begin) })
			timeout.Reset(cmp.Or(f.patience, 2*f.needed()))
			o.start = time.Now()
		case "read":
			o.add(detail)
			o.finished = len(o.distinct) == records
		case "acked":
			var c call
			if _, err := fmt.Sscan(detail, &c.first, &c.count, &c.took); err != nil {
				return nil, fmt.Errorf("%s printed %q: %w", f.name(), lines.Text(), err)
			}
			o.acked = append(o.acked, c)
		case "error":
			o.errors = append(o.errors, detail)
		case "done":
			o.finished = true
		}
	}
	o.took = time.Since(o.start)
	inTime := timeout.Stop()
	if inTime && !o.finished {
		p.Kill()
		return nil, fmt.Errorf("%s exited early:\n%s", f.name(), p.Tail())
	}
	return o, nil
}

// runAlone is run for a fleet that waits for no other.
func (f fleet) runAlone(to target) (*outcome, error) {
	var loading sync.WaitGroup
	loading.Add(1)
	return f.run(to, &loading, 0)
}

// feed lets the clients begin.
func (f fleet) feed(input io.WriteCloser) {
	defer input.Close()
	for i, count := range f.backlogs {
		if i > 0 {
			f.between(i)
		}
		fmt.Fprintln(input, count)
	}
}

func newClient(t *testing.T, to target, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(to.plain), kgo.DisableClientMetrics())...)
	harness.Must(t, err)
	t.Cleanup(client.Close)
	return client
}

// writeBacklog fills a partition for each consumer, with batches of ten records.
func writeBacklog(t *testing.T, to target) {
	harness.CreateTopic(t, []string{to.plain}, backlogTopic, clients, nil)
	client := newClient(t, to, kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(11*recordBytes), kgo.ProducerBatchCompression(kgo.NoCompression()))
	var all []*kgo.Record
	for i := range records {
		value := numberedValue(i, recordBytes)
		all = append(all, &kgo.Record{Topic: backlogTopic, Partition: int32(i / 10 % clients), Value: value})
	}
	harness.Must(t, client.ProduceSync(t.Context(), all...).FirstErr())
}

// addStored reads a topic to its end.
func (o *outcome) addStored(t *testing.T, from target, topic string) {
	client := newClient(t, from, kgo.ConsumeTopics(topic))
	defer client.Close() // frees its buffers before the next topic
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	harness.Must(t, err)
	harness.Must(t, ends.Error())
	left := int64(0)
	ends.Each(func(end kadm.ListedOffset) { left += end.Offset })
	for left > 0 {
		fetches := client.PollFetches(ctx)
		harness.Must(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset < ends[topic][r.Partition].Offset {
				o.add(string(r.Value[:numberBytes]))
				left--
			}
		})
	}
}
