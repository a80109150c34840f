package broker

import (
	"time"

	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// createGroups creates the group shards and subscribes them to topic deletions.
func (b *Broker) createGroups(shards int, o group.Options) {
	b.groups = group.NewShards(shards, o, b.log)
	b.reg.MustRegister(o.Metrics)
	b.metadata.Subscribe(b.dropOffsets)
}

func (b *Broker) groupOptions() group.Options {
	o := group.DefaultOptions()
	o.Apply(b.metadata.Image().Broker.Groups)
	o.Metadata = b.metadata.Image
	o.DeadLetters = b.deadLetters
	o.Tenants = b.tenants
	o.MemoryLimit = b.cfg.MemoryLimit
	budgets := b.cfg.Budgets()
	group.SetBudgets(b.tenants, budgets)
	b.tenants.SetBudget(tenant.GroupConfigs, tenant.Budget{Size: budgets.GroupConfigs, Overdraft: budgets.Overdraft})
	o.Metrics = group.NewMetrics(b.tenants, b.cfg.Quota.MaxEntities, b.partitionOffsets)
	return o
}

// dropOffsets deletes the offsets of the topics deleted between two images.
func (b *Broker) dropOffsets(old, next *metadata.Image) {
	var deleted []kafka.TopicID
	for _, t := range old.DeletedTopics(next) {
		deleted = append(deleted, t.ID)
	}
	if len(deleted) > 0 {
		b.groups.DropTopics(time.Now(), deleted...)
	}
}

// partitionOffsets implements group.PartitionOffsets. It never creates a log.
func (b *Broker) partitionOffsets(id kafka.TopicID, partition int32) (storage.Offsets, bool) {
	t, ok := b.metadata.Image().TopicByID(id)
	if !ok {
		return storage.Offsets{}, false
	}
	log, ok := b.store.Lookup(kafka.TopicPartition{Topic: t.Name, Partition: partition}, id)
	if !ok {
		return storage.Offsets{}, false
	}
	return log.Offsets(), true
}
