package partition

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"uuid"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

func unitBatch() record.Batch {
	return record.NewBuilder(record.None).Add(time.Now().UnixMilli(), []byte("key"), make([]byte, 100)).Batch()
}

// unit is the size of each batch and each segment in a site. Its tests count sizes in units.
var unit = unitBatch().Size()

// site is brokers that share one store and its metadata. Each sees only the logs that it leads.
type site struct {
	*fixture
	log     *zap.Logger
	logged  *observer.ObservedLogs
	leaders map[kafka.TopicPartition]int // 0 unless it has moved

	mu      sync.Mutex
	brokers []*siteBroker
	silent  map[int]bool // brokers that do not report
}

// siteBroker is also the store and the peers of its Manager.
type siteBroker struct {
	storage.Store
	site    *site
	id      int
	manager *Manager
	cluster *tenant.Cluster
	stop    func()
}

func runSite(t *testing.T, brokers int, brokerTotal int64, test func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		core, logged := observer.New(zap.InfoLevel)
		s := &site{
			fixture: newFixtureWith(t, metadata.Options{TotalRetention: brokerTotal * unit}), log: zap.New(core), logged: logged,
			leaders: map[kafka.TopicPartition]int{}, brokers: make([]*siteBroker, brokers), silent: map[int]bool{},
		}
		for id := range brokers {
			s.restart(id)
		}
		test(s)
	})
}

func (s *site) restart(id int) {
	if old := s.brokers[id]; old != nil {
		old.stop()
	}
	ctx, stop := context.WithCancel(s.t.Context())
	b := &siteBroker{Store: s.store, site: s, id: id, stop: stop}
	ledger := tenant.New(zap.NewNop())
	if len(s.brokers) > 1 {
		b.cluster = tenant.NewCluster(ledger, b)
		go b.cluster.Run(ctx)
	}
	s.mu.Lock()
	s.brokers[id] = b
	s.mu.Unlock()
	b.manager = Open(b, s.meta, ledger, s.log, prometheus.NewRegistry())
	synctest.Wait()
}

func (b *siteBroker) leads(tp kafka.TopicPartition) bool {
	return b.site.brokers[b.site.leaders[tp]] == b
}

func (b *siteBroker) Open(tp kafka.TopicPartition, id kafka.TopicID, c storage.Config) (storage.Log, error) {
	if !b.leads(tp) {
		return nil, kafka.Errorf(kafka.NotLeaderOrFollower, "not the leader")
	}
	c.SegmentBytes = unit
	return b.Store.Open(tp, id, c)
}

func (b *siteBroker) Lookup(tp kafka.TopicPartition, id kafka.TopicID) (storage.Log, bool) {
	if !b.leads(tp) {
		return nil, false
	}
	return b.Store.Lookup(tp, id)
}

func (b *siteBroker) Revision() int64    { return 0 }
func (b *siteBroker) IsController() bool { return b.id == 0 }

func (b *siteBroker) Others() map[string]kafka.BrokerID {
	others := map[string]kafka.BrokerID{}
	for id := range b.site.brokers {
		if id != b.id {
			others[fmt.Sprint(id)] = kafka.BrokerID(id)
		}
	}
	return others
}

func (b *siteBroker) Report(_ context.Context, id kafka.BrokerID) (tenant.Report, error) {
	b.site.mu.Lock()
	defer b.site.mu.Unlock()
	if b.site.silent[int(id)] {
		return tenant.Report{}, errors.New("unreachable")
	}
	return b.site.brokers[id].cluster.Report(), nil
}

func (s *site) silence(id int, silent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silent[id] = silent
}

// configsOf parses KEY=VALUE pairs that spaces separate.
func configsOf(text string) map[string]string {
	configs := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(pair, "=")
		configs[key] = value
	}
	return configs
}

// setTotal stores a tenant with the prefix "NAME.". Unlike a request, it can set a total below 16 MiB.
func (f *fixture) setTotal(name string, units int64, keys string) {
	configs := configsOf("users=" + name + " prefix=" + name + ". " + keys)
	if units > 0 {
		configs["total_retention"] = fmt.Sprint(units * unit)
	}
	f.commit(metadata.TenantSet{Name: name, Configs: configs})
}

func (f *fixture) topic(name string) *metadata.Topic {
	t, _ := f.meta.Image().Topic(name)
	return t
}

// create makes a topic with a partition for each size.
func (s *site) create(name, configs string, sizes ...int) {
	s.commit(metadata.TopicCreated{Name: name, ID: kafka.TopicID(uuid.New()), Partitions: int32(len(sizes)), Configs: configsOf(configs)})
	for index, size := range sizes {
		s.write(name, int32(index), size)
	}
}

func (s *site) configure(name, configs string) {
	s.commit(metadata.TopicConfigsSet{ID: s.topic(name).ID, Configs: configsOf(configs)})
}

func (s *site) move(name string, index int32, to int) {
	s.leaders[topicPartition(s.topic(name), index)] = to
}

func (s *site) write(name string, index int32, units int) {
	t := s.topic(name)
	b := s.brokers[s.leaders[topicPartition(t, index)]]
	log, err := b.Open(topicPartition(t, index), t.ID, b.manager.LogConfig(t))
	for i := 0; i < units && err == nil; i++ {
		_, err = log.Append(unitBatch(), time.Now())
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) sizes(name string) (units []int) {
	t := s.topic(name)
	for index := range t.Partitions {
		log, _ := s.store.Lookup(topicPartition(t, index), t.ID)
		units = append(units, int(log.Offsets().End-log.Offsets().Start))
	}
	return units
}

// plan begins a round on a broker, and returns the rest of it.
func (s *site) plan(id int) (apply func()) {
	m := s.brokers[id].manager
	cuts := m.planCuts()
	return func() { m.applyCuts(s.t.Context(), cuts) }
}

func (s *site) wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// rounds runs n rounds on all brokers, with an exchange of reports after each.
func (s *site) rounds(n int) {
	for range n {
		for id := range s.brokers {
			s.plan(id)()
		}
		s.wait(time.Second)
	}
}
