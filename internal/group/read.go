package group

import (
	"context"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
)

// Positions are the committed offsets of a group, or the start offsets of a share group.
type Positions struct {
	Group, Type string
	Offsets     map[share.Key]int64
}

// Outcome reports whether a producer's open transaction in a group commits. It began at the
// offset first of the group log.
type Outcome func(group string, p kafka.Producer, first int64) (commit bool)

// ReadPositions returns the positions of all groups in a log, without writing to it.
func ReadPositions(ctx context.Context, log storage.Log, image *metadata.Image, commits Outcome) ([]Positions, error) {
	c := &Coordinator{opts: DefaultOptions(), log: log, logger: zap.NewNop()}
	c.opts.Metadata = func() *metadata.Image { return image }
	s, err := c.replay(ctx, time.Now())
	if err != nil {
		return nil, err
	}
	var all []Positions
	for _, g := range s.all() {
		for id, txn := range g.pending {
			commit := commits(g.name, kafka.Producer{ID: id, Epoch: txn.epoch}, txn.first)
			g.endPending(&transactionEnded{ProducerID: id, Commit: commit})
		}
		all = append(all, Positions{g.name, g.members.Type(), g.positions()})
	}
	return all, nil
}

func (g *group) positions() map[share.Key]int64 {
	offsets := map[share.Key]int64{}
	add := func(id kafka.TopicID, partition int32, offset int64) {
		if offset >= 0 {
			offsets[share.Key{Topic: id, Partition: partition}] = offset
		}
	}
	for id, p := range partitionsOf(g.offsets.topics()) {
		add(id, p.Partition, p.Offset)
	}
	if m, ok := g.share(); ok {
		unknown := func(kafka.TopicID, int32) (storage.Offsets, bool) { return storage.Offsets{}, false }
		for _, t := range m.Progress(unknown) {
			for i, p := range t.Partitions {
				add(t.ID, int32(i), p.Start)
			}
		}
	}
	return offsets
}
