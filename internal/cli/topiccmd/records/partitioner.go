package records

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// partitioner keeps a record's partition if it has one, and otherwise chooses as Kafka's
// Java client does.
type partitioner struct{ kgo.TopicPartitioner }

func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return partitioner{kgo.StickyKeyPartitioner(nil).ForTopic(topic)}
}

func (p partitioner) OnNewBatch() { p.TopicPartitioner.(kgo.TopicPartitionerOnNewBatch).OnNewBatch() }

func (p partitioner) RequiresConsistency(r *kgo.Record) bool {
	return requestedPartition(r) != anyPartition || p.TopicPartitioner.RequiresConsistency(r)
}

func (p partitioner) Partition(r *kgo.Record, n int) int {
	if requested := requestedPartition(r); requested != anyPartition {
		return int(requested)
	}
	return p.TopicPartitioner.Partition(r, n)
}

type partitionKey struct{}

// withPartition returns the context of a record whose input asks for partition. The record's
// own field cannot hold that: franz-go overwrites it, and asks again if a new batch begins.
func withPartition(ctx context.Context, partition int32) context.Context {
	return context.WithValue(ctx, partitionKey{}, partition)
}

func requestedPartition(r *kgo.Record) int32 { return r.Context.Value(partitionKey{}).(int32) }
