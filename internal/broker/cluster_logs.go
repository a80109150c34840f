//go:build !nocluster

package broker

import (
	"context"

	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/member"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/remote"
	"kaasd/internal/txn"
)

// clusterLogs connects ownership to the store, the partitions and the coordinators.
type clusterLogs struct {
	b      *Broker
	store  *remote.Store
	shards int32
	// acquiring, if set, is called before a log is loaded.
	acquiring func(storage.Partition)
}

var (
	_ member.Catalog = clusterLogs{}
	_ member.Logs    = clusterLogs{}
)

// shardedCoordinator has one log per shard.
type shardedCoordinator interface {
	Load(ctx context.Context, shard int32, log storage.Log) error
	Unload(shard int32)
}

// logTopic describes a topic or the logs of a coordinator.
type logTopic struct {
	name        string
	partitions  int32 // zero if the topic does not exist
	config      storage.Config
	coordinator shardedCoordinator // nil for a topic
}

func (l clusterLogs) topic(id kafka.TopicID) logTopic {
	switch id {
	case group.LogID:
		return logTopic{group.LogPartition.Topic, l.shards, group.LogConfig(storage.FlushAlways), l.b.groups}
	case txn.LogID:
		return logTopic{txn.LogPartition.Topic, l.shards, txn.LogConfig(storage.FlushAlways), l.b.transactions}
	}
	if t, ok := l.b.metadata.Image().TopicByID(id); ok {
		return logTopic{t.Name, t.Partitions, l.b.partitions.LogConfig(t), nil}
	}
	return logTopic{}
}

func (l clusterLogs) Topics() []member.Topic {
	topics := []member.Topic{{ID: group.LogID, Partitions: l.shards}, {ID: txn.LogID, Partitions: l.shards}}
	for _, t := range l.b.metadata.Image().Topics() {
		topics = append(topics, member.Topic{ID: t.ID, Partitions: t.Partitions})
	}
	return topics
}

func (l clusterLogs) Lookup(log cluster.LogID) (storage.Partition, bool) {
	t := l.topic(log.Topic)
	tp := kafka.TopicPartition{Topic: t.name, Partition: log.Partition}
	return storage.Partition{TopicPartition: tp, ID: log.Topic}, log.Partition < t.partitions
}

func (l clusterLogs) CatchUp(ctx context.Context) error { return l.b.metadata.CatchUp(ctx) }

// existingTopics implements garbage.Options.Topics.
func (l clusterLogs) existingTopics(ctx context.Context) (func(kafka.TopicID) bool, error) {
	// With outdated metadata, a new topic would look deleted and lose its objects.
	if err := l.CatchUp(ctx); err != nil {
		return nil, err
	}
	return func(id kafka.TopicID) bool { return l.topic(id).partitions > 0 }, nil
}

func (l clusterLogs) Begin(ctx context.Context, s member.Session) error {
	// Other brokers must know this one's limits before they can take over its records.
	if err := l.b.metadata.RecordDeletionSettings(ctx); err != nil {
		return err
	}
	return l.store.Begin(ctx, remote.Session(s))
}

func (l clusterLogs) Acquire(ctx context.Context, p storage.Partition, epoch int32, fence kv.Cond) error {
	// An outdated config could apply a retention limit that has since been raised.
	if err := l.CatchUp(ctx); err != nil {
		return err
	}
	t := l.topic(p.ID)
	if t.partitions == 0 {
		return kafka.Errorf(kafka.UnknownTopicOrPartition, "the topic was deleted")
	}
	if l.acquiring != nil {
		l.acquiring(p)
	}
	log, err := l.store.Acquire(ctx, remote.Ownership{Partition: p, Epoch: epoch, Fence: fence, Config: t.config})
	if err != nil {
		return err
	}
	if t.coordinator != nil {
		return t.coordinator.Load(ctx, p.Partition, log)
	}
	l.b.partitions.Evict(p.ID, p.Partition)
	return nil
}

func (l clusterLogs) Release(ctx context.Context, p storage.Partition) error {
	if c := l.topic(p.ID).coordinator; c != nil {
		c.Unload(p.Partition)
	}
	defer l.b.partitions.Evict(p.ID, p.Partition)
	return l.store.Release(ctx, p)
}

func (l clusterLogs) Drop(p storage.Partition) {
	if err := l.store.Delete(p.TopicPartition, p.ID); err != nil {
		l.b.log.Error("cannot drop the log of a deleted topic", zap.String("topic", p.Topic), zap.Int32("partition", p.Partition), zap.Error(err))
	}
}

func (l clusterLogs) End() {
	for shard := range l.shards {
		l.b.transactions.Unload(shard)
		l.b.groups.Unload(shard)
	}
	l.store.End()
	for _, t := range l.b.metadata.Image().Topics() {
		for index := range t.Partitions {
			l.b.partitions.Evict(t.ID, index)
		}
	}
}
