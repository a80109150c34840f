package local

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/txn"
)

// Store is the part of segment.Store that remembers a power failure.
type Store interface {
	MayHaveLostWrites() bool
	AcknowledgeLostWrites() error
}

// Repair makes the logs of a single node consistent, before clients connect. It ends
// the transactions that a crash has torn. After a power failure it also makes group
// members rejoin, and lowers the offsets that lie beyond the end of their log. The
// store remembers the failure until all of that is durable.
func (l Participants) Repair(ctx context.Context, store Store, c *txn.Coordinator, logger *zap.Logger) error {
	groups := l.Groups("") // one coordinator has all groups
	lostWrites := store.MayHaveLostWrites()
	if err := l.Recover(ctx, c, lostWrites, logger.Named("txn")); err != nil {
		return err
	}
	if !lostWrites {
		return nil
	}
	if err := groups.ResetMembers(ctx, time.Now()); err != nil {
		return fmt.Errorf("reset group members after a power failure: %w", err)
	}
	if err := groups.LowerOffsets(ctx, time.Now(), l.onlineOffsets); err != nil {
		// A full disk must not prevent the startup that lets the operator delete topics.
		logger.Error("cannot lower committed offsets after a power failure; retrying at the next startup", zap.Error(err))
		return nil
	}
	return store.AcknowledgeLostWrites()
}

// onlineOffsets implements group.PartitionOffsets for the partitions whose logs
// load. The end offset of any other is unknown.
func (l Participants) onlineOffsets(id kafka.TopicID, index int32) (storage.Offsets, bool) {
	p, err := l.Partitions.GetByID(id, index)
	if err != nil {
		return storage.Offsets{}, false
	}
	// A log that cannot be loaded or synced would report an end that is not its own.
	if err := p.Sync(context.Background()); err != nil {
		return storage.Offsets{}, false
	}
	return p.Offsets(), true
}
