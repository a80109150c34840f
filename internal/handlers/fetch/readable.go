package fetch

import (
	"context"
	"time"

	"kaasd/internal/group/offsetstopic"
	"kaasd/internal/handlers/request"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/storage"
)

// readable is what consumers need of a partition; see partition.Partition.
type readable interface {
	Read(ctx context.Context, leaderEpoch int32, r storage.Read) (storage.Slice, error)
	Watch(w *storage.Waiter, from int64, r *storage.Registration)
	Offsets() storage.Offsets
	CountSent(bytes int)
	ListOffset(ctx context.Context, leaderEpoch int32, timestamp int64, readCommitted bool) (storage.TimeOffset, error)
	EpochEnd(leaderEpoch, requested int32) (epoch int32, end int64, err error)
}

// offsetsPartitionTimeout bounds the wait for a group log that cannot commit.
const offsetsPartitionTimeout = 5 * time.Second

// readableLog is like Call.Partition, but also finds the partitions of __consumer_offsets, which
// can only be read. The result is nil after an error.
func readableLog(c *request.Call, t *metadata.Topic, index int32) (readable, error) {
	if !request.IsDerived(t) {
		p, err := c.Partition(t, index)
		if err != nil {
			return nil, err
		}
		return p, nil
	}
	if err := partition.CheckIndex(t, index); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithDeadline(c.Ctx, c.Now.Add(offsetsPartitionTimeout))
	defer cancel()
	var p *offsetstopic.Partition
	var err error
	c.AwaitCommit(func() { p, err = c.Broker.Groups.OffsetsPartition(ctx, index) })
	if err != nil {
		return nil, err
	}
	return offsetsPartition{p}, nil
}
