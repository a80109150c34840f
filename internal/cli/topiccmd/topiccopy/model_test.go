package topiccopy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/test/soak"
)

const modelPartitions = 2

// modelCase is a kind of source, and a way to copy it.
type modelCase struct {
	policy          string
	dropsTombstones bool
	keepOffsets     bool
}

var modelCases = []modelCase{
	{policy: "delete", keepOffsets: true},
	{policy: "compact", keepOffsets: true},
	{policy: "compact,delete", keepOffsets: true},
	{policy: "compact", keepOffsets: true, dropsTombstones: true},
	{policy: "compact,delete", keepOffsets: true, dropsTombstones: true},
	{policy: "delete"},
	{policy: "compact"},
	{policy: "compact,delete"},
	{policy: "compact", dropsTombstones: true},
}

// modelSource changes a topic at random, and remembers each record that was committed to it.
type modelSource struct {
	modelCase
	t                    *testing.T
	topic                string
	plain, transactional *client.Cluster

	mu        sync.Mutex
	rng       *rand.Rand
	serial    int
	open      []*kgo.Record       // of the transaction in progress
	committed map[int]*kgo.Record // by serial number
	trimmed   bool
}

// change appends, continues or ends the transaction, or trims. The broker compacts all the time.
func (s *modelSource) change() {
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx := s.t.Context()
	var err error
	switch step := s.rng.IntN(8); {
	case step < 2 && s.policy != "compact":
		p := must(s.plain.Partitions(ctx, s.topic))[s.rng.IntN(modelPartitions)]
		// Retention can take all records, and part of an open transaction.
		start := min(p.Start+s.rng.Int64N(12), p.End)
		_, err = s.plain.DeleteRecords(ctx, s.topic, map[int32]int64{p.Index: start})
		s.trimmed = true
	case step < 5:
		s.remember(s.produce(s.plain))
	case step < 7 && s.open != nil:
		err = s.endTransaction(s.rng.IntN(3) > 0)
	default:
		if s.open == nil {
			err = s.transactional.BeginTransaction()
		}
		s.open = append(s.open, s.produce(s.transactional)...)
	}
	if err != nil {
		s.t.Errorf("change the source: %v", err)
	}
}

func (s *modelSource) endTransaction(commit bool) error {
	if commit {
		s.remember(s.open)
	}
	s.t.Logf("end of the transaction, commit=%t", commit)
	s.open = nil
	return s.transactional.EndTransaction(s.t.Context(), kgo.TransactionEndTry(commit))
}

func (s *modelSource) produce(producer *client.Cluster) (records []*kgo.Record) {
	for range 1 + s.rng.IntN(12) {
		s.serial++
		r := &kgo.Record{Topic: s.topic, Partition: s.rng.Int32N(modelPartitions), Key: fmt.Append(nil, s.rng.IntN(8))}
		r.Headers = []kgo.RecordHeader{{Value: fmt.Append(nil, s.serial)}}
		r.Timestamp = time.Now().Add(time.Duration(s.serial) * time.Millisecond) // each batch rolls a segment
		if s.rng.IntN(5) > 0 {
			r.Value = fmt.Appendf(nil, "%100d", s.serial)
		}
		records = append(records, r)
	}
	if err := producer.ProduceSync(s.t.Context(), records...).FirstErr(); err != nil {
		s.t.Errorf("produce to the source: %v", err)
	}
	var written []string
	for _, r := range records {
		written = append(written, fmt.Sprintf("%d@%d:%s", r.Partition, r.Offset, r.Key))
	}
	s.t.Logf("produced %v, transactional=%t", written, producer == s.transactional)
	return records
}

func (s *modelSource) remember(records []*kgo.Record) {
	for _, r := range records {
		s.committed[serialOf(r)] = r
	}
}

// onResponse is a kgo hook.
type onResponse func()

func (f onResponse) OnBrokerRead(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	f()
}

// model runs copies of a modelSource. The target's broker never compacts, so only a run can delete a record there.
type model struct {
	*modelSource
	runs   *rand.Rand
	target *client.Cluster
	to     string
}

