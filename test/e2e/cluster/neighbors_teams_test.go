//go:build e2e

package cluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/internal/kafka"
	"kaasd/test/harness"
)

// teamTopic is a topic in a team's namespace. Record n goes to partition n modulo the partitions,
// so each partition and offset has one right value.
type teamTopic struct {
	team, name string
	partitions int
	valueBytes int
	keys       int // of each partition, which take turns; 0 for a topic that is not compacted
	records    int // that have been produced

	s       *scenario
	objects string // part of the names of its segments
	filler  []byte
}

func (s *scenario) createTeamTopic(topic teamTopic) *teamTopic {
	var configs map[string]*string
	if topic.keys > 0 {
		configs = map[string]*string{"cleanup.policy": new("compact")}
	}
	id := harness.CreateTopic(s.t, s.Addresses(), topic.team+"."+topic.name, int32(topic.partitions), configs)
	topic.s = s
	topic.objects = fmt.Sprintf("/log/%s/", kafka.TopicID(id))
	topic.filler = make([]byte, topic.valueBytes-8)
	_, _ = rand.NewChaCha8([32]byte{}).Read(topic.filler) // it cannot fail
	return &topic
}

// connect returns a client of the team, which the caller closes.
func (tt *teamTopic) connect(options ...kgo.Opt) (*kgo.Client, error) {
	var seeds []string
	for _, n := range tt.s.Nodes {
		seeds = append(seeds, n.LoginAddress)
	}
	login := plain.Auth{User: tt.team, Pass: harness.Password}
	return kgo.NewClient(append(options, kgo.SeedBrokers(seeds...), kgo.SASL(login.AsMechanism()), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(100*time.Millisecond), // by default, it would follow a restart up to 5 s late
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
}

// produce sends the next record, and calls done once it is acknowledged or has failed the test.
func (tt *teamTopic) produce(client *kgo.Client, done func()) {
	n := tt.records
	tt.records++
	offset := n / tt.partitions
	r := &kgo.Record{Topic: tt.name, Partition: int32(n % tt.partitions)}
	r.Value = append(binary.BigEndian.AppendUint64(nil, uint64(n)), tt.filler...)
	if tt.keys > 0 {
		r.Key = []byte(strconv.Itoa(offset % tt.keys))
	}
	client.Produce(context.Background(), r, func(r *kgo.Record, err error) {
		defer done()
		wrong := err != nil || r.Offset != int64(offset)
		if wrong && !tt.s.t.Failed() {
			tt.s.t.Errorf("produce to %s-%d: got offset %d and error %v, want offset %d", tt.name, r.Partition, r.Offset, err, offset)
		}
	})
}

// fill writes records to each partition as fast as it can.
func (tt *teamTopic) fill(records int) {
	client, err := tt.connect()
	tt.s.must(err)
	defer client.Close()
	defer time.AfterFunc(harness.Timeout, client.Close).Stop()
	var pending sync.WaitGroup
	for range records * tt.partitions {
		pending.Add(1)
		tt.produce(client, pending.Done)
	}
	pending.Wait()
}

// readAll reads every partition with a new client, and checks each record. Only those that a later
// one with the same key has replaced may be missing.
func (tt *teamTopic) readAll(ctx context.Context) (took time.Duration, err error) {
	start := time.Now()
	client, err := tt.connect(kgo.ConsumeTopics(tt.name))
	if err != nil {
		return 0, err
	}
	defer client.Close()
	next := make([]int, tt.partitions)
	for unfinished := tt.partitions; unfinished > 0; {
		polling, cancel := context.WithTimeout(ctx, harness.Timeout)
		fetches := client.PollFetches(polling)
		cancel()
		if err := fetches.Err(); err != nil {
			return 0, fmt.Errorf("read %s from the offsets %v: %w", tt.name, next, err)
		}
		for r := range fetches.RecordsAll() {
			p, offset := int(r.Partition), int(r.Offset)
			end := (tt.records - p + tt.partitions - 1) / tt.partitions
			latest := next[p]
			if tt.keys > 0 {
				latest = max(latest, end-tt.keys)
			}
			if offset < next[p] || offset > latest || offset >= end {
				return 0, fmt.Errorf("%s-%d: got offset %d, want %d to %d, and below %d", tt.name, p, offset, next[p], latest, end)
			}
			n := offset*tt.partitions + p
			if len(r.Value) != tt.valueBytes || binary.BigEndian.Uint64(r.Value) != uint64(n) || !bytes.Equal(r.Value[8:], tt.filler) {
				return 0, fmt.Errorf("%s-%d: got the value %.16x at offset %d, want record %d", tt.name, p, r.Value, offset, n)
			}
			next[p] = offset + 1
			if next[p] == end {
				unfinished--
			}
		}
	}
	return time.Since(start), nil
}

// pacedProducer writes to a topic at a fixed rate. It times each record from when it was due.
type pacedProducer struct {
	perPeriod int
	stop      func() // returns when all records are acknowledged

	mu        sync.Mutex
	latencies map[int][]time.Duration // by the period in which the record was due
}

func (tt *teamTopic) startProducer(start time.Time, period time.Duration, perSecond float64, options ...kgo.Opt) *pacedProducer {
	const tick = 5 * time.Millisecond // saves a wakeup for each record
	client, err := tt.connect(options...)
	tt.s.must(err)
	p := &pacedProducer{perPeriod: int(perSecond * period.Seconds()), latencies: map[int][]time.Duration{}}
	ctx, cancel := context.WithCancel(context.Background())
	var pending sync.WaitGroup
	pending.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			due := start.Add((period * time.Duration(n) / time.Duration(p.perPeriod)).Truncate(tick))
			time.Sleep(time.Until(due))
			pending.Add(1)
			tt.produce(client, func() {
				defer pending.Done()
				p.mu.Lock()
				defer p.mu.Unlock()
				p.latencies[n/p.perPeriod] = append(p.latencies[n/p.perPeriod], time.Since(due))
			})
		}
	})
	p.stop = sync.OnceFunc(func() {
		cancel()
		defer client.Close()
		defer time.AfterFunc(harness.Timeout, client.Close).Stop()
		pending.Wait()
	})
	tt.s.t.Cleanup(p.stop)
	return p
}

// await returns the sorted latencies of a period, once all of its records are acknowledged.
func (p *pacedProducer) await(ctx context.Context, period int) ([]time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, harness.Timeout)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		p.mu.Lock()
		latencies := p.latencies[period]
		p.mu.Unlock()
		if len(latencies) == p.perPeriod {
			slices.Sort(latencies)
			return latencies, nil
		}
	}
	return nil, fmt.Errorf("wait for the acknowledgements of period %d: %w", period, ctx.Err())
}
