package partition

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"slices"
	"testing"
	"time"
	"uuid"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

func (s *site) want(name string, units ...int) {
	s.t.Helper()
	if got := s.sizes(name); !slices.Equal(got, units) {
		s.t.Errorf("topic %s: got the sizes %v, want %v", name, got, units)
	}
}

func TestLargestTopicsOfTheTenantPay(t *testing.T) {
	runSite(t, 1, 0, func(s *site) {
		s.setTotal("a", 100, "")
		s.setTotal("b", 0, "")
		s.setTotal("c", 10, "mode=observe")
		s.create("a.orders", "", 4)
		s.create("a.clicks", "", 60, 30, 8)
		for _, name := range []string{"a.debug", "b.t", "c.t", "ab"} {
			s.create(name, "", 70)
		}
		s.rounds(2)
		s.want("a.orders", 4)
		s.want("a.clicks", 20, 20, 8)
		s.want("a.debug", 48)
		for _, name := range []string{"b.t", "c.t", "ab"} {
			s.want(name, 70)
		}
	})
}

var (
	exemptingConfigs = []string{
		"cleanup.policy=compact", "cleanup.policy=compact,delete", "cleanup.policy=",
		"retention.ms=-1", "retention.ms=9223372036854775807", "retention.bytes=-1", "retention.bytes=1000000",
	}
	coveredConfigs = []string{"", "cleanup.policy=delete", "retention.ms=86400000"}
)

func TestExemptTopicNeitherLosesNorCounts(t *testing.T) {
	for _, configs := range exemptingConfigs {
		runSite(t, 1, 20, func(s *site) {
			s.create("exempt", configs, 40)
			s.create("covered", "", 40)
			s.rounds(1)
			want := stored.RetentionStatus{Limit: 20 * unit, Used: 20 * unit, Exempt: 40 * unit}
			if got := *s.brokers[0].manager.TotalRetention(""); got != want {
				s.t.Errorf("%s: got %+v, want %+v", configs, got, want)
			}
		})
	}
}

func TestOnlyThePolicyAmongTheBrokersDefaultsExempts(t *testing.T) {
	for configs, want := range map[string]int{"log.cleanup.policy=": 40, "log.retention.ms=-1 log.retention.bytes=1000000": 20} {
		runSite(t, 1, 20, func(s *site) {
			s.create("t", "", 40)
			s.commit(metadata.BrokerConfigsSet{Configs: configsOf(configs)})
			s.rounds(1)
			s.want("t", want)
		})
	}
}

func TestChangeStopsTheDeletionsOfAnEarlierRound(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*site)
		want   int
	}{
		"higher total":       {func(s *site) { s.setTotal("a", 1000, "") }, 30},
		"no total":           {func(s *site) { s.setTotal("a", 0, "") }, 30},
		"observe":            {func(s *site) { s.setTotal("a", 40, "mode=observe") }, 30},
		"another prefix":     {func(s *site) { s.setTotal("a", 40, "prefix=x.") }, 30},
		"deleted tenant":     {func(s *site) { s.commit(metadata.TenantSet{Name: "a"}) }, 30},
		"exempt topic":       {func(s *site) { s.configure("a.t", "retention.bytes=-1") }, 30},
		"exempt neighbor":    {func(s *site) { s.configure("a.neighbor", "retention.ms=-1") }, 30},
		"deleted neighbor":   {func(s *site) { s.commit(metadata.TopicDeleted{ID: s.topic("a.neighbor").ID}) }, 30},
		"another tenant":     {func(s *site) { s.setTotal("b", 5, "") }, 20},
		"an unrelated topic": {func(s *site) { s.create("b.t", "", 1) }, 20},
	} {
		t.Run(name, func(t *testing.T) {
			runSite(t, 1, 0, func(s *site) {
				s.setTotal("a", 40, "")
				s.create("a.t", "", 30)
				s.create("a.neighbor", "", 30)
				apply := s.plan(0)
				tt.change(s)
				apply()
				s.want("a.t", tt.want)
				s.rounds(1)
				s.want("a.t", tt.want)
			})
		})
	}
}

