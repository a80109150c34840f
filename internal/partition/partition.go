package partition

import (
	"context"
	"sync/atomic"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// Partition is a partition that this broker leads. It is safe for concurrent use.
//
// Methods with a leaderEpoch parameter fail with FENCED_LEADER_EPOCH or
// UNKNOWN_LEADER_EPOCH unless it is the current epoch or negative (KIP-320).
type Partition struct {
	topicID kafka.TopicID
	log     storage.Log
	holding *tenant.Holding // of the topic
	traffic *topicTraffic

	times atomic.Pointer[knownTimes] // nil until the first lookup by time
}

// TopicID returns the ID of the partition's topic.
func (p *Partition) TopicID() kafka.TopicID { return p.topicID }

// Offsets returns the current offsets of the log.
func (p *Partition) Offsets() storage.Offsets { return p.log.Offsets() }

// Producers lists the partition's idempotent producers, sorted by ID.
func (p *Partition) Producers() ([]storage.Producer, error) { return p.log.Producers() }

// Read returns committed batches; see storage.Log.Read.
func (p *Partition) Read(ctx context.Context, leaderEpoch int32, r storage.Read) (storage.Slice, error) {
	if err := checkEpoch(leaderEpoch, p.log.Offsets().Epoch); err != nil {
		return storage.Slice{}, err
	}
	return p.log.Read(ctx, r)
}

// SyncTo blocks until an append with NoFastCommit that ends at offset is durable, in any flush mode.
// After an error the outcome is unknown.
func (p *Partition) SyncTo(ctx context.Context, offset int64) error {
	err := p.log.Sync(ctx)
	if kafka.CodeOf(err) == kafka.NotLeaderOrFollower && p.log.Offsets().HighWatermark >= offset {
		return nil // the log has moved to another broker after the upload
	}
	return err
}

// CountSent records that bytes were sent to a consumer. It is separate from Read
// because a fetch may read several times before it responds.
func (p *Partition) CountSent(bytes int) { p.traffic.sent.Add(int64(bytes)) }

// Watch notifies w of newly committed bytes; see storage.Log.Watch.
func (p *Partition) Watch(w *storage.Waiter, from int64, r *storage.Registration) {
	p.log.Watch(w, from, r)
}

// DeleteRecords durably advances the log start offset and returns its new value.
// An offset of -1 means the high watermark.
func (p *Partition) DeleteRecords(ctx context.Context, offset int64) (int64, error) {
	if offset < -1 {
		return -1, kafka.Errorf(kafka.OffsetOutOfRange, "offset %d is negative", offset)
	}
	return p.log.DeleteRecords(ctx, offset)
}

// EpochEnd returns where the requested epoch ends; see storage.Epochs.EndOf. Both
// results are -1 on error.
func (p *Partition) EpochEnd(leaderEpoch, requested int32) (epoch int32, end int64, err error) {
	if err := checkEpoch(leaderEpoch, p.log.Offsets().Epoch); err != nil {
		return -1, -1, err
	}
	epochs, err := p.log.Epochs()
	if err != nil {
		return -1, -1, err
	}
	epoch, end = epochs.EndOf(requested, p.log.Offsets().End)
	return epoch, end, nil
}

func checkEpoch(client, current int32) error {
	switch {
	case client < 0 || client == current:
		return nil
	case client < current:
		return kafka.Errorf(kafka.FencedLeaderEpoch, "leader epoch %d is older than the current epoch %d", client, current)
	}
	return kafka.Errorf(kafka.UnknownLeaderEpoch, "leader epoch %d is newer than the current epoch %d", client, current)
}
