package local

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/txn"
)

// Store is the part of segment.Store that remembers a power failure.
type Store interface {
	StoppedCleanly() bool
	MayHaveLostWrites() bool
	MarkLostWrites() error
	AcknowledgeLostWrites() error
}

// Repair makes the logs of a single node consistent, before clients connect. It ends
// the transactions that a crash has torn. After a power failure or a restore it also fences
// all transactional producers, makes group members rejoin, and lowers the offsets that lie
// beyond the end of their log. The store remembers the failure until all of that is durable.
func (l Participants) Repair(ctx context.Context, store Store, c *txn.Coordinator, logger *zap.Logger) error {
	groups := l.Groups("") // one coordinator has all groups
	if err := l.detectLostWrites(store, c, logger); err != nil {
		return err
	}
	lostWrites := store.MayHaveLostWrites()
	if err := l.Recover(ctx, c, lostWrites, logger.Named("txn")); err != nil {
		return err
	}
	if !lostWrites {
		return nil // an offset beyond the end was committed so, perhaps before an import of the records
	}
	if err := groups.ResetMembers(ctx, time.Now()); err != nil {
		return fmt.Errorf("reset group members after a power failure: %w", err)
	}
	if err := groups.LowerOffsets(ctx, time.Now(), l.logEnd); err != nil {
		// A full disk must not prevent the startup that lets the operator delete topics.
		logger.Error("cannot lower committed offsets after an unclean stop; retrying at the next startup", zap.Error(err))
		return nil
	}
	return store.AcknowledgeLostWrites()
}

// detectLostWrites looks for a write whose cause is missing from another log, which a process
// crash cannot leave. The boot ID misses such a loss if a volume snapshot was restored.
func (l Participants) detectLostWrites(store Store, c *txn.Coordinator, logger *zap.Logger) error {
	if store.StoppedCleanly() || store.MayHaveLostWrites() {
		return nil
	}
	var evidence string
	switch {
	case l.Groups("").HasLostOffsets(l.logEnd):
		evidence = "a partition ends below an offset that a group has reached"
	case len(c.Orphans(l.openTxns(zap.NewNop()))) > 0: // Recover logs the partitions that it cannot check
		evidence = "the transaction log lacks a transaction that has written"
	default:
		return nil
	}
	logger.Warn("writes were lost; recovering as after a power failure", zap.String("evidence", evidence))
	// The repair removes the evidence, and a crash may interrupt it.
	if err := store.MarkLostWrites(); err != nil {
		return fmt.Errorf("record lost writes: %w", err)
	}
	return nil
}

// logEnd implements group.LogEnd. It leaves a log unloaded if its checkpoint has reached offset.
func (l Participants) logEnd(id kafka.TopicID, index int32, offset int64) (end int64, beyond bool) {
	p, err := l.Partitions.GetByID(id, index)
	if err != nil || offset <= p.Offsets().End {
		return 0, false
	}
	// A log that cannot be loaded or synced would report an end that is not its own.
	if err := p.Sync(context.Background()); err != nil {
		return 0, false
	}
	end = p.Offsets().End
	return end, offset > end
}
