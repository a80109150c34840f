package partition

import (
	"fmt"
	"testing"
	"time"
	"uuid"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

// fixture is a store in memory and its metadata.
type fixture struct {
	t     testing.TB
	store *segment.Store
	meta  *metadata.Store
	reg   *prometheus.Registry
}

func newFixture(t *testing.T) *fixture { return newFixtureWith(t, metadata.Options{}) }

func newFixtureWith(t testing.TB, options metadata.Options) *fixture {
	t.Helper()
	reg, o := prometheus.NewRegistry(), segment.DefaultOptions()
	o.FS, o.Dir, o.DiskReserve = vfs.Memory(), "/data", 0
	store, err := segment.Open(o, zap.NewNop(), reg)
	if err != nil {
		t.Fatal(err)
	}
	log, err := store.Open(metadata.LogPartition, metadata.LogID, metadata.LogConfig())
	if err != nil {
		t.Fatal(err)
	}
	meta, err := metadata.Open(t.Context(), log, options, zap.NewNop(), reg)
	if err != nil {
		t.Fatal(err)
	}
	return &fixture{t, store, meta, reg}
}

func (f *fixture) open() *Manager { return Open(f.store, f.meta, nil, zap.NewNop(), f.reg) }

func (f *fixture) commit(c metadata.Change) *metadata.Image {
	f.t.Helper()
	image, err := f.meta.Commit(f.t.Context(), c)
	if err != nil {
		f.t.Fatal(err)
	}
	return image
}

func (f *fixture) createTopic(name string) *metadata.Topic {
	f.t.Helper()
	t, _ := f.commit(metadata.TopicCreated{Name: name, ID: kafka.TopicID(uuid.New()), Partitions: 1}).Topic(name)
	return t
}

func newBatch() record.Batch {
	return record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, nil).Batch()
}

// A scrape can hold a topic from an image that predates its deletion.
func TestSizeOfDeletedTopicCreatesNoLog(t *testing.T) {
	f := newFixture(t)
	m := f.open()
	stale := f.createTopic("t")
	f.commit(metadata.TopicDeleted{ID: stale.ID})
	size := m.TopicSize(stale)
	if _, exists := f.store.Lookup(topicPartition(stale, 0), stale.ID); exists || size != 0 {
		t.Errorf("got size %d, log exists = %t; want 0, false", size, exists)
	}
	if _, err := m.Get(f.createTopic("t"), 0); err != nil {
		t.Errorf("recreated topic: %v", err)
	}
}

func TestConfigChangeReachesUnusedLog(t *testing.T) {
	f := newFixture(t)
	topic := f.createTopic("t")
	f.open()
	f.commit(metadata.TopicConfigsSet{ID: topic.ID, Configs: map[string]string{"message.timestamp.type": "LogAppendTime"}})
	log, ok := f.store.Lookup(topicPartition(topic, 0), topic.ID)
	if !ok {
		t.Fatal("Open did not register the log")
	}
	now := time.Now()
	if got, err := log.Append(newBatch(), now); err != nil || got.AppendTime != now.UnixMilli() {
		t.Errorf("got append time %d and error %v, want %d", got.AppendTime, err, now.UnixMilli())
	}
}

// The topic names include the shared label, and long names with a common prefix.
func TestTopicSeriesAreBoundedAndDistinct(t *testing.T) {
	f := newFixture(t)
	m := f.open()
	produce := func(name string) *metadata.Topic {
		topic := f.createTopic(name)
		p, err := m.Get(topic, 0)
		if err == nil {
			_, _, err = p.Append(newBatch(), AppendOptions{Topic: &topic.Settings, Now: time.Now()})
		}
		if err != nil {
			t.Fatal(err)
		}
		return topic
	}
	first := produce(kafka.OtherLabel)
	for i := range maxTopicSeries + 9 {
		produce(fmt.Sprintf("t%0200d", i))
	}
	check := func() {
		t.Helper()
		families, err := f.reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		series, shared := map[string]int{}, map[string]float64{}
		for _, family := range families {
			for _, s := range family.GetMetric() {
				series[family.GetName()]++
				if labels := s.GetLabel(); len(labels) == 1 && labels[0].GetValue() == kafka.OtherLabel {
					shared[family.GetName()] = s.GetCounter().GetValue() + s.GetGauge().GetValue()
				}
			}
		}
		ten := float64(10 * len(newBatch()))
		for name, want := range map[string]float64{"kaasd_received_bytes_total": ten, "kaasd_sent_bytes_total": 0, "kaasd_log_size_bytes": ten} {
			if series[name] != maxTopicSeries+1 || shared[name] != want {
				t.Errorf("%s: got %d series and %g shared bytes, want %d and %g", name, series[name], shared[name], maxTopicSeries+1, want)
			}
		}
	}
	check()
	f.commit(metadata.TopicDeleted{ID: first.ID})
	produce("replacement")
	check()
}
