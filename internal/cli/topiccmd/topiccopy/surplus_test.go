package topiccopy

import (
	"fmt"
	"strings"
	"testing"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

// frozen is a source that the copy treats as a backup.
type frozen struct{ Live }

func (s *logSite) trimTarget(start int64) {
	must(s.Target.DeleteRecords(s.t.Context(), s.To, map[int32]int64{0: start}))
}

func (s *logSite) wantNoNote(unwanted string) {
	s.t.Helper()
	if strings.Contains(s.notes, unwanted) {
		s.t.Errorf("got the notes %q, want none with %q", s.notes, unwanted)
	}
}

func TestPlanNamesRecordsThatOnlyTheCopyHas(t *testing.T) {
	s := newLogSite(t)
	s.KeepOffsets = true
	s.setSource("0 0:a 1:b 2:c 3")
	s.setGroup(client.Group{Name: "caught-up"}, 0)
	s.setGroup(client.Group{Name: "gone-from-source"}, 1)
	s.copy()
	s.wantNoNote("topic trim")

	s.setSource("2 2:c 3:d 4")
	s.setGroup(client.Group{Name: "behind"}, 1)
	s.setGroup(client.Group{Name: "caught-up"}, 2)
	c := s.plan()
	s.wantNote("t-0 keeps the offsets 0 to 1, which the source has deleted; these groups will read them: behind, gone-from-source " +
		"(to delete them too, run kaasd topic trim t --partition 0 --to 2)")
	s.notes = ""
	must(c.Run(t.Context()))
	s.wantNoNote("topic trim")
	s.wantTarget("0 0:a 1:b 2:c 3:d 4")
	if got := must(s.Target.GroupOffsets(t.Context(), client.Group{Name: "behind"}))[client.TopicPartition{Topic: "t"}]; got != 1 {
		t.Errorf("got the group's offset %d, want 1", got)
	}

	s.setSource("4 4")
	s.copy()
	s.wantNote("t-0 keeps the offsets 0 to 3")
	s.trimTarget(4)
	s.notes = ""
	s.copy()
	s.wantNoNote("topic trim")

	s.KeepOffsets = false
	s.To = "renumbered"
	s.setSource("10 10:a 11:b 12")
	s.copy()
	s.setSource("11 11:b 12:c 13")
	s.copy()
	s.wantNote("kaasd topic trim renumbered --partition 0 --to 1)")
}

func TestSourceThatIsTrimmedDuringTheRun(t *testing.T) {
	s := newLogSite(t)
	s.KeepOffsets = true
	s.setSource("0 0:a 1")
	s.copy()
	s.setSource("0 0:a 1:b 2:c 3:d 4")
	c := s.plan()
	must(s.from.DeleteRecords(t.Context(), s.Names[0], map[int32]int64{0: 3}))
	must(c.Run(t.Context()))
	s.wantTarget("0 0:a 3:d 4")
	s.wantBatches("1 in 0-0 gzip, 1 in 1-3 gzip")
	s.wantNote("the source has deleted the offsets 1 to 2")
	s.wantNote("kaasd topic trim t --partition 0 --to 3")
}

func TestRetentionOfRecordsThatOnlyTheCopyHas(t *testing.T) {
	s := newLogSite(t)
	const first, trimmed, compacted = "0 0:a=1 1:a=2 2", "1 1:a=2 2:b=1 3", "0 1:a=2 2:b=1 3"
	const day = "retention.ms=86400000"
	for name, tt := range map[string]struct {
		flag, before, after, second string // the first run's --config, and the source's configs at each run
		interrupted, allowed        bool
		remedy                      string
	}{
		"history":           {flag: "retention.ms=-1", second: trimmed, remedy: "retention.ms=-1"},
		"allowed":           {flag: "retention.ms=-1", second: trimmed, allowed: true},
		"nothing-to-lose":   {flag: "retention.ms=-1", second: first},
		"unchanged":         {before: day, after: day, second: trimmed},
		"interrupted":       {before: day, after: day, second: trimmed, interrupted: true},
		"longer":            {before: day, second: trimmed},
		"shorter":           {after: day, second: trimmed, remedy: "retention.ms=604800000"},
		"size":              {after: "retention.bytes=1000000", second: trimmed, remedy: "retention.bytes=-1"},
		"changes":           {flag: "cleanup.policy=delete", before: table, after: table, second: compacted, remedy: "cleanup.policy=delete"},
		"uncompacted-table": {flag: "cleanup.policy=delete", before: table, after: table, second: first},
		"table":             {before: table, after: table, second: compacted},
	} {
		for _, keep := range []bool{true, false} {
			t.Run(fmt.Sprint(name, keep), func(t *testing.T) {
				s.t = t
				s.To = fmt.Sprint(name, keep)
				s.KeepOffsets = keep
				s.AllowExpired = false
				if key, value, ok := strings.Cut(tt.flag, "="); ok {
					s.Configs = client.Configs{key: &value}
				}
				s.setSource(first, strings.Fields(tt.before)...)
				if tt.interrupted {
					s.ok(s.plan().copyTopics(t.Context()))
				} else {
					s.copy()
				}
				s.Configs = nil
				s.AllowExpired = tt.allowed
				s.setSource(tt.second, strings.Fields(tt.after)...)
				if tt.remedy != "" {
					s.wantNoPlan("keep them with --config " + tt.remedy + ", or pass --allow-expired")
					return
				}
				s.copy()
				if tt.interrupted {
					s.wantNote("warning: " + s.To + "-0 has records that the source has deleted")
				}
			})
		}
	}
}

func TestInterruptedRunDoesNotForgetALongerRetention(t *testing.T) {
	s := newLogSite(t)
	for name, tt := range map[string]struct{ key, value, source, second string }{
		"for-ever": {"retention.ms", "-1", "", "1 1:a=2 2:b=1 3"},
		"longer":   {"retention.ms", "6048000000", "", "1 1:a=2 2:b=1 3"},
		"changes":  {"cleanup.policy", "delete", table, "0 1:a=2 2:b=1 3"},
	} {
		for _, keep := range []bool{true, false} {
			t.Run(fmt.Sprint(name, keep), func(t *testing.T) {
				s.t = t
				s.To = fmt.Sprint(name, keep)
				s.KeepOffsets = keep
				flags := client.Configs{tt.key: &tt.value}
				s.Configs = flags
				s.setSource("0 0:a=1 1:a=2 2", strings.Fields(tt.source)...)
				s.ok(s.plan().copyTopics(t.Context()))
				s.setSource(tt.second, strings.Fields(tt.source)...)

				s.Configs = nil
				s.wantNoPlan("keep them with that run's --config, such as --config " + tt.key)
				s.Configs = flags
				s.copy()
				s.wantTarget("0 0:a=1 1:a=2 2:b=1 3")
				configs := must(s.Target.TopicConfigs(t.Context(), s.To))
				if got := client.FindConfig(configs, tt.key).Value; got != tt.value {
					t.Errorf("got %s=%s, want %s", tt.key, got, tt.value)
				}
				if client.FindConfig(configs, "retention.ms").Value == unbounded {
					t.Error("the finished copy still has the retention.ms of an unfinished one")
				}
			})
		}
	}
}

func TestRestoreIntoATrimmedTopic(t *testing.T) {
	s := newLogSite(t)
	s.KeepOffsets = true
	const log = "0 0:a 1:b 2:c 3"
	for name, tt := range map[string]struct {
		config, suffix         string
		live, allowed, refused bool
		start                  int64
	}{
		"trimmed":         {start: 2, refused: true},
		"emptied":         {start: 3, refused: true},
		"allowed":         {start: 2, allowed: true},
		"allowed-emptied": {start: 3, allowed: true},
		"expired":         {start: 2, config: "retention.ms=60000"},
		"over-its-size":   {start: 1, config: "retention.bytes=100"},
		"beyond-its-size": {start: 2, config: "retention.bytes=100", refused: true},
		"streams":         {start: 2, suffix: "-repartition"},
		"live":            {start: 2, live: true},
	} {
		t.Run(name, func(t *testing.T) {
			s.t = t
			s.To = name + tt.suffix
			s.suffix = tt.suffix
			s.Source = Live{s.from}
			s.AllowExpired = false
			s.setSource(log, strings.Fields(tt.config)...)
			s.copy()
			s.trimTarget(tt.start)
			if !tt.live {
				s.Source = frozen{Live{s.from}}
			}
			s.AllowExpired = tt.allowed
			if tt.refused {
				s.wantNoPlan("cannot be restored into it (restore to another name with --to")
				return
			}
			s.copy()
			s.wantNote(fmt.Sprintf("%s-0 has deleted the offsets 0 to %d", s.To, tt.start-1))
		})
	}
}

func TestRestoreIntoATopicThatLostRecordsBeforeItsTail(t *testing.T) {
	s := newLogSite(t)
	s.KeepOffsets = true
	s.setSource("0 1:a=2 900:b=1 901")
	s.copy()
	s.setSource("0 0:a=1 1:a=2 900:b=1 901")
	s.Source = frozen{Live{s.from}}
	s.wantNoPlan("differs from the source at offset 0")
}

func TestUnchangedRetentionAppliesOnlyToNewRecords(t *testing.T) {
	s := newLogSite(t)
	s.KeepOffsets = true
	s.Configs = client.Configs{"retention.ms": new("60000")}
	s.AllowExpired = true
	s.setSource("0 0:a 1")
	s.copy()
	s.AllowExpired = false
	s.copy()
	s.setSource("0 0:a 1:b 2")
	s.wantNoPlan("retention.ms=60000 would delete")
}

func TestOneCommandEmptiesTheUncertainPartitions(t *testing.T) {
	topic := &Topic{}
	for index := range int32(2*maxListedPartitions + 2) {
		p := &partition{target: client.Partition{Topic: "logs", Index: index}}
		if index%2 == 1 {
			p.conflict = p.errUncertain("the reason")
		}
		topic.partitions = append(topic.partitions, p)
	}
	lines := exit.Lines(exit.Join(exit.Failed, topic.conflicts()))
	want := []string{"logs-9 and 28 more: the reason", ",61,63 --to latest", "kaasd topic trim logs --partition 65 --to latest"}
	if len(lines) != len(want) {
		t.Fatalf("got %q, want %d lines", lines, len(want))
	}
	for i, line := range lines {
		if !strings.HasSuffix(line, want[i]) || strings.Contains(line, "omitted") {
			t.Errorf("got %q, want a whole line that ends with %q", line, want[i])
		}
	}
}
