package provision

import (
	"bytes"
	"context"
	"maps"
	"math"
	"slices"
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
	var topics, groups, transactions []*recoveredLog
	for _, l := range slices.SortedFunc(maps.Values(r.logs), compareLogs) {
		switch l.ID {
		case group.LogID:
			groups = append(groups, l)
		case txn.LogID:
			transactions = append(transactions, l)
		default:
			topics = append(topics, l)
		}
	}
	if err := r.forEachTail(ctx, "reading transaction shards", transactions, r.readDecisions); err != nil {
		return err
	}
	if err := r.forEachTail(ctx, "restoring partitions", topics, r.restorePartition); err != nil {
		return err
	}
	return r.forEachTail(ctx, "restoring group shards", groups, r.restoreGroups)
}

// readDecisions collects the unsettled decisions of a transaction shard, which then starts
// empty. After damage, a partition may know a higher epoch of a producer than its
// coordinator, and would reject it. This way every transactional ID gets a new producer ID.
func (r *recoverer) readDecisions(ctx context.Context, l *recoveredLog, tail []record.Batch) error {
	log, err := r.openLog(ctx, l.Partition, l.manifest.name)
	if err != nil {
		return err
	}
	defer log.Close()
	archived, err := readArchive(ctx, log)
	if archive.IsDamage(err) {
		r.warn("%s: transactions that were being committed may be incomplete: %v", l.TopicPartition, err)
	} else if err != nil {
		return err
	}
	decisions, err := txn.Unsettled(append(archived, tail...))
	if err != nil {
		return err
	}
	r.mu.Lock()
	maps.Copy(r.decisions, decisions) // a producer ID is in one shard
	r.mu.Unlock()
	return r.setRoot(ctx, l.Partition, "")
}

func (r *recoverer) restoreLog(ctx context.Context, l *recoveredLog) (*archive.Log, error) {
	if err := r.setRoot(ctx, l.Partition, l.manifest.name); err != nil {
		return nil, err
	}
	return r.openLog(ctx, l.Partition, l.manifest.name)
}

// checkpoint archives c, and leaves the log with a manifest that a later recovery chooses.
func (l *recoveredLog) checkpoint(ctx context.Context, log *archive.Log, c archive.Checkpoint) error {
	// The cluster may have continued after an unfinished run. Once this one finishes, that
	// run's manifest would pass for the newest, although it lacks the later records.
	if c.Size == 0 && l.hasUnfinished {
		return log.Republish(ctx)
	}
	return log.Checkpoint(ctx, c)
}

// restorePartition archives the tail, and a marker for each open transaction.
func (r *recoverer) restorePartition(ctx context.Context, l *recoveredLog, tail []record.Batch) error {
	log, err := r.restoreLog(ctx, l)
	if err != nil {
		return err
	}
	defer log.Close()
	producers, err := archive.RestoreProducers(log.State().Producers)
	if err != nil {
		return err
	}
	var aborted []storage.AbortedTxn
	apply := func(batches []record.Batch) {
		for _, b := range batches {
			if t, ok := producers.Apply(b, time.Now().UnixMilli()); ok {
				aborted = append(aborted, t)
			}
		}
	}
	apply(tail)
	markers := r.markers(l, producers.List())
	r.stamp(endAfter(log, tail), markers)
	apply(markers)
	c := newCheckpoint(append(tail, markers...))
	c.Aborted, c.Producers = aborted, producers.SnapshotWithIdleTimes()
	if err := l.checkpoint(ctx, log, c); err != nil {
		return err
	}
	state := log.State()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.offsets[logID(l.Partition)] = storage.Offsets{Start: state.Start, LastStable: state.End, HighWatermark: state.End, End: state.End}
	r.report.Bytes += state.Size
	return nil
}

func endAfter(log *archive.Log, tail []record.Batch) int64 {
	if len(tail) == 0 {
		return log.State().End
	}
	return tail[len(tail)-1].NextOffset()
}

// markers ends the open transactions of a partition as their coordinators had decided,
// and aborts the undecided ones.
func (r *recoverer) markers(l *recoveredLog, producers []storage.Producer) (markers []record.Batch) {
	for _, p := range producers {
		if p.TxnStart < 0 {
			continue
		}
		in := txn.Participant{Topic: l.ID, Partition: l.Partition.Partition}
		commit := r.decisions.Commits(in, kafka.Producer{ID: p.ID, Epoch: p.Epoch}, p.TxnStart)
		marker := record.Marker{Commit: commit, CoordinatorEpoch: r.epoch()}
		fencing := min(p.Epoch, math.MaxInt16-1) + 1
		markers = append(markers, record.NewMarker(p.ID, fencing, marker, time.Now().UnixMilli()))
	}
	return markers
}

