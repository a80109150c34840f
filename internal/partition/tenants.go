package partition

import (
	"context"
	"sync"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

// MaxPartitions limits the total number of partitions, so that a mistyped count cannot
// exhaust memory.
const MaxPartitions = 100_000

// reclaimInterval is how often the logs of a tenant at its storage limit are checked.
const reclaimInterval = time.Second

// holdings keeps the accounts of each topic.
type holdings struct {
	ledger *tenant.Ledger // nil accounts for nothing

	mu      sync.Mutex
	topics  []*metadata.Topic // of the image that byTopic reflects
	tenants *stored.Set       // likewise
	byTopic map[kafka.TopicID]topicHoldings
}

// topicHoldings have different owners if one client has auto-created the topic and another
// writes to it.
type topicHoldings struct {
	partitions *tenant.Holding
	records    *tenant.Holding // the logs add their bytes and producers
	retention  *topicRetention
}

// follow applies the changes of the topics since the last call.
func (h *holdings) follow(meta *metadata.Store) {
	h.mu.Lock()
	defer h.mu.Unlock()
	before := h.topics
	image := meta.Image() // under mu, so that the holdings never go back in time
	h.topics = image.Topics()
	metadata.DiffTopics(before, h.topics, func(old, t *metadata.Topic) {
		switch {
		case t == nil:
			h.byTopic[old.ID].partitions.Close()
			h.byTopic[old.ID].records.Close()
			delete(h.byTopic, old.ID)
			return
		case old == nil:
			h.byTopic[t.ID] = topicHoldings{
				partitions: h.ledger.OpenTopic(t.Name, t.Origin.Creator),
				records:    h.ledger.OpenTopic(t.Name, t.Origin.RecordOwner()),
				retention:  &topicRetention{},
			}
		case old.Origin != t.Origin:
			h.byTopic[t.ID].partitions.SetOwner(t.Origin.Creator)
			h.byTopic[t.ID].records.SetOwner(t.Origin.RecordOwner())
		}
		h.byTopic[t.ID].partitions.Set(tenant.Partitions, int64(t.Partitions))
		h.byTopic[t.ID].retention.follow(image.TotalOf(t))
	})
	if !h.tenants.SameExceptTeamKeys(image.Tenants()) {
		for _, t := range h.topics {
			h.byTopic[t.ID].retention.follow(image.TotalOf(t))
		}
	}
	h.tenants = image.Tenants()
}

// of returns the accounts of a topic.
func (h *holdings) of(id kafka.TopicID) (topic topicHoldings, known bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	topic, known = h.byTopic[id]
	return topic, known
}

// needingSpace returns the topics whose tenant is at its limit of storage.
func (h *holdings) needingSpace() (topics []*metadata.Topic) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range h.topics {
		if h.byTopic[t.ID].records.AtLimit(tenant.Storage) {
			topics = append(topics, t)
		}
	}
	return topics
}

// LogConfig returns the configuration of a topic's logs, including their tenant.
func (m *Manager) LogConfig(t *metadata.Topic) storage.Config {
	topic, known := m.holdings.of(t.ID)
	if !known { // an image is published before its subscribers run
		m.holdings.follow(m.meta)
		topic, known = m.holdings.of(t.ID)
	}
	c := t.Settings.Log
	if known {
		c.Holding = topic.records
		c.Total = &topic.retention.Total
	}
	return c
}

// PlanPartitions starts the check of the partitions that a metadata commit adds. Call it
// anew in each run of the commit's plan.
//
// The check is exact, even in a cluster. The ledger then reflects the draft's image or a
// later one, and a commit that was planned on an outdated image is planned again.
func (m *Manager) PlanPartitions() *tenant.Plan {
	m.holdings.follow(m.meta)
	return m.holdings.ledger.Plan(tenant.Partitions)
}

// Run deletes old records ahead of the store's own schedule, until ctx is canceled.
func (m *Manager) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	loops.Go(func() { m.runReclaim(ctx) })
	loops.Go(func() { m.runTotalRetention(ctx) })
	loops.Wait()
	return nil
}

// runReclaim makes the logs of tenants at their storage limit free what they can, until ctx is
// canceled. Otherwise such a tenant would wait for the next retention check, and its
// compacted logs for writes that it is not allowed.
func (m *Manager) runReclaim(ctx context.Context) {
	for tick := time.Tick(reclaimInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		for _, t := range m.holdings.needingSpace() {
			for index := range t.Partitions {
				if log, ok := m.store.Lookup(topicPartition(t, index), t.ID); ok && ctx.Err() == nil {
					log.Reclaim(ctx)
				}
			}
		}
	}
}
