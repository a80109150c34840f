package handlers

import (
	"context"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/group"
	"kaasd/internal/group/offsetstopic"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/storage"
)

var errReadOnlyTopic = kafka.Errorf(kafka.InvalidTopic, "internal topic %q is read-only", offsetstopic.Name)

// isDerived reports whether t is the __consumer_offsets that the group coordinator serves.
func isDerived(t *metadata.Topic) bool { return t.ID == group.LogID }

// errNotStored returns the error for a change to a topic that is not in the metadata.
func errNotStored(name string, unknown error) error {
	if name == offsetstopic.Name {
		return errReadOnlyTopic
	}
	return unknown
}

// checkNewTopic is Image.CheckNewTopic for a topic that is yet to be stored. The image
// itself must accept __consumer_offsets, which earlier releases could store.
func checkNewTopic(image *metadata.Image, name string) error {
	if name == offsetstopic.Name {
		return kafka.Errorf(kafka.TopicAlreadyExists, "internal topic %q already exists", name)
	}
	return image.CheckNewTopic(name)
}

// warnAboutStoredOffsetsTopic logs a stored topic that hides the derived one.
func (h *Handlers) warnAboutStoredOffsetsTopic() {
	if _, stored := h.Metadata.Image().Topic(offsetstopic.Name); stored {
		h.log.Warn("a stored topic hides the broker's own, so lag monitors see no committed offsets; "+
			"delete it, which keeps the groups' offsets", zap.String("topic", offsetstopic.Name))
	}
}

// readable is what consumers need of a partition; see partition.Partition.
type readable interface {
	Read(ctx context.Context, leaderEpoch int32, r storage.Read) (storage.Slice, error)
	Watch(w *storage.Waiter, from int64) (stop func())
	Offsets() storage.Offsets
	CountSent(bytes int)
	ListOffset(ctx context.Context, leaderEpoch int32, timestamp int64, readCommitted bool) (storage.TimeOffset, error)
	EpochEnd(leaderEpoch, requested int32) (epoch int32, end int64, err error)
}

// offsetsPartitionTimeout bounds the wait for a group log that cannot commit.
const offsetsPartitionTimeout = 5 * time.Second

// readable is partition for requests that only read. The result is nil after an error.
func (c *call) readable(t *metadata.Topic, index int32) (readable, error) {
	if !isDerived(t) {
		p, err := c.partition(t, index)
		if err != nil {
			return nil, err
		}
		return p, nil
	}
	if err := partition.CheckIndex(t, index); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithDeadline(c.ctx, c.now.Add(offsetsPartitionTimeout))
	defer cancel()
	var p *offsetstopic.Partition
	var err error
	c.awaitCommit(func() { p, err = c.h.Groups.OffsetsPartition(ctx, index) })
	if err != nil {
		return nil, err
	}
	return offsetsPartition{p}, nil
}

// offsetsPartition is a partition of __consumer_offsets. It ignores leader epochs, because
// a new leader continues above the offsets of the last.
type offsetsPartition struct{ *offsetstopic.Partition }

func (p offsetsPartition) Read(_ context.Context, _ int32, r storage.Read) (storage.Slice, error) {
	return p.Partition.Read(r)
}

// CountSent does nothing, because the topic has no metrics of its own.
func (offsetsPartition) CountSent(int) {}

func (p offsetsPartition) ListOffset(_ context.Context, _ int32, timestamp int64, _ bool) (storage.TimeOffset, error) {
	found := partition.NoOffset
	switch timestamp {
	case partition.Latest:
		found.Offset = p.Offsets().HighWatermark
	case partition.Earliest, partition.EarliestLocal:
		found.Offset = p.Offsets().Start
	case partition.LatestTiered, partition.EarliestPendingUpload:
	case partition.MaxTimestamp:
		found = p.MaxTimestamp()
	default:
		found = p.OffsetFor(timestamp)
	}
	return found, nil
}

func (p offsetsPartition) EpochEnd(_, requested int32) (epoch int32, end int64, err error) {
	return requested, p.Offsets().HighWatermark, nil
}
