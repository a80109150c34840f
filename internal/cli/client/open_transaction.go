package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
)

// BehindTransactions returns the last stable offset of each partition in which an open transaction
// holds back at least half of the lag. Where it is less, the group has other records to read first.
// Partitions that cannot be queried are left out.
func (c *Cluster) BehindTransactions(ctx context.Context, d GroupDetail) Offsets {
	positions := Offsets{}
	for _, p := range d.Partitions {
		if p.Start == nil || p.End == nil {
			continue
		}
		position := *p.Start // a group that has waited from the first record on has no offset
		if p.Offset != nil {
			position = max(position, *p.Offset)
		}
		if position < *p.End {
			positions[p.TopicPartition] = position
		}
	}
	// These are read after the ends, so that new records do not look like an open transaction.
	stables, _ := c.listOffsets(ctx, c.admin().ListCommittedOffsets, positions)
	held := Offsets{}
	for _, p := range d.Partitions {
		position, lags := positions[p.TopicPartition]
		stable, known := stables[p.TopicPartition]
		readable := stable - position // negative if the group reads uncommitted records
		if lags && known && readable >= 0 && readable <= *p.End-stable {
			held[p.TopicPartition] = stable
		}
	}
	return held
}

// OldestTransaction returns the ID of the open transaction that began first in p, or "" if it has
// ended or the client may not see it.
func (c *Cluster) OldestTransaction(ctx context.Context, p TopicPartition) string {
	var partitions kadm.TopicsSet
	partitions.Add(p.Topic, p.Partition)
	described, _ := c.admin().DescribeProducers(ctx, partitions)
	var oldest *kadm.DescribedProducer
	for _, producer := range described.SortedProducers() {
		if producer.CurrentTxnStartOffset < 0 {
			continue
		}
		if oldest == nil || producer.CurrentTxnStartOffset < oldest.CurrentTxnStartOffset {
			oldest = &producer
		}
	}
	if oldest == nil {
		return ""
	}
	listed, _ := c.admin().ListTransactions(ctx, []int64{oldest.ProducerID}, nil)
	for id, txn := range listed {
		if txn.ProducerID == oldest.ProducerID {
			return id
		}
	}
	return ""
}
