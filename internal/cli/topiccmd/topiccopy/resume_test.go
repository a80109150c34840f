package topiccopy

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/codec/record"
)

// logSite copies between two brokers. It writes a log as its start offset, its records and its
// end offset: "1 1:a=x 3:a 5" has a value at offset 1 and a tombstone at 3.
type logSite struct {
	*site
	from   *client.Cluster
	topics int
	suffix string // of the source's name
	stamp  int64  // of all records
	notes  string
}

func newLogSite(t *testing.T) *logSite {
	s := &logSite{site: newSite(t), from: connect(t, brokertest.Start(t).Plain), stamp: time.Now().Add(-time.Hour).UnixMilli()}
	s.Source = Live{s.from}
	s.To = "t"
	s.Notef = func(format string, args ...any) { s.notes += fmt.Sprintf(format+"\n", args...) }
	return s
}

// setSource makes a new topic the source. Each config is KEY=VALUE.
func (s *logSite) setSource(log string, configs ...string) {
	ctx := s.t.Context()
	s.topics++
	name := fmt.Sprint("source", s.topics, s.suffix)
	s.Names = []string{name}
	s.ok(s.from.CreateTopic(ctx, client.Topic{Name: name, Partitions: 1, Replicas: -1}, nil))
	p := must(s.from.Partitions(ctx, name))[0]
	var batches []record.Batch
	add := func(b record.Batch) {
		b.Stamp(p.End, -1)
		p.End = b.NextOffset()
		batches = append(batches, b)
	}
	fields := strings.Fields(log)
	for _, field := range fields {
		number, content, isRecord := strings.Cut(field, ":")
		for offset := must(strconv.ParseInt(number, 10, 64)); p.End < offset; {
			add(record.Placeholder(int32(min(offset-p.End, record.MaxSpan))))
		}
		if key, value, _ := strings.Cut(content, "="); isRecord {
			add(record.NewBuilder(record.Gzip).Add(s.stamp, []byte(key), append([]byte(nil), value...)).Batch())
		}
	}
	must(s.from.AppendAtOffsets(ctx, &p, batches))
	must(s.from.DeleteRecords(ctx, name, map[int32]int64{0: must(strconv.ParseInt(fields[0], 10, 64))}))
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		s.ok(s.from.AlterTopicConfigs(ctx, name, client.Configs{key: &value}, false))
	}
}

func (s *logSite) wantTarget(want string) {
	s.t.Helper()
	p := must(s.Target.Partitions(s.t.Context(), s.To))[0]
	got := fmt.Sprint(p.Start)
	for _, r := range readAll(s.t, s.Target, p) {
		got += strings.TrimSuffix(fmt.Sprintf(" %d:%s=%s", r.Offset, r.Key, r.Value), "=")
	}
	if got += fmt.Sprint(" ", p.End); got != want {
		s.t.Errorf("%s: got the log %q, want %q", s.To, got, want)
	}
}

func (s *logSite) wantBatches(want string) {
	s.t.Helper()
	p := must(s.Target.Partitions(s.t.Context(), s.To))[0]
	var got []string
	s.ok(Live{s.Target}.Read(s.t.Context(), &p, p.Start, false, func(b record.Batch) error {
		got = append(got, fmt.Sprintf("%d in %d-%d %s", b.Count(), b.BaseOffset(), b.NextOffset()-1, b.Codec()))
		return nil
	}))
	if strings.Join(got, ", ") != want {
		s.t.Errorf("got the batches %q, want %q", got, want)
	}
}

func (s *logSite) wantNote(want string) {
	s.t.Helper()
	if !strings.Contains(s.notes, want) {
		s.t.Errorf("got the notes %q, want %q", s.notes, want)
	}
}

func (s *logSite) setGroup(g client.Group, offset int64) {
	must(s.from.SetGroupOffsets(s.t.Context(), g, client.Offsets{{Topic: s.Names[0]}: offset}))
}

func (s *logSite) copy() { must(s.plan().Run(s.t.Context())) }

const (
	table          = "cleanup.policy=compact"
	forgetfulTable = table + " delete.retention.ms=60000"
)

