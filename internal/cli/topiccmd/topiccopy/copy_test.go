package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/codec/record"
	"kaasd/internal/tenant/stored"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// randomSource has one topic, with gaps between and within its batches, and a group at each offset.
type randomSource struct {
	Description
	batches [][]record.Batch
	records [][]record.Record // from the start offset
	groups  []Group
	onBatch func() error
}

func newRandomSource(rng *rand.Rand, topic string) *randomSource {
	s := &randomSource{onBatch: func() error { return nil }}
	s.Configs = []client.TopicConfig{{Key: "max.message.bytes", Value: "400", Source: "topic"}, {Key: "retention.ms", Value: "-1", Source: "broker"}}
	field := func() []byte { return [][]byte{nil, {}, fmt.Append(nil, rng.Int()), make([]byte, 500)}[rng.IntN(4)] }
	for index := range int32(3) {
		p := client.Partition{Topic: topic, Index: index, Start: rng.Int64N(6)}
		var batches []record.Batch
		var records []record.Record
		for range index * 5 {
			builder := record.NewBuilder(record.Codec(rng.IntN(5)))
			base := p.End + rng.Int64N(2)
			keep := []bool{rng.IntN(2) == 0, true, rng.IntN(2) == 0}
			for i, kept := range keep {
				r := record.Record{Offset: base + int64(i), Timestamp: rng.Int64N(1 << 42), Key: field(), Value: field()}
				r.Headers = []record.Header{{Key: "h", Value: field()}}
				builder.Add(r.Timestamp, r.Key, r.Value, r.Headers...)
				if kept && r.Offset >= p.Start {
					records = append(records, r)
				}
			}
			b := must(new(record.Filter).Retain(builder.Batch(), keep, record.NoHorizon))
			b.Stamp(base, 0)
			batches = append(batches, b)
			p.End = b.NextOffset()
		}
		p.End = max(p.End, p.Start)
		p.Stable = p.End
		s.Partitions, s.batches, s.records = append(s.Partitions, p), append(s.batches, batches), append(s.records, records)
	}
	for offset := range s.Partitions[2].End + 2 {
		g := Group{Name: fmt.Sprint(topic, "-at-", offset), Offsets: client.Offsets{}}
		for _, p := range s.Partitions {
			g.Offsets[p.Key()] = offset
		}
		s.groups = append(s.groups, g)
	}
	return s
}

func (s *randomSource) Topics(context.Context) ([]string, error) {
	return []string{s.Partitions[0].Topic}, nil
}
func (s *randomSource) Tenants(context.Context) []*stored.Tenant { return nil }
func (s *randomSource) Groups(context.Context) ([]Group, error)  { return s.groups, nil }
func (s *randomSource) Describe(context.Context, string) (Description, error) {
	return s.Description, nil
}

func (s *randomSource) Read(_ context.Context, p *client.Partition, _ int64, _ bool, visit func(record.Batch) error) error {
	for _, b := range s.batches[p.Index] {
		if err := s.onBatch(); err != nil {
			return err
		}
		if err := visit(b); err != nil {
			return err
		}
	}
	return nil
}

func connect(t *testing.T, address string) *client.Cluster {
	c := must(client.Dial(t.Context(), address, kgo.RecordPartitioner(kgo.ManualPartitioner())))
	t.Cleanup(c.Close)
	return c
}

func plan(t *testing.T, source Source, address string) *Copy {
	return must(Plan(t.Context(), Options{Source: source, Target: connect(t, address), Notef: t.Logf, Progress: func(output.Progress) {}}))
}

func TestInterruptedCopyKeepsRecordsAndPositions(t *testing.T) {
	node := brokertest.Start(t).Plain
	for seed, address := range []string{node, node, node, node, node, brokertest.StartCluster(t, 3).Addrs()[0]} {
		ctx, rng, topic := t.Context(), rand.New(rand.NewPCG(uint64(seed), 0)), fmt.Sprint("seed", seed)
		s := newRandomSource(rng, topic)
		for _, batches := range []int64{rng.Int64N(8), rng.Int64N(15), 1000} {
			s.onBatch = func() error { return nil }
			c := plan(t, s, address)
			var read atomic.Int64
			s.onBatch = func() error {
				if read.Add(1) > batches {
					return errors.New("interrupted")
				}
				return nil
			}
			if _, err := c.Run(ctx); (err == nil) != (batches == 1000) {
				t.Fatalf("%s: got error %v with %d batches", topic, err, batches)
			}
		}
		target := connect(t, address)
		for i, p := range must(target.SelectPartitions(ctx, topic, nil)) {
			var got []record.Record
			for r, err := range target.Read(ctx, p, 0, false) {
				header := record.Header(must(r, err).Headers[0])
				got = append(got, record.Record{
					Offset: s.records[i][r.Offset].Offset, Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value, Headers: []record.Header{header},
				})
			}
			if diff := cmp.Diff(got, s.records[i]); diff != "" {
				t.Errorf("%s (-got +want):\n%s", p, diff)
			}
			for _, g := range s.groups {
				read := slices.DeleteFunc(slices.Clone(got), func(r record.Record) bool { return r.Offset >= g.Offsets[p.Key()] })
				if at, ok := must(target.GroupOffsets(ctx, g.Group))[p.Key()]; !ok || at != int64(len(read)) {
					t.Errorf("%s in %s: got offset %d, want %d", g.Name, p, at, len(read))
				}
			}
		}
	}
}

func TestCopyNoticesChangesOfTheTarget(t *testing.T) {
	address := brokertest.Start(t).Plain
	other := connect(t, address)
	for topic, tt := range map[string]struct {
		change func(topic string) error
		want   string
	}{
		"written": {func(topic string) error {
			return other.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: 2}).FirstErr()
		}, "another producer has written to written-2"},
		"restamped": {func(topic string) error {
			return other.AlterTopicConfigs(t.Context(), topic, client.Configs{"message.timestamp.type": new("LogAppendTime")}, false)
		}, "differ from"},
	} {
		s := newRandomSource(rand.New(rand.NewPCG(1, 0)), topic)
		c := plan(t, s, address)
		s.onBatch = func() error { return tt.change(topic) }
		if _, err := c.Run(t.Context()); err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "again") {
			t.Errorf("%s: got %v, want %q and no advice to try again", topic, err, tt.want)
		}
	}
	if groups := must(other.Groups(t.Context())); len(groups) > 0 {
		t.Errorf("got %d groups after failed copies, want none", len(groups))
	}
}