// runOnce copies with new connections, as a new process would. The source changes after some of its
// responses. If kill is positive, the run ends at that response of the target, counted from the end of Plan.
func (m *model) runOnce(kill int64) (killed bool, err error) {
	ctx, cancel := context.WithCancel(m.t.Context())
	defer cancel()
	dial := func(c *client.Cluster, hook onResponse) *client.Cluster {
		return must(client.Dial(m.t.Context(), c.Address, kgo.WithHooks(hook)))
	}

	var changeAt []int
	for range m.runs.IntN(6) {
		changeAt = append(changeAt, 5+m.runs.IntN(20))
	}
	var responses int
	var changing sync.Mutex // guards changeAt and responses
	source := dial(m.plain, func() {
		changing.Lock()
		defer changing.Unlock()
		responses++
		if slices.Contains(changeAt, responses) {
			m.change()
		}
	})
	defer source.Close()
	defer func() {
		changing.Lock()
		defer changing.Unlock()
		changeAt = nil
	}()

	var left atomic.Int64
	target := dial(m.target, func() {
		if left.Add(-1) == 0 {
			cancel()
		}
	})
	defer target.Close()

	c, err := Plan(ctx, Options{
		Source: Live{source}, Target: target, Names: []string{m.topic}, To: m.to, KeepOffsets: m.keepOffsets, SkipGroups: true,
		Configs: client.Configs{"max.message.bytes": new("400")}, Notef: m.t.Logf, Progress: func(output.Progress) {},
	})
	if err != nil {
		return false, err
	}
	left.Store(kill)
	_, err = c.Run(ctx)
	return err != nil && ctx.Err() != nil, err
}

// readTarget returns the target's records and ends, by partition.
func (m *model) readTarget() (records [modelPartitions][]*kgo.Record, ends [modelPartitions]int64) {
	// A client remembers for some milliseconds that a topic is unknown, and a small run can be quicker.
	target := must(client.Dial(m.t.Context(), m.target.Address))
	defer target.Close()
	partitions, err := target.SelectPartitions(m.t.Context(), m.to, nil)
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		m.t.Fatal(err)
	}
	for i, p := range partitions {
		records[i] = readAll(m.t, target, p)
		ends[i] = p.End
	}
	return records, ends
}

// run checks the promises of one run, and reports whether it has succeeded.
func (m *model) run(kill int64) bool {
	began := must(m.plain.Partitions(m.t.Context(), m.topic))
	before, _ := m.readTarget()
	start := time.Now()
	killed, err := m.runOnce(kill)
	m.t.Logf("run of %v with a kill at %d: %v", time.Since(start), kill, err)
	after, ends := m.readTarget()
	for i, source := range must(m.plain.Partitions(m.t.Context(), m.topic)) {
		for _, r := range before[i] {
			if !slices.ContainsFunc(after[i], func(kept *kgo.Record) bool { return kept.Offset == r.Offset }) {
				m.t.Fatalf("the run has deleted offset %d of the copy of %s", r.Offset, source)
			}
		}
		m.checkGenuine(source, after[i])
		if err == nil {
			m.checkComplete(source, began[i].Stable, after[i])
		}
		if err == nil && m.keepOffsets && m.policy == "compact" {
			m.checkTable(source, after[i], ends[i])
		}
	}
	if err != nil && !killed {
		m.followAdvice(err, after)
	}
	return err == nil
}

// checkGenuine requires committed records only, each once and in order.
func (m *model) checkGenuine(source client.Partition, copied []*kgo.Record) {
	previous := 0
	for _, r := range copied {
		original := m.committed[serialOf(r)]
		switch {
		case original == nil || serialOf(r) <= previous || original.Partition != source.Index:
			m.t.Fatalf("offset %d of the copy of %s is uncommitted, repeated or out of order", r.Offset, source)
		case m.keepOffsets && r.Offset != original.Offset:
			m.t.Fatalf("offset %d of %s was copied to %d", original.Offset, source, r.Offset)
		case !bytes.Equal(r.Key, original.Key) || !bytes.Equal(r.Value, original.Value) || !r.Timestamp.Equal(original.Timestamp):
			m.t.Fatalf("offset %d of %s has changed in the copy", original.Offset, source)
		}
		previous = serialOf(r)
	}
}

// checkComplete requires each record that the source had before the run, and still has.
func (m *model) checkComplete(source client.Partition, began int64, copied []*kgo.Record) {
	for _, r := range readAll(m.t, m.plain, source) {
		if m.committed[serialOf(r)] == nil {
			m.t.Fatalf("%s has returned the uncommitted record at offset %d", source, r.Offset)
		}
		if r.Offset < began && !slices.ContainsFunc(copied, func(c *kgo.Record) bool { return serialOf(c) == serialOf(r) }) {
			m.t.Fatalf("the run has succeeded, but the copy lacks offset %d of %s (it has %d records)", r.Offset, source, len(copied))
		}
	}
}

