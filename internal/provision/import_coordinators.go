package provision

import (
	"context"
	"fmt"

	"kaasd/internal/cluster"
	"kaasd/internal/codec/record"
	"kaasd/internal/group"
	"kaasd/internal/storage"
	"kaasd/internal/storage/statelog"
	"kaasd/internal/txn"
)

// converter is group.ImportRecord or txn.ImportRecord.
type converter func(key, value []byte, groupLogEnd int64) (id string, newValue []byte, err error)

// copyCoordinators divides the records of the group and transaction logs among the shards.
func (im importer) copyCoordinators(ctx context.Context) error {
	groups := storage.Partition{TopicPartition: group.LogPartition, ID: group.LogID}
	groupLog, err := im.dir.Log(groups)
	if err != nil {
		return err
	}
	end := groupLog.Offsets().End
	if err := im.splitLog(ctx, "uploading group shards", groups, group.ImportRecord, end); err != nil {
		return err
	}
	transactions := storage.Partition{TopicPartition: txn.LogPartition, ID: txn.LogID}
	return im.splitLog(ctx, "uploading transaction shards", transactions, txn.ImportRecord, end)
}

// splitLog holds the whole log in memory. Snapshots keep it near the size of the state
// that the broker held.
func (im importer) splitLog(ctx context.Context, step string, source storage.Partition, convert converter, groupLogEnd int64) error {
	log, err := im.dir.Log(source)
	if err != nil {
		return err
	}
	var shards []storage.Partition
	batches := map[int32][]record.Batch{}
	_, err = statelog.New(log, statelog.Options{}).Replay(ctx, func(r record.Record) error {
		id, value, err := convert(r.Key, r.Value, groupLogEnd)
		if err != nil || value == nil {
			return err
		}
		shard := cluster.ShardOf(id, im.job.Identity.Shards)
		if batches[shard] == nil {
			shards = append(shards, partitionOf(source.Topic, source.ID, shard))
		}
		batches[shard] = append(batches[shard], record.NewBuilder(record.None).Add(r.Timestamp, r.Key, value).Batch())
		return nil
	})
	if err != nil {
		return fmt.Errorf("read %s: %w", source.TopicPartition, err)
	}
	return im.forEach(ctx, Progress{Step: step}, shards, func(ctx context.Context, p storage.Partition) error {
		shard, err := im.resumeLog(ctx, p)
		if err != nil {
			return err
		}
		defer shard.Close()
		return shard.Checkpoint(ctx, im.checkpointOf(0, batches[p.Partition]))
	})
}