func TestNoShareOutlivesItsRound(t *testing.T) {
	runSite(t, 1, 20, func(s *site) {
		s.create("t", "", 30, 2)
		apply := s.plan(0)
		s.write("t", 1, 15) // it was measured below its share
		apply()
		s.want("t", 18, 17)

		s.write("t", 0, 10)
		log, _ := s.store.Lookup(topicPartition(s.topic("t"), 0), s.topic("t").ID)
		log.Reclaim(s.t.Context())
		s.want("t", 28, 17)
	})
}

func TestClusterCountsLessWhenInDoubt(t *testing.T) {
	for name, tt := range map[string]struct {
		doubt func(*site)
		want  int
	}{
		"no doubt": {func(*site) {}, 30},
		"report of 9 s": {func(s *site) {
			s.silence(1, true)
			s.rounds(8)
		}, 30},
		"report of 11 s": {func(s *site) {
			s.silence(1, true)
			s.rounds(10)
		}, 40},
		"recent report of old sizes": {func(s *site) {
			s.wait(8 * time.Second)
			s.silence(1, true)
			s.wait(2 * time.Second)
		}, 40},
		"moved here": {func(s *site) { s.move("a.far", 0, 0) }, 30},
		"grown since it moved here": {func(s *site) {
			s.move("a.far", 0, 0)
			s.write("a.far", 0, 5)
		}, 25},
		"reported twice": {func(s *site) {
			s.silence(1, true)
			s.move("a.far", 0, 2)
			s.write("a.far", 0, 3)
			s.rounds(1)
		}, 30},
		"exempt now": {func(s *site) { s.configure("a.far", "retention.ms=-1") }, 40},
		"created again": {func(s *site) {
			s.commit(metadata.TopicDeleted{ID: s.topic("a.far").ID})
			s.create("a.far", "", 0)
		}, 40},
		"restarted": {func(s *site) { s.restart(0) }, 40},
	} {
		t.Run(name, func(t *testing.T) {
			runSite(t, 3, 0, func(s *site) {
				s.setTotal("a", 40, "")
				s.create("a.near", "", 0)
				s.create("a.far", "", 10)
				s.move("a.far", 0, 1)
				s.rounds(2)
				tt.doubt(s)
				s.write("a.near", 0, 50)
				for range 50 { // each round takes the reports in another order
					s.plan(0)()
				}
				s.want("a.near", tt.want)
			})
		})
	}
}

func TestBrokerFarAboveItsTotalWaits(t *testing.T) {
	for _, tt := range []struct{ size, duringWait, warnings int }{{40, 20, 0}, {41, 41, 1}} {
		runSite(t, 1, 20, func(s *site) {
			s.create("t", "", tt.size)
			s.create("exempt", "retention.ms=-1", 10)
			m := s.brokers[0].manager
			m.DelayLargeDeletion(time.Minute)
			go m.Run(s.t.Context())
			s.wait(59 * time.Second)
			s.want("t", tt.duringWait)
			s.wait(2 * time.Second)
			s.want("t", 20)
			warnings := s.logged.FilterLevelExact(zap.WarnLevel).FilterFieldKey("size").FilterFieldKey("total")
			if got := warnings.Len(); got != tt.warnings {
				s.t.Errorf("size %d: got %d warnings, want %d", tt.size, got, tt.warnings)
			}
		})
	}
}

func TestDeletionsAreCountedAndLoggedHourly(t *testing.T) {
	runSite(t, 1, 0, func(s *site) {
		for _, name := range []string{"a", "b"} {
			s.setTotal(name, 10, "")
			s.create(name+".t", "", 6, 6)
		}
		for _, pause := range []time.Duration{0, 59 * time.Minute, time.Minute} {
			s.wait(pause)
			s.write("a.t", 0, 1)
			s.rounds(1)
		}
		deleted := s.brokers[0].manager.deleted.vec
		for name, want := range map[string][2]int{"a": {5, 2}, "b": {2, 1}} {
			units := int(testutil.ToFloat64(deleted.WithLabelValues(name))) / int(unit)
			if got := [2]int{units, s.logged.FilterField(zap.String("topic", name+".t")).Len()}; got != want {
				s.t.Errorf("tenant %s: got %v deleted units and log lines, want %v", name, got, want)
			}
		}
		s.setTotal("b", 0, "")
		s.rounds(1)
		if got := testutil.CollectAndCount(deleted); got != 1 {
			s.t.Errorf("got %d series, want only that of tenant a", got)
		}
	})
}