// checkTable requires the last value of each key that has not changed since the copy's end. A lost tombstone fails it.
func (m *model) checkTable(source client.Partition, copied []*kgo.Record, end int64) {
	last := map[string]*kgo.Record{}
	for serial := range m.serial + 1 {
		if r := m.committed[serial]; r != nil && r.Partition == source.Index {
			last[string(r.Key)] = r
		}
	}
	got := tableOf(copied)
	for key, r := range last {
		if want := tableOf([]*kgo.Record{r})[key]; r.Offset < end && got[key] != want {
			m.t.Fatalf("key %s in the copy of %s: got record %d, want %d, as of offset %d", key, source, got[key], want, r.Offset)
		}
	}
}

var trimAdvice = regexp.MustCompile(`kaasd topic trim \S+ --partition (\S+) --to latest`)

// followAdvice fails unless the source's history explains a refusal, and then does what the error says.
func (m *model) followAdvice(err error, copied [modelPartitions][]*kgo.Record) {
	ctx := m.t.Context()
	advice := trimAdvice.FindStringSubmatch(err.Error())
	lostTombstones := m.dropsTombstones && strings.Contains(err.Error(), "dropped their tombstones")
	// Without its offsets, a copy is recognized only by records that both sides still have.
	unrecognized := !m.keepOffsets && (m.trimmed || m.policy != "delete") && (isConflict(err) || advice != nil)
	switch {
	case lostTombstones || unrecognized:
		m.to += "x"
	case advice != nil:
		for index := range strings.SplitSeq(advice[1], ",") {
			i := must(strconv.Atoi(index))
			if len(copied[i]) == 0 || copied[i][len(copied[i])-1].Offset >= must(m.plain.Partitions(ctx, m.topic))[i].Start {
				m.t.Fatalf("partition %d can be compared, but the run says: %v", i, err)
			}
			must(m.target.DeleteRecords(ctx, m.to, map[int32]int64{int32(i): -1}))
		}
	default:
		m.t.Fatalf("a refusal without a cause: %v", err)
	}
}

// No run deletes a record of the target, and one that succeeds leaves every record of the source there.
// A seed fixes the choices, but not the timing of compaction and of the partitions' requests.
func TestModelOfKilledAndRepeatedRuns(t *testing.T) {
	for seed := range soak.Runs(uint64(len(modelCases)), 1800) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newModel(t, seed)
			for range 10 {
				for range m.runs.IntN(5) {
					m.change()
				}
				m.run(max(m.runs.Int64N(24)-6, 0))
			}
			if m.open != nil {
				if err := m.endTransaction(true); err != nil {
					t.Fatal(err)
				}
			}
			for attempt := 1; !m.run(0); attempt++ {
				if attempt == 10 {
					t.Fatal("no run succeeds, although each follows the last one's advice")
				}
			}
		})
	}
}

func newModel(t *testing.T, seed uint64) *model {
	s := &modelSource{modelCase: modelCases[seed%uint64(len(modelCases))], t: t, topic: "t", committed: map[int]*kgo.Record{}}
	s.rng = rand.New(rand.NewPCG(seed, 0))
	t.Logf("%+v", s.modelCase)
	address := brokertest.Start(t, eagerCleaner).Plain
	producer := func(opts ...kgo.Opt) *client.Cluster {
		opts = append(opts, kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10*time.Millisecond))
		c := must(client.Dial(t.Context(), address, opts...))
		t.Cleanup(c.Close)
		return c
	}
	s.plain = producer()
	s.transactional = producer(kgo.TransactionalID("t"), kgo.TransactionTimeout(10*time.Minute))
	configs := client.Configs{"cleanup.policy": &s.policy, "segment.ms": new("1"), "min.cleanable.dirty.ratio": new("0")}
	if s.dropsTombstones {
		configs["delete.retention.ms"] = new("0")
	}
	if err := s.plain.CreateTopic(t.Context(), client.Topic{Name: s.topic, Partitions: modelPartitions, Replicas: -1}, configs); err != nil {
		t.Fatal(err)
	}
	noCleaner := func(c *broker.Config) { c.Properties["log.cleaner.backoff.ms"] = "3600000" }
	return &model{modelSource: s, runs: rand.New(rand.NewPCG(seed, 1)), target: connect(t, brokertest.Start(t, noCleaner).Plain), to: "t"}
}
