//go:build e2e

package compare

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
)

// readers measures what consumers that have caught up cost. Without sessions, each poll lists all
// partitions, as those of librdkafka do. Java and franz-go use sessions.
type readers struct {
	name       string
	consumers  int
	partitions int32
	rate       int // records per second
	sessions   bool
	librdkafka bool // each consumer is a kcat
	secure     bool
	quotas     bool
}

// readersUnderQuota runs after the other loads, because a quota slows down all later requests to Kafka.
var readersUnderQuota = readers{name: "readers-wide-quota", consumers: 5, partitions: 200, rate: 200, quotas: true}

var readerLoads = []readers{
	{name: "readers-idle", consumers: 500, partitions: 100},
	{name: "readers-wide", consumers: 5, partitions: 200, rate: 200},
	{name: "readers-wide-sessions", consumers: 5, partitions: 200, rate: 200, sessions: true},
	{name: "readers-fan-out", consumers: 50, partitions: 8, rate: 100, sessions: true},
	{name: "readers-pair", consumers: 1, partitions: 1, rate: 500, sessions: true},
	{name: "readers-librdkafka", consumers: 50, partitions: 100, rate: 10, librdkafka: true},
	{name: "readers-idle-tls", consumers: 500, partitions: 100, secure: true},
	{name: "readers-wide-tls", consumers: 5, partitions: 200, rate: 200, secure: true},
}

const (
	// readersSettle is the time for consumers to start before a round is measured.
	readersSettle = 1500 * time.Millisecond
	// A value is the time of its record in Unix nanoseconds, with leading zeros.
	readersValueBytes = 512
)

func (w readers) run(b *testing.B, env *environment) workloadResult {
	load := workload{name: w.name, partitions: w.partitions, secure: w.secure, quotas: w.quotas}
	result := workloadResult{workload: load}
	var targets []*target
	for _, name := range env.brokers {
		t := &target{broker: env.start(b, name, load), workload: load}
		t.createTopic(b)
		if name == "kafka" { // the others lose their whole directory
			defer t.deleteTopic(b)
			t.warmUp(func() (sample, error) { return w.round(b, env, t) })
		}
		targets = append(targets, t)
		result.brokers = append(result.brokers, brokerResult{name: name})
	}
	result.alternate(func(i int) (sample, error) { return w.round(b, env, targets[i]) })
	return result
}

// polls collects what the consumers of a round receive.
type polls struct {
	mu      sync.Mutex
	fetches int64
	delays  []time.Duration // from producer to consumer
}

func (p *polls) addFetch() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fetches++
}

func (p *polls) addRecord(value []byte) error {
	sent, err := strconv.ParseInt(string(value[readersValueBytes-19:]), 10, 64)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.delays = append(p.delays, time.Since(time.Unix(0, sent)))
	return err
}

// take returns what was received since the last call.
func (p *polls) take() (fetches int64, delays []time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fetches, delays = p.fetches, p.delays
	p.fetches, p.delays = 0, nil
	return fetches, delays
}

func (w readers) round(b *testing.B, env *environment, t *target) (s sample, err error) {
	ends, err := t.admin.ListEndOffsets(b.Context(), t.topic)
	if err := cmp.Or(err, ends.Error()); err != nil {
		return s, err
	}
	positions := make([]kmsg.FetchRequestTopicPartition, w.partitions)
	for p, end := range ends[t.topic] {
		positions[p] = kmsg.FetchRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, FetchOffset: end.Offset, PartitionMaxBytes: 1 << 20}
	}
	running, stop := context.WithCancel(b.Context())
	g, ctx := errgroup.WithContext(running)
	var received polls
	for range w.consumers {
		if w.librdkafka {
			g.Go(func() error { return pollWithKcat(ctx, t, &received) })
			continue
		}
		c := t.dialAs(b, env, identity)
		g.Go(func() error { return w.poll(ctx, c, t.topic, slices.Clone(positions), &received) })
	}
	if w.rate > 0 {
		g.Go(func() error { return w.produce(ctx, t) })
	}
	time.Sleep(readersSettle)

	compiled, before, start := t.compilerTime(b), t.usage(b), time.Now()
	received.take()
	time.Sleep(*length)
	fetches, delays := received.take()
	s = sample{fetches: fetches, elapsed: time.Since(start), cpu: t.usage(b).CPU - before.CPU}
	s.compiler = t.compilerTime(b) - compiled
	s.cpu -= s.compiler
	err = context.Cause(ctx)
	stop()
	_ = g.Wait() // the later errors are those of the stop

	if want := w.consumers * w.rate * int(length.Seconds()); err == nil && len(delays) < want*9/10 {
		err = fmt.Errorf("the consumers got %d records, want about %d", len(delays), want)
	}
	if s.p99 = p99(delays); len(delays) > 0 {
		s.p50 = delays[len(delays)/2] // p99 has sorted them
	}
	return s, err
}

