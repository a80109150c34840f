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

// Recover aborts the open transactions that the only coordinator, c, does not know,
// and fences their producers. If acknowledged writes may be lost, it fences all
// producers. It must run before clients connect.
func (l Participants) Recover(ctx context.Context, c *txn.Coordinator, lostWrites bool, logger *zap.Logger) error {
	orphans := c.Orphans(l.openTxns(logger))
	if lostWrites && c.Count("") > 0 {
		logger.Warn("writes may have been lost in a power failure or restore; aborting all open transactions", zap.Int("transactional_ids", c.Count("")))
	}
	// Fence first: an aborted orphan leaves no evidence for a later recovery.
	if err := c.Fence(time.Now(), orphans, lostWrites); err != nil {
		return fmt.Errorf("fence transactional producers: %w", err)
	}
	for _, t := range orphans {
		abort := txn.Decision{Producer: t.Producer, Fence: true, Targets: []txn.Target{{Participant: t.Participant, Before: txn.AnyOffset}}}
		if err := l.WriteMarkers(ctx, abort, c.Epoch()); err != nil {
			logger.Error("cannot abort an unregistered transaction; retrying at the next startup", zap.Int64("producer_id", t.Producer.ID), zap.Error(err))
		}
	}
	return nil
}

// openTxns lists the open transactions of all groups and partitions.
func (l Participants) openTxns(logger *zap.Logger) (open []txn.OpenTxn) {
	for name, producers := range l.Groups("").OpenTxns() { // one coordinator has all groups
		for _, p := range producers {
			open = append(open, txn.OpenTxn{Group: name, Producer: p})
		}
	}
	for _, unstable := range l.Partitions.Unstable() {
		var producers []storage.Producer
		log, err := l.Partitions.GetByID(unstable.ID, unstable.Partition)
		if err == nil {
			producers, err = log.Producers()
		}
		if err != nil && kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
			logger.Warn("cannot check an offline partition for open transactions", zap.Stringer("partition", unstable.TopicPartition), zap.Error(err))
		}
		participant := txn.Participant{Topic: unstable.ID, Partition: unstable.Partition}
		for _, p := range producers {
			if p.TxnStart >= 0 {
				open = append(open, txn.OpenTxn{Participant: participant, Producer: kafka.Producer{ID: p.ID, Epoch: p.Epoch}})
			}
		}
	}
	return open
}