// restoreGroups runs a group coordinator on a copy of a shard's log, and archives the tail
// and the records that its repairs append.
func (r *recoverer) restoreGroups(ctx context.Context, l *recoveredLog, tail []record.Batch) error {
	log, err := r.restoreLog(ctx, l)
	if err != nil {
		return err
	}
	defer log.Close()
	archived, err := readArchive(ctx, log)
	if err != nil {
		return err
	}
	o := segment.DefaultOptions()
	o.FS, o.Dir, o.DiskReserve = vfs.Memory(), "/groups", 0
	store, err := segment.Open(o, zap.NewNop(), nil)
	if err != nil {
		return err
	}
	defer func() { _ = store.Run(canceled()) }() // the copy is not needed
	local, err := store.Open(l.TopicPartition, l.ID, group.LogConfig(storage.FlushOS))
	if err != nil {
		return err
	}
	for _, b := range append(archived, tail...) {
		if _, err := local.Append(slices.Clone(b), time.Now()); err != nil { // Append stamps its argument
			return err
		}
	}
	copied := local.Offsets().End
	if err := r.repairGroups(ctx, local); err != nil {
		return err
	}
	repairs, err := readBatches(ctx, local.Read, copied)
	if err != nil {
		return err
	}
	r.stamp(endAfter(log, tail), repairs)
	return l.checkpoint(ctx, log, newCheckpoint(append(tail, repairs...)))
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
			decisions := r.decisions[txn.Writer{In: txn.Participant{Group: name}, Producer: p}]
			// The first that applies ends the transaction.
			for _, d := range slices.Concat(decisions, []txn.Outcome{{Before: txn.AnyOffset}}) {
				if err := c.EndTxn(ctx, now, name, p, d.Before, d.Commit); err != nil {
					return err
				}
			}
		}
	}
	// Only a group with members can have lost a commit, so this precedes their removal.
	behind := c.OffsetsBeforeStart(func(topic kafka.TopicID, index int32) int64 {
		return r.offsets[wal.LogID{Topic: topic, Partition: index}].Start
	})
	if err := c.ResetMembers(ctx, now); err != nil {
		return err
	}
	if err := r.raiseOffsets(ctx, now, c, behind); err != nil {
		return err
	}
	return c.LowerOffsets(ctx, now, func(topic kafka.TopicID, index int32, offset int64) (int64, bool) {
		end := r.offsets[wal.LogID{Topic: topic, Partition: index}].End // without objects it is empty
		return end, offset > end
	})
}

// raiseOffsets keeps the loss of a fast commit from making a group skip records:
//
//  1. The bucket has the offset 100, and only etcd has the commit of 200.
//  2. The application or retention deletes the records before 200.
//  3. After a recovery, 100 is out of range, and auto.offset.reset=latest skips all from 200 on.
//
// Without fast offset commits the group really was behind, and its own policy must apply.
func (r *recoverer) raiseOffsets(ctx context.Context, now time.Time, c *group.Coordinator, behind map[string][]group.Topic) error {
	if !r.report.FastCommits {
		return nil
	}
	for name, topics := range behind {
		outcome := "if cluster.fast.commit.for had offsets, reset them to the earliest before its consumers start, or they may skip records"
		if r.o.FastOffsets {
			outcome = "they are raised to the start"
			if err := c.Commit(ctx, now, name, &group.CommitRequest{Generation: -1, Topics: topics}); err != nil {
				return err
			}
		}
		for _, t := range topics {
			var partitions []int32
			for _, p := range t.Partitions {
				partitions = append(partitions, p.Partition)
			}
			r.warn("group %q has offsets before the start of topic %q, in partitions %v; %s", name, t.Name, partitions, outcome)
		}
	}
	return nil
}

func readArchive(ctx context.Context, log *archive.Log) ([]record.Batch, error) {
	return readBatches(ctx, func(ctx context.Context, r storage.Read) (storage.Slice, error) {
		return log.Read(ctx, r, math.MaxInt64, nil)
	}, log.State().Start)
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
