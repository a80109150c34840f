package topiccopy

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/codec/record"
)

// crowdedSource fails the test if it has more readers at once than a copy's memory allows.
type crowdedSource struct {
	Live
	t       *testing.T
	readers atomic.Int32
}

func (s *crowdedSource) Read(ctx context.Context, p *client.Partition, from int64, follow bool, visit func(record.Batch) error) error {
	if n := s.readers.Add(1); n > parallelPartitions {
		s.t.Errorf("got %d readers, want at most %d", n, parallelPartitions)
	}
	defer s.readers.Add(-1)
	time.Sleep(20 * time.Millisecond)
	return s.Live.Read(ctx, p, from, follow, visit)
}

// manyTopics describes a copy of the topics t00 to t11, each of which has its name as its only record.
func manyTopics(t *testing.T) Options {
	ctx := t.Context()
	from := connect(t, brokertest.Start(t).Plain)
	for i := range 12 {
		topic := client.Topic{Name: fmt.Sprintf("t%02d", i), Partitions: 1, Replicas: -1}
		must(0, from.CreateTopic(ctx, topic, client.Configs{"cleanup.policy": new("compact,delete")}))
		builder := record.NewBuilder(record.None)
		builder.Add(time.Now().UnixMilli(), []byte("key"), []byte(topic.Name))
		must(from.Append(ctx, &must(from.Partitions(ctx, topic.Name))[0], builder.Batch()))
	}
	return Options{
		Source: &crowdedSource{Live: Live{from}, t: t}, Target: connect(t, brokertest.Start(t).Plain),
		KeepOffsets: true, Notef: t.Logf, Progress: func(output.Progress) {},
	}
}

func TestManyTopicsHaveFewReaders(t *testing.T) {
	o := manyTopics(t)
	for range 2 {
		must(must(Plan(t.Context(), o)).Run(t.Context()))
	}
	for _, name := range must(o.Source.Topics(t.Context())) {
		got := readAll(t, o.Target, must(o.Target.Partitions(t.Context(), name))[0])
		if len(got) != 1 || string(got[0].Value) != name {
			t.Errorf("%s: got %v, want one record with its name", name, got)
		}
	}
}

func TestFailedPreparationStartsNoLaterStep(t *testing.T) {
	ctx := t.Context()
	for _, taken := range []string{"t00", "t05"} {
		o := manyTopics(t)
		c := must(Plan(ctx, o))
		must(0, o.Target.CreateTopic(ctx, client.Topic{Name: taken, Partitions: 1, Replicas: -1}, nil))
		if _, err := c.Run(ctx); err == nil || !strings.Contains(err.Error(), "creation of topic "+taken) {
			t.Errorf("got %v, want the rejection of %s", err, taken)
		}
		topics := must(o.Target.Topics(ctx))
		if taken == "t00" && len(topics) > 1 {
			t.Errorf("got %v, want no topic after the first", topics)
		}
		for _, topic := range topics {
			if p := must(o.Target.Partitions(ctx, topic.Name))[0]; p.End > 0 {
				t.Errorf("got records in %s, want none", p)
			}
		}
	}
}
