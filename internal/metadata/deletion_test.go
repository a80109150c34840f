package metadata

import (
	"context"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/test/soak"
)

// fleet starts and stops brokers that record their deletion settings.
type fleet struct {
	testCluster
	mu      sync.Mutex
	running map[kafka.BrokerID]context.CancelFunc
}

func withFleet(t *testing.T, test func(*testing.T, *fleet)) {
	withCluster(t, func(t *testing.T, c testCluster) {
		test(t, &fleet{testCluster: c, running: map[kafka.BrokerID]context.CancelFunc{}})
	})
}

// start starts or restarts a broker with static settings, given as names and values.
func (f *fleet) start(id kafka.BrokerID, settings ...string) *Store {
	f.stop(id)
	properties := map[string]string{GCDelay: "10m0s", GCScanInterval: "24h0m0s"}
	for pair := range slices.Chunk(settings, 2) {
		properties[pair[0]] = pair[1]
	}
	described := []*Property{{Name: "producer.id.expiration.ms", Type: Long, Default: "86400000"}}
	s, _ := f.join(Options{NodeID: id, Properties: properties, Described: described})
	if err := s.RecordDeletionSettings(f.t.Context()); err != nil {
		f.t.Fatal(err)
	}
	synctest.Wait()
	ctx, cancel := context.WithCancel(f.t.Context())
	go s.MaintainDeletionSettings(ctx, f.live)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running[id] = cancel
	return s
}

func (f *fleet) stop(ids ...kafka.BrokerID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, id := range ids {
		if cancel := f.running[id]; cancel != nil {
			cancel()
		}
		delete(f.running, id)
	}
}

func (f *fleet) live() []kafka.BrokerID {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.running))
}

func wantRetention(t *testing.T, when string, want time.Duration, stores ...*Store) {
	t.Helper()
	synctest.Wait()
	for _, s := range stores {
		topic, _ := s.Image().Topic("t")
		if got := topic.Settings.Log.RetentionAge; got != want {
			t.Fatalf("%s: broker %d has the retention %v, want %v", when, s.Image().opts.NodeID, got, want)
		}
	}
}

const (
	retentionMS = "log.retention.ms"
	forever     = time.Duration(-1)
)

// startThree starts brokers that keep the records of topic t forever.
func (f *fleet) startThree() (a, b, c *Store) {
	a, b, c = f.start(1, retentionMS, "-1"), f.start(2, retentionMS, "-1"), f.start(3, "log.retention.hours", "-5")
	commit(f.t, a, TopicCreated{Name: "t", ID: kafka.TopicID{9}, Partitions: 1})
	return a, b, c
}

func TestClusterAppliesTheValueThatDeletesLeast(t *testing.T) {
	tests := []struct{ name, first, second, want string }{
		{retentionMS, "5000", "1000", "5000"},
		{"log.retention.bytes", "-1", "1000", "-1"},
		{"log.cleanup.policy", "compact", "delete", ""},
		{"log.cleanup.policy", "compact", "delete,compact", "compact"},
		{"log.cleaner.enable", "false", "true", "false"},
		{"log.cleaner.delete.retention.ms", "9", "1", "9"},
		{"log.cleaner.min.compaction.lag.ms", "9", "1", "9"},
		{"log.cleaner.max.compaction.lag.ms", "9", "1", "9"},
		{"delete.topic.enable", "false", "true", "false"},
		{"offsets.retention.minutes", "9", "1", "9"},
		{"producer.id.expiration.ms", "9", "1", "9"},
		{"transactional.id.expiration.ms", "9", "1", "9"},
		{GCDelay, "1h0m0s", "5s", "1h0m0s"},
		{GCScanInterval, "1h0m0s", "5s", "1h0m0s"},
	}
	for _, tt := range tests {
		withFleet(t, func(t *testing.T, f *fleet) {
			for i, s := range []*Store{f.start(1, tt.name, tt.first), f.start(2, tt.name, tt.second)} {
				m := s.Image()
				got := m.BrokerValue(tt.name)
				if _, isProperty := m.BrokerProperty(tt.name); !isProperty {
					got = m.GCDuration(tt.name).String()
				}
				if got != tt.want {
					t.Errorf("%s on broker %d: got %q, want %q", tt.name, i+1, got, tt.want)
				}
				if got, want := m.DifferingBrokers(tt.name), []kafka.BrokerID{kafka.BrokerID(2 - i)}; !slices.Equal(got, want) {
					t.Errorf("%s on broker %d: got the differing brokers %v, want %v", tt.name, i+1, got, want)
				}
			}
		})
	}
}

func TestOddBrokerDeletesNothingWhileAlone(t *testing.T) {
	soak.RacedInSoak(t)
	withFleet(t, func(t *testing.T, f *fleet) {
		a, _, _ := f.startThree()
		if got := a.Image().DifferingBrokers(retentionMS); len(got) > 0 {
			t.Errorf("brokers %v differ although none has a limit", got)
		}
		wantRetention(t, "beside the others", forever, a, f.start(4))
		f.stop(1, 2, 3)
		odd := f.start(4)
		time.Sleep(minorityWait + time.Hour)
		wantRetention(t, "alone", forever, odd)
		trimLog(t, odd)
		f.stop(4)
		wantRetention(t, "one of the three, without its setting", forever, f.start(1))
	})
}

func TestRollingChangeTakesEffectWithItsLastRestart(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		_, _, c := f.startThree()
		a, b := f.start(1, retentionMS, "60000"), f.start(2, "log.retention.minutes", "1")
		time.Sleep(time.Hour)
		wantRetention(t, "two of three", forever, a, b, c)
		c = f.start(3, retentionMS, "60000")
		wantRetention(t, "all three", time.Minute, a, b, c)
		wantRetention(t, "one is raised", 2*time.Minute, f.start(1, retentionMS, "120000"), b, c)
	})
}

func TestDynamicConfigsPrecedeTheRecords(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		a, b, _ := f.startThree()
		commit(t, a, BrokerConfigsSet{Broker: "1", Configs: map[string]string{retentionMS: "1000"}})
		wantRetention(t, "config of one broker", forever, a, b)
		commit(t, a, BrokerConfigsSet{Configs: map[string]string{retentionMS: "5000"}})
		wantRetention(t, "cluster-wide default", 5*time.Second, a, b)
		commit(t, a, TopicConfigsSet{ID: kafka.TopicID{9}, Configs: map[string]string{"retention.ms": "2000"}})
		wantRetention(t, "topic config", 2*time.Second, a, b)
	})
}

func TestAbsentBrokersAreForgotten(t *testing.T) {
	soak.RacedInSoak(t)
	withFleet(t, func(t *testing.T, f *fleet) {
		f.startThree()
		f.stop(3)
		a, b := f.start(1, retentionMS, "60000"), f.start(2, retentionMS, "60000")
		time.Sleep(9 * time.Minute)
		wantRetention(t, "within cluster.gc.delay", forever, a, b)
		time.Sleep(2 * time.Minute)
		wantRetention(t, "after cluster.gc.delay", time.Minute, a, b)

		f.stop(2)
		time.Sleep(minorityWait + time.Minute)
		a = f.start(1, retentionMS, "1000")
		wantRetention(t, "after scaling down", time.Second, a)
		if got := len(a.Image().brokers); got != 1 {
			t.Errorf("got %d records, want 1", got)
		}

		commit(t, a, BrokerConfigsSet{Broker: recordName(1)}) // as by a broker that saw it absent
		time.Sleep(2 * recordInterval)
		if !a.Image().isRecorded() {
			t.Error("a running broker has not restored its record")
		}
	})
}
