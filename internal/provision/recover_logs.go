package provision

import (
	"bytes"
	"context"
	"math"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/txn"
)

func (r *recoverer) restoreLogs(ctx context.Context) error {
	if err := r.forEach(ctx, Progress{Step: "restoring partitions"}, r.topics, r.restorePartition); err != nil {
		return err
	}
	if err := r.forEach(ctx, Progress{Step: "restoring group shards"}, r.groups, r.restoreGroups); err != nil {
		return err
	}
	// A partition may know a higher epoch of a producer than its coordinator, and would
	// reject it. With empty logs, every transactional ID gets a new producer ID.
	return r.forEach(ctx, Progress{Step: "resetting transaction shards"}, r.transactions, func(ctx context.Context, p storage.Partition) error {
		return r.setRoot(ctx, p, "")
	})
}

func (r *recoverer) restoreLog(ctx context.Context, p storage.Partition) (*archive.Log, error) {
	manifest := r.manifests[logID(p)]
	if err := r.setRoot(ctx, p, manifest); err != nil {
		return nil, err
	}
	return r.openLog(ctx, p, manifest)
}

func (r *recoverer) restorePartition(ctx context.Context, p storage.Partition) error {
	log, err := r.restoreLog(ctx, p)
	if err != nil {
		return err
	}
	defer log.Close()
	if err := r.abortTransactions(ctx, log); err != nil {
		return err
	}
	state := log.State()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.offsets[logID(p)] = storage.Offsets{Start: state.Start, LastStable: state.End, HighWatermark: state.End, End: state.End}
	r.report.Bytes += state.Size
	return nil
}

// abortTransactions ends the open transactions of a partition, which would otherwise
// block read_committed consumers forever.
func (r *recoverer) abortTransactions(ctx context.Context, log *archive.Log) error {
	state, now := log.State(), time.Now().UnixMilli()
	producers, err := archive.RestoreProducers(state.Producers)
	if err != nil {
		return err
	}
	var markers []record.Batch
	for _, p := range producers.List() {
		if p.TxnStart >= 0 {
			fencing := min(p.Epoch, math.MaxInt16-1) + 1
			markers = append(markers, record.NewMarker(p.ID, fencing, record.Marker{CoordinatorEpoch: r.epoch()}, now))
		}
	}
	c := r.checkpointOf(state.End, markers)
	for _, marker := range markers {
		aborted, _ := producers.Apply(marker, now)
		c.Aborted = append(c.Aborted, aborted)
	}
	c.Producers = producers.Snapshot()
	return log.Checkpoint(ctx, c)
}

// restoreGroups runs a group coordinator on a copy of a shard's log, and archives the
// records that its repairs append.
func (r *recoverer) restoreGroups(ctx context.Context, p storage.Partition) error {
	log, err := r.restoreLog(ctx, p)
	if err != nil {
		return err
	}
	defer log.Close()
	o := segment.DefaultOptions()
	o.FS, o.Dir, o.DiskReserve = vfs.Memory(), "/groups", 0
	store, err := segment.Open(o, zap.NewNop(), nil)
	if err != nil {
		return err
	}
	defer func() { _ = store.Run(canceled()) }() // the copy is not needed
	local, err := store.Open(p.TopicPartition, p.ID, group.LogConfig(storage.FlushOS))
	if err != nil {
		return err
	}
	if err := copyArchive(ctx, log, local); err != nil {
		return err
	}
	copied := local.Offsets().End
	if err := r.repairGroups(ctx, local); err != nil {
		return err
	}
	repairs, err := readBatches(ctx, local.Read, copied)
	if err != nil {
		return err
	}
	return log.Checkpoint(ctx, r.checkpointOf(log.State().End, repairs))
}

func (r *recoverer) repairGroups(ctx context.Context, log storage.Log) error {
	o, now := group.DefaultOptions(), time.Now()
	o.Metadata = func() *metadata.Image { return r.image }
	c, err := group.Open(ctx, log, o, zap.NewNop())
	if err != nil {
		return err
	}
	defer c.Close()
	for name, producers := range c.OpenTxns() {
		for _, p := range producers {
			if err := c.EndTxn(ctx, now, name, p, txn.AnyOffset, false); err != nil {
				return err
			}
		}
	}
	if err := c.ResetMembers(ctx, now); err != nil {
		return err
	}
	return c.LowerOffsets(ctx, now, func(topic kafka.TopicID, index int32) (storage.Offsets, bool) {
		return r.offsets[wal.LogID{Topic: topic, Partition: index}], true // without a manifest it is empty
	})
}

func copyArchive(ctx context.Context, from *archive.Log, to storage.Log) error {
	batches, err := readBatches(ctx, func(ctx context.Context, r storage.Read) (storage.Slice, error) {
		return from.Read(ctx, r, math.MaxInt64, nil)
	}, from.State().Start)
	for i := 0; err == nil && i < len(batches); i++ {
		_, err = to.Append(batches[i], time.Now())
	}
	return err
}

// readBatches returns all batches of a log from offset on.
func readBatches(ctx context.Context, read func(context.Context, storage.Read) (storage.Slice, error), offset int64) (batches []record.Batch, err error) {
	for {
		s, err := read(ctx, storage.Read{Offset: offset, MaxBytes: math.MaxInt32, AtLeast1: true})
		if err != nil || s.Records == nil {
			return batches, err
		}
		var data bytes.Buffer
		_, err = s.Records.WriteTo(&data)
		s.Records.Release()
		for rest := data.Bytes(); err == nil && len(rest) > 0; {
			var b record.Batch
			b, rest, err = record.Next(rest)
			batches = append(batches, b)
		}
		if offset = s.Next; err != nil {
			return nil, err
		}
	}
}