func TestSegmentLimitFollowsTheTotalAtOnce(t *testing.T) {
	runSite(t, 1, 0, func(s *site) {
		s.create("a.t", "", 3)
		config := s.brokers[0].manager.LogConfig(s.topic("a.t"))
		wantLimit := func(when string, want int64) {
			if got := config.SegmentLimit(0); got != want {
				s.t.Errorf("%s: got %d, want %d", when, got, want)
			}
		}
		wantLimit("without a total", config.SegmentBytes)
		s.setTotal("a", 640, "")
		wantLimit("with a total", 10*unit)
		s.rounds(1)
		if got := config.Total.Used.Load(); got != 3*unit {
			s.t.Errorf("the log sees %d bytes in use, want %d", got, 3*unit)
		}
		s.configure("a.t", "retention.ms=-1")
		wantLimit("while exempt", config.SegmentBytes)
	})
}

// slowShrinker takes 300 ms to delete nothing.
type slowShrinker struct{ storage.Log }

func (slowShrinker) Shrink(context.Context, int64, func() bool) int64 {
	time.Sleep(300 * time.Millisecond)
	return 0
}

func TestSlowRoundGivesWayToNewSizes(t *testing.T) {
	runSite(t, 1, 0, func(s *site) {
		start := time.Now()
		s.brokers[0].manager.applyCuts(s.t.Context(), slices.Repeat([]cut{{total: &measuredTotal{}, log: slowShrinker{}}}, 1000))
		if got := time.Since(start); got > 2*roundInterval {
			s.t.Errorf("the round took %v, want about %v", got, roundInterval)
		}
	})
}

// BenchmarkTotalRetention has 10,000 partitions that are all above their shares, by less than a
// segment. That is the usual state of a full total. Run it with -cpu 1 to get the CPU time.
func BenchmarkTotalRetention(b *testing.B) {
	const partitions = 10_000
	for _, topics := range []int{100, partitions} {
		f := newFixtureWith(b, metadata.Options{})
		f.setTotal("a", partitions/2, "")
		var created []metadata.Change
		for i := range topics {
			created = append(created, metadata.TopicCreated{
				Name: fmt.Sprint("a.", i), ID: kafka.TopicID(uuid.New()), Partitions: int32(partitions / topics),
			})
		}
		if _, err := f.meta.Commit(b.Context(), created...); err != nil {
			b.Fatal(err)
		}
		m := f.open()
		for i, p := range f.store.Partitions() {
			log, _ := f.store.Lookup(p.TopicPartition, p.ID)
			for n := 0; n <= i%7 && !p.IsInternal(); n++ {
				if _, err := log.Append(unitBatch(), time.Now()); err != nil {
					b.Fatal(err)
				}
			}
		}
		b.Run(fmt.Sprint("round/topics=", topics), func(b *testing.B) {
			for b.Loop() {
				cuts := m.planCuts()
				if len(cuts) != partitions {
					b.Fatalf("got %d logs above their shares, want %d", len(cuts), partitions)
				}
				m.applyCuts(b.Context(), cuts)
			}
		})
		b.Run(fmt.Sprint("report/topics=", topics), func(b *testing.B) { benchmarkReport(b, m.measureTotals()) })
	}
}

// benchmarkReport measures both ends of one report between brokers.
func benchmarkReport(b *testing.B, totals []*measuredTotal) {
	size := 0
	for b.Loop() {
		var body bytes.Buffer
		if err := gob.NewEncoder(&body).Encode(tenant.Report{Sizes: ownSizes(totals)}); err != nil {
			b.Fatal(err)
		}
		size = body.Len()
		var report tenant.Report
		if err := gob.NewDecoder(&body).Decode(&report); err != nil {
			b.Fatal(err)
		}
		addReported(totals, [][]tenant.TopicSizes{report.Sizes})
	}
	b.ReportMetric(float64(size), "bytes/report")
}