func TestSecondRun(t *testing.T) {
	s := newLogSite(t)
	for name, tt := range map[string]struct {
		keep, finished         bool
		configs, first, second string
		want, refusal          string // want defaults to second
	}{
		"dropped-some":     {first: "0 0:a 1:b 2:c 3", second: "2 2:c 3:d 4", want: "0 0:a 1:b 2:c 3:d 4"},
		"dropped-all":      {first: "0 0:a 1:b 2", second: "3 3:d 4", want: "0 0:a 1:b 2:d 3"},
		"no-copy":          {finished: true, first: "0 0:a 1:b 2", second: "3 3:d 4", refusal: "not the first ones"},
		"other-end":        {first: "0 0:a 1:b 2:c 3", second: "1 1:b 2:x 3", refusal: "not the first ones"},
		"equal":            {first: "0 0:a 1:a 2", second: "0 0:a 1:a 2:a 3"},
		"equal-dropped":    {first: "0 0:a 1:a 2", second: "1 1:a 2:a 3:a 4", refusal: "several places"},
		"compacted":        {configs: table, first: "0 0:a=1 1:b=1 2:c=1 3", second: "0 1:b=1 3:a 4:c=2 5", want: "0 0:a=1 1:b=1 2:c=1 3:a 4:c=2 5"},
		"other-table":      {configs: table, first: "0 0:a=1 1", second: "0 0:a=2 1", refusal: "not the first ones"},
		"deleted":          {configs: table, first: "0 0:a=1 1:b=1 2", second: "0 1:b=1 3", refusal: "keys that the source lacks"},
		"kept":             {keep: true, first: "1 1:a 3:b 5", second: "2 3:b 7:c 9", want: "1 1:a 3:b 7:c 9"},
		"kept-raised":      {keep: true, first: "1 2:a 3:b 5", second: "3 3:b 5", want: "2 2:a 3:b 5"},
		"kept-end-gap":     {keep: true, first: "0 0:a 2", second: "1 1:b 2", refusal: "at offset 1"},
		"kept-far":         {keep: true, first: "7000000000 7000000001:a 7000000002", second: "7000000000 7000000001:a 14000000000:b 19000000000"},
		"kept-empty":       {keep: true, first: "5 5", second: "7 8:a 9"},
		"kept-shifted":     {keep: true, first: "0 0:a 2", second: "0 1:a 3", refusal: "at offset 0"},
		"kept-other":       {keep: true, first: "0 0:a 900", second: "0 0:b 901", refusal: "at offset 0"},
		"kept-hole":        {keep: true, first: "0 0:a 2", second: "0 0:a 1:b 3", refusal: "at offset 1"},
		"kept-ahead":       {keep: true, first: "0 0:a 3", second: "0 0:a 2", refusal: "ends at offset 3"},
		"kept-trimmed":     {keep: true, first: "1 1", second: "0 0:a 1:b 2", refusal: "at offset 0"},
		"kept-dropped":     {keep: true, first: "0 0:a 1", second: "1 1:b 2", refusal: "none can be compared"},
		"kept-expired":     {keep: true, first: "0 0:a 1", second: "1 1", want: "0 0:a 1"},
		"kept-replaced":    {keep: true, configs: table, first: "0 0:a=1 1", second: "0 5:a=2 6", want: "0 0:a=1 5:a=2 6"},
		"kept-lacks-key":   {keep: true, configs: table, first: "0 1:a=1 2", second: "0 0:b=1 1:a=1 2", refusal: "lacks keys"},
		"kept-old-gap":     {keep: true, configs: forgetfulTable, first: "0 0:a=1 900:b=1 901", second: "0 0:a=1 900:b=1 905:c=1 906"},
		"kept-tombstone":   {keep: true, configs: forgetfulTable, first: "0 0:a=1 900:b=1 901", second: "0 900:b=1 902", refusal: "tombstones"},
		"kept-only-a-tail": {keep: true, configs: table, first: "0 0:a=1 900:b=1 901", second: "0 0:unread=1 900:b=1 902", want: "0 0:a=1 900:b=1 902"},
	} {
		t.Run(name, func(t *testing.T) {
			s.t = t
			s.To = name
			s.KeepOffsets = tt.keep
			s.setSource(tt.first, strings.Fields(tt.configs)...)
			if tt.finished || tt.keep {
				s.copy()
			} else {
				s.ok(s.plan().copyTopics(t.Context()))
			}
			s.setSource(tt.second, strings.Fields(tt.configs)...)
			if tt.refusal != "" {
				s.wantNoPlan(tt.refusal)
				return
			}
			s.copy()
			s.wantTarget(cmp.Or(tt.want, tt.second))
		})
	}
}