func (w readers) produce(ctx context.Context, t *target) error {
	client, err := t.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer client.Close()
	start := time.Now()
	for n := 0; ctx.Err() == nil; n++ {
		time.Sleep(time.Until(start.Add(time.Duration(n) * time.Second / time.Duration(w.rate))))
		value := fmt.Appendf(nil, "%0*d", readersValueBytes, time.Now().UnixNano())
		client.Produce(context.Background(), &kgo.Record{Topic: t.topic, Partition: int32(n) % w.partitions, Value: value}, nil)
	}
	return client.Flush(context.Background()) // or the next round would read these records
}

// poll fetches until ctx is canceled, and then ends its session.
func (w readers) poll(ctx context.Context, c *rawConn, topic string, positions []kmsg.FetchRequestTopicPartition, received *polls) error {
	defer c.Close()
	req := kmsg.FetchRequest{
		Version: fetchVersion, ReplicaID: -1, MaxWaitMillis: 500, MinBytes: 1, MaxBytes: 50 << 20, SessionEpoch: -1,
		Topics: []kmsg.FetchRequestTopic{{Topic: topic, Partitions: positions}},
	}
	if w.sessions {
		req.SessionEpoch = 0
	}
	resp := kmsg.FetchResponse{Version: fetchVersion} // reused, so that the client costs little
	for ctx.Err() == nil {
		if err := cmp.Or(c.RoundTrip(&req, &resp), kerr.ErrorForCode(resp.ErrorCode)); err != nil {
			return err
		}
		received.addFetch()
		advanced, err := advance(positions, &resp, received)
		if err != nil {
			return err
		}
		if resp.SessionID != 0 {
			req.SessionID = resp.SessionID
			req.SessionEpoch++
			req.Topics[0].Partitions = advanced
		}
	}
	return c.RoundTrip(&kmsg.FetchRequest{Version: fetchVersion, ReplicaID: -1, SessionID: req.SessionID, SessionEpoch: -1}, &resp)
}

// advance moves the positions past the records of a response, and returns those that have moved.
func advance(positions []kmsg.FetchRequestTopicPartition, resp *kmsg.FetchResponse, received *polls) (advanced []kmsg.FetchRequestTopicPartition, err error) {
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
			for rest := p.RecordBatches; len(rest) > 0; {
				batch := record.Batch(rest)
				end := batch.Size() - 1 // of the last value, which is followed by a count of headers
				for range batch.NextOffset() - batch.BaseOffset() {
					err = cmp.Or(err, received.addRecord(rest[end-readersValueBytes:end]))
				}
				positions[p.Partition].FetchOffset = batch.NextOffset()
				rest = rest[batch.Size():]
			}
			if len(p.RecordBatches) > 0 {
				advanced = append(advanced, positions[p.Partition])
			}
		}
	}
	return advanced, err
}

// pollWithKcat consumes with librdkafka's default settings until ctx is canceled.
func pollWithKcat(ctx context.Context, t *target, received *polls) error {
	cmd := exec.CommandContext(ctx, "kcat", "-b", t.address, "-C", "-t", t.topic, "-o", "end", "-q", "-u")
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if len(lines.Bytes()) == readersValueBytes { // the last line may be cut
			err = cmp.Or(err, received.addRecord(lines.Bytes()))
		}
	}
	return cmp.Or(err, cmd.Wait())
}

func readersTable(results []workloadResult) string {
	cores := func(s sample) float64 { return s.cpu.Seconds() / s.elapsed.Seconds() }
	perFetch := func(s sample) float64 {
		if s.fetches == 0 { // kcat does not report them
			return 0
		}
		return float64(s.cpu.Microseconds()) / float64(s.fetches)
	}
	var rows [][]string
	for _, w := range results {
		label := w.name
		for _, br := range w.brokers {
			rows = append(rows, []string{
				label, br.label(), w.cell(br.name, perFetch), w.cell(br.name, cores),
				w.cell(br.name, sample.p50Millis), w.cell(br.name, sample.p99Millis), w.spread(br.name, sample.p99Millis),
			})
			label = ""
		}
	}
	return table(rows, "Workload", "Broker", "CPU us/fetch", "Cores", "p50 ms", "p99 ms", "Range of p99")
}
