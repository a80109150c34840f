package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/codec/record"
)

// site is a source with the topic t, and an empty target.
type site struct {
	Options
	t      *testing.T
	source *randomSource
}

func newSite(t *testing.T) *site {
	source := newRandomSource(rand.New(rand.NewPCG(1, 0)), "t")
	target := connect(t, brokertest.Start(t).Plain)
	return &site{Options{Source: source, Target: target, Notef: t.Logf, Progress: func(output.Progress) {}}, t, source}
}

func (s *site) plan() *Copy { return must(Plan(s.t.Context(), s.Options)) }

func (s *site) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) wantError(err error, want string) {
	s.t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		s.t.Errorf("got error %v, want %q", err, want)
	}
}

func (s *site) wantNoPlan(want string) {
	s.t.Helper()
	_, err := Plan(s.t.Context(), s.Options)
	s.wantError(err, want)
}

func (s *site) createTarget() {
	s.ok(s.Target.CreateTopic(s.t.Context(), client.Topic{Name: "t", Partitions: 3, Replicas: -1}, nil))
}

func TestCopyWaitsForATargetThatItCanFinish(t *testing.T) {
	for name, spoil := range map[string]func(*site, *Topic){
		"configs are not applied":   func(_ *site, topic *Topic) { delete(topic.during, "retention.ms") },
		"real configs are rejected": func(_ *site, topic *Topic) { topic.after["retention.ms"] = new("x") },
		"partitions were added":     func(s *site, _ *Topic) { s.ok(s.Target.AddPartitions(t.Context(), "t", 4, false)) },
	} {
		s := newSite(t)
		s.createTarget()
		c := s.plan()
		spoil(s, c.Topics[0])
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		if c.prepare(ctx, c.Topics) == nil {
			t.Errorf("%s: the target counts as ready", name)
		}
		cancel()
	}
}

func TestPlanChecksAnExistingTarget(t *testing.T) {
	s := newSite(t)
	s.createTarget()
	s.Configs = client.Configs{"cleanup.policy": new("x")}
	s.wantNoPlan("--delete-config")
	s.Configs = nil

	// Neither side has a committed record in partition 0, but the target's next offset is not its first.
	s.source.Partitions[0].Stable += 10
	producer := must(client.Dial(t.Context(), s.Target.Address, kgo.TransactionalID("open"), kgo.RecordPartitioner(kgo.ManualPartitioner())))
	defer producer.Close()
	s.ok(producer.BeginTransaction())
	s.ok(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
	s.wantNoPlan("t-0 has records that are not")
}

func TestRetentionOfASourceWithoutSizesAndTimestamps(t *testing.T) {
	s := newSite(t)
	s.source.Partitions = []client.Partition{{Topic: "t", Stable: 1, End: 1}}
	s.source.batches[0] = []record.Batch{record.NewBuilder(record.None).Add(-1, nil, nil).Batch()}
	s.Configs = client.Configs{"retention.ms": new("60000")}
	s.plan()
	s.Configs = client.Configs{"retention.bytes": new("10")}
	s.wantNoPlan("retention.bytes=10 would delete")
}

func TestTargetKeepsEachRecordOnceDuringTheCopy(t *testing.T) {
	s, ctx := newSite(t), t.Context()
	s.Names = []string{"t", "t"}
	s.Configs = client.Configs{"cleanup.policy": new("compact"), "retention.bytes": new("10"), "message.timestamp.before.max.ms": new("1")}
	s.source.Configs = append(s.source.Configs, client.TopicConfig{Key: "leader.replication.throttled.replicas", Value: "0:7", Source: "topic"})
	last := s.source.records[2][len(s.source.records[2])-1]
	s.source.Partitions[2].Stable = last.Offset // that record came after the plan
	s.ok(s.plan().copyTopics(ctx))

	d := must(Live{s.Target}.Describe(ctx, "t"))
	for _, config := range d.Configs {
		if slices.Contains([]string{"compact", "10", "0:7"}, config.Value) {
			t.Errorf("the unfinished copy has %s=%s", config.Key, config.Value)
		}
	}
	if got, want := int(d.Partitions[2].End), len(s.source.records[2])-1; got != want {
		t.Errorf("got %d records, want %d", got, want)
	}
}

func TestCopyReportsUnreadableAndActiveGroups(t *testing.T) {
	s := newSite(t)
	s.source.groups[0].Err = errors.New("denied")
	s.source.groups[1].State = "Stable"
	var notes string
	s.Notef = func(format string, args ...any) { notes += fmt.Sprintf(format, args...) }
	_, err := s.plan().Run(t.Context())
	s.wantError(err, "group t-at-0 was not moved: denied")
	if want := "group t-at-1 has members on the source"; !strings.Contains(notes, want) {
		t.Errorf("got the notes %q, want %q", notes, want)
	}
}

func TestPlanValidatesTheConfigsOfAnUnfinishedCopy(t *testing.T) {
	defer func(value string) { whileCopying["max.message.bytes"] = value }(whileCopying["max.message.bytes"])
	whileCopying["max.message.bytes"] = "-5" // as for a target with a lower limit
	s := newSite(t)
	s.wantNoPlan("whatever --config says")
	s.createTarget()
	s.wantNoPlan("whatever --config says")
}