func TestGroupsMoveAfterTheSourceHasDroppedRecords(t *testing.T) {
	for keep, want := range map[bool][]int64{false: {2, 2, 3, 4, 4}, true: {11, 12, 13, 14, 14}} {
		s := newLogSite(t)
		s.KeepOffsets = keep
		s.setSource("10 10:a 11:b 12:c 13")
		s.ok(s.plan().copyTopics(t.Context()))
		s.setSource("12 12:c 13:d 14")
		for i := range want {
			s.setGroup(client.Group{Name: fmt.Sprint(i)}, int64(11+i))
		}
		s.copy()
		for i := range want {
			got := must(s.Target.GroupOffsets(t.Context(), client.Group{Name: fmt.Sprint(i)}))[client.TopicPartition{Topic: "t"}]
			if got != want[i] {
				t.Errorf("the group at offset %d: got %d, want %d", 11+i, got, want[i])
			}
		}
	}
}

func TestGapsJoinTheirNeighbors(t *testing.T) {
	s := newLogSite(t)
	s.KeepOffsets = true
	for _, rest := range []string{"9", "11:d 12", "11:d 14"} {
		s.setSource("2 3:a 5:b 7:c " + rest)
		s.copy()
	}
	s.wantBatches("2 in 2-5 gzip, 1 in 6-8 none, 1 in 9-11 gzip, 0 in 12-13 none")
	s.wantNote("offsets 12 to 13 of t-0 become an empty batch")
}

func TestQueueKeepsItsBatches(t *testing.T) {
	s := newLogSite(t)
	s.setSource("0 0:a 1:b 2:c 3")
	s.copy()
	s.wantBatches("3 in 0-2 gzip")
	s.setGroup(client.Group{Name: "workers", Type: "share"}, 0)
	for i := range 4 {
		s.To = fmt.Sprint("queue", i)
		s.KeepOffsets = i == 1
		s.SkipGroups = i == 2
		c := s.plan()
		c.namesOffsets = i != 3
		must(c.Run(t.Context()))
		s.wantBatches("1 in 0-0 gzip, 1 in 1-1 gzip, 1 in 2-2 gzip")
	}
}

func TestLateBatchIsStoredOnce(t *testing.T) {
	s := newLogSite(t)
	const whole = "0 0:a 1:b 2:c 3"
	for _, mode := range []string{"kept", "named", "sequences"} {
		for i, late := range []string{"0 0:a 1:b 2", whole} {
			s.To = fmt.Sprint(mode, i)
			s.KeepOffsets = mode == "kept"
			plan := func(log string) *Copy {
				s.setSource(log)
				s.Target = connect(t, s.Target.Address) // with a new producer ID
				c := s.plan()
				c.namesOffsets = mode != "sequences"
				return c
			}
			s.ok(plan("0 0:a 1").copyTopics(t.Context()))
			killed, next := plan(late), plan(whole)
			s.ok(killed.copyTopics(t.Context()))
			must(next.Run(t.Context()))
			s.wantTarget(whole)
		}
	}
}

func TestApplicationsRecordIsNotTakenForACompactedOne(t *testing.T) {
	s := newLogSite(t)
	s.KeepOffsets = true
	s.setSource("0 0:a=1 1", table)
	s.copy()
	s.ok(s.Target.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte("b"), Value: []byte("1")}).FirstErr())
	s.setSource("0 0:a=1 5:b=2 6", table)
	s.wantNoPlan("differs from the source at offset 1")
}

func TestTombstoneDroppedDuringTheCopy(t *testing.T) {
	s := newLogSite(t)
	s.KeepOffsets = true
	s.setSource("0 0:a=1 1:b=1 2", table)
	s.copy()
	s.setSource("0 0:a=1 1:b=1 2:a 3:c=1 4", strings.Fields(forgetfulTable)...)
	c := s.plan()
	s.setSource("0 1:b=1 3:c=1 4")
	c.partitions[0].source = must(s.from.Partitions(t.Context(), s.Names[0]))[0]
	_, err := c.Run(t.Context())
	s.wantError(err, "dropped their tombstones")
}

