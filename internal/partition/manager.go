package partition

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/fatal"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// Manager keeps the logs of a store consistent with the metadata. It is safe for
// concurrent use.
type Manager struct {
	store    storage.Store
	meta     *metadata.Store
	log      *zap.Logger
	holdings holdings
	traffic  *traffic

	deleted      *deletedBytes
	keepAllUntil time.Time // see DelayLargeDeletion

	mu      sync.RWMutex
	byTopic map[kafka.TopicID][]*Partition // by partition index; nil until first used
}

// Open opens the logs of the current metadata and returns a Manager that
// follows later changes. No metadata commit may run concurrently with Open. The topics
// count against their tenants, unless tenants is nil.
func Open(store storage.Store, meta *metadata.Store, tenants *tenant.Ledger, log *zap.Logger, reg prometheus.Registerer) *Manager {
	m := &Manager{store: store, meta: meta, log: log.Named("partition"), traffic: newTraffic(), byTopic: map[kafka.TopicID][]*Partition{}}
	m.holdings = holdings{ledger: tenants, byTopic: map[kafka.TopicID]topicHoldings{}}
	if tenants != nil {
		tenants.SetBudget(tenant.Partitions, tenant.Budget{Size: MaxPartitions})
	}
	m.deleted = newDeletedBytes(reg)
	m.holdings.follow(meta)
	m.openLogs(meta.Image())
	meta.Subscribe(m.apply)
	reg.MustRegister(m.traffic, sizeCollector{m}, newStallGauge(store))
	return m
}

// openLogs registers every partition with the store, which needs no I/O. The
// store then keeps the offsets of a directory that was lost in a power failure.
func (m *Manager) openLogs(image *metadata.Image) {
	for _, t := range image.Topics() {
		config := m.LogConfig(t)
		for index := range t.Partitions {
			tp := topicPartition(t, index)
			_, err := m.store.Open(tp, t.ID, config)
			if err != nil && kafka.CodeOf(err) != kafka.NotLeaderOrFollower {
				m.log.Error("cannot open log; partition is offline", zap.Stringer("partition", tp), zap.Error(err))
			}
		}
	}
}

func topicPartition(t *metadata.Topic, index int32) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: t.Name, Partition: index}
}

// CheckIndex returns UNKNOWN_TOPIC_OR_PARTITION unless t has the partition.
func CheckIndex(t *metadata.Topic, index int32) error {
	if index < 0 || index >= t.Partitions {
		return kafka.Errorf(kafka.UnknownTopicOrPartition, "topic %q has no partition %d (partition count: %d)", t.Name, index, t.Partitions)
	}
	return nil
}

// Get returns a partition of t. The error is UNKNOWN_TOPIC_OR_PARTITION if the
// index is out of range or the topic has been deleted, and NOT_LEADER_OR_FOLLOWER if
// this broker does not hold the log.
func (m *Manager) Get(t *metadata.Topic, index int32) (*Partition, error) {
	if err := CheckIndex(t, index); err != nil {
		return nil, err
	}
	m.mu.RLock()
	opened := m.byTopic[t.ID]
	if int(index) < len(opened) && opened[index] != nil {
		defer m.mu.RUnlock()
		return opened[index], nil
	}
	m.mu.RUnlock()
	return m.open(t.ID, index)
}

// open creates a Partition. A deletion publishes its image, takes mu, and then
// deletes the logs. So either open sees under mu that the topic is gone, or the
// deletion removes the log that open created.
func (m *Manager) open(id kafka.TopicID, index int32) (*Partition, error) {
	defer fatal.OnPanic()
	m.mu.Lock()
	defer m.mu.Unlock()
	t, ok := m.meta.Image().TopicByID(id)
	if !ok {
		return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "the topic was deleted")
	}
	opened := m.byTopic[id]
	if len(opened) < int(t.Partitions) {
		opened = append(opened, make([]*Partition, int(t.Partitions)-len(opened))...)
		m.byTopic[id] = opened
	}
	if opened[index] == nil {
		config := m.LogConfig(t)
		log, err := m.store.Open(topicPartition(t, index), id, config)
		if err != nil {
			return nil, err
		}
		opened[index] = &Partition{topicID: id, log: log, holding: config.Holding, traffic: m.traffic.of(t.Name)}
	}
	return opened[index], nil
}

// Evict makes Get fetch a partition's log from the store again. Call it after the store
// has acquired or lost the log. It also applies the current topic configs, which may
// have changed while the log was loading.
func (m *Manager) Evict(id kafka.TopicID, index int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if opened := m.byTopic[id]; int(index) < len(opened) {
		opened[index] = nil
	}
	if t, ok := m.meta.Image().TopicByID(id); ok {
		if log, ok := m.store.Lookup(topicPartition(t, index), id); ok {
			log.Configure(m.LogConfig(t))
		}
	}
}

// Size returns the size of a partition's log in bytes, or 0 if it has none yet.
func (m *Manager) Size(t *metadata.Topic, index int32) int64 {
	if log, ok := m.store.Lookup(topicPartition(t, index), t.ID); ok {
		return log.Size()
	}
	return 0
}

// TopicSize returns the total size of a topic's logs in bytes.
func (m *Manager) TopicSize(t *metadata.Topic) int64 {
	var size int64
	for index := range t.Partitions {
		size += m.Size(t, index)
	}
	return size
}

// TotalSize returns the size of the logs of all topics in bytes.
func (m *Manager) TotalSize() int64 {
	var size int64
	for _, t := range m.meta.Image().Topics() {
		size += m.TopicSize(t)
	}
	return size
}

// apply reconfigures or deletes the logs of changed topics.
func (m *Manager) apply(old, next *metadata.Image) {
	m.holdings.follow(m.meta)
	metadata.DiffTopics(old.Topics(), next.Topics(), func(was, t *metadata.Topic) {
		switch {
		case t == nil:
			m.delete(was)
		case was != nil:
			m.configure(t)
		}
	})
}

// configure also covers logs that no client has used since startup, because
// retention runs on them. It holds mu so that a concurrent open cannot
// overwrite the new configuration with the old one.
func (m *Manager) configure(t *metadata.Topic) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for index := range t.Partitions {
		if log, ok := m.store.Lookup(topicPartition(t, index), t.ID); ok {
			log.Configure(m.LogConfig(t))
		}
	}
}

func (m *Manager) delete(t *metadata.Topic) {
	m.mu.Lock()
	delete(m.byTopic, t.ID)
	m.traffic.remove(t.Name)
	m.mu.Unlock()
	for index := range t.Partitions {
		if err := m.store.Delete(topicPartition(t, index), t.ID); err != nil {
			m.log.Error("cannot remove the log of a deleted topic", zap.String("topic", t.Name), zap.Int32("partition", index), zap.Error(err))
		}
	}
}