func TestRetentionOfALiveSource(t *testing.T) {
	s := newLogSite(t)
	s.setSource("0 0:a 1:b 2:c 3", "retention.ms=60000", "retention.bytes=10")
	s.Names = nil
	c := s.plan()
	s.Configs = client.Configs{"retention.ms": new("59999")}
	s.wantNoPlan("copy only source1 with --config retention.ms=-1")

	must(s.from.DeleteRecords(t.Context(), "source1", map[int32]int64{0: 2}))
	truncated := c.partitions[0].source
	truncated.Stable++
	s.wantError(s.Source.Read(t.Context(), &truncated, 0, false, nil), "the log was truncated")
	s.ok(c.copyTopics(t.Context()))
	s.wantTarget("0 0:c 1")
	s.wantNote("deleted the offsets 0 to 1 of source1-0")
}

func TestTableIsReadToItsCurrentEnd(t *testing.T) {
	s := newLogSite(t)
	write := func(value []byte) {
		p := must(s.from.Partitions(t.Context(), s.Names[0]))[0]
		must(s.from.Append(t.Context(), &p, record.NewBuilder(record.None).Add(s.stamp, []byte("a"), value).Batch()))
	}
	for policy, want := range map[string]string{"delete": "0 0:b=1 1", "compact": "0 0:b=1 1:a=2 2"} {
		s.To = policy
		s.setSource("0 1:b=1 2", "cleanup.policy="+policy)
		c := s.plan()
		write([]byte("2"))
		must(c.Run(t.Context()))
		s.wantTarget(want)
	}

	defer func(d time.Duration) { catchUpTimeout = d }(catchUpTimeout)
	catchUpTimeout = 0
	s.To = "busy"
	s.setSource("0 1", table)
	for range 4 {
		write(make([]byte, 600_000))
	}
	c := s.plan()
	c.progress.show = func(output.Progress) { write(make([]byte, 600_000)) }
	_, err := c.Run(t.Context())
	s.wantError(err, "topic source3 cannot catch up")
}

func TestLateFirstBatchOfAPartition(t *testing.T) {
	s := newLogSite(t)
	s.To = ""
	plan := func() *Copy {
		s.Target = connect(t, s.Target.Address) // with a new producer ID
		c := s.plan()
		c.namesOffsets = false
		return c
	}
	s.setSource("0 0:a 1")
	s.ok(plan().copyTopics(t.Context()))
	s.setSource("0 0:b 1")
	s.Names = nil
	s.ok(s.Target.CreateTopic(t.Context(), client.Topic{Name: "source2", Partitions: 1, Replicas: -1}, nil))
	killed, next := plan(), plan()
	s.ok(killed.copyTopics(t.Context()))
	must(next.Run(t.Context()))
	s.To = "source2"
	s.wantTarget("0 0:b 1")
}

func TestLateBatchOfARunThatStoredNothing(t *testing.T) {
	s := newLogSite(t)
	ctx := t.Context()
	s.setSource("0 0:a 1:b 2")
	for _, key := range []string{"a", "of-an-application"} {
		s.To = key
		killed := s.plan()
		s.ok(killed.prepare(ctx, killed.Topics))
		c := s.plan()
		c.namesOffsets = false
		s.ok(c.chooseProducers(ctx))
		p := c.partitions[0]
		s.ok(c.copyRecords(ctx, p))
		must(s.Target.Append(ctx, &p.target, record.NewBuilder(record.None).Add(s.stamp, []byte(key), nil).Batch()))
		err := c.verify(ctx, p)
		if key == "a" {
			s.wantError(err, "has repeated records at offset 2")
		} else {
			s.ok(err)
		}
	}
}

func TestPurgedRepartitionTopicContinues(t *testing.T) {
	s := newLogSite(t)
	s.KeepOffsets = true
	for _, s.suffix = range []string{"-repartition", "-subscription-response-topic", "-SUBSCRIPTION-REGISTRATION-0000000006-topic"} {
		s.To = "app" + s.suffix
		for _, log := range []string{"0 0:a 1", "5 5:b 7", "9 9"} {
			s.setSource(log)
			s.copy()
			s.wantTarget(log)
		}
	}
	s.ok(s.Target.ProduceSync(t.Context(), &kgo.Record{Topic: s.To, Value: []byte("of Streams")}).FirstErr())
	s.setSource("20 20:c 21")
	s.wantNoPlan("none can be compared")

	s.To = "archive"
	s.copy()
	s.setSource("30 30:d 31")
	s.wantNoPlan("none can be compared")
}
