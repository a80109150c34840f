package broker

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/group"
	"kaasd/internal/group/deadletter"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/txn"
	"kaasd/internal/txn/local"
)

var errNotLoaded = kafka.Errorf(kafka.CoordinatorNotAvailable,
	"the broker needs a working disk with free space to recover its groups and transactions")

// openCoordinators creates and loads the group and transaction coordinators. If the disk has no space for their
// recovery, they wait for runPostponed. The broker must start, or no topic could be deleted. It also starts if a failed
// sync has taken one of their logs offline.
func (n singleNode) openCoordinators(store *segment.Store) error {
	b := n.b
	b.deadLetters = deadletter.NewWriter(b.deadLetterOptions())
	o := b.groupOptions()
	o.LogOffsets = b.partitions.Offsets
	b.createGroups(1, o)
	b.producerIDs = txn.NewProducerIDs(b.metadata)
	b.transactions = txn.NewShards(1, b.transactionOptions(n.participants()), b.log)
	b.groups.Hold(errNotLoaded)
	b.transactions.Hold(errNotLoaded)
	err := n.loadCoordinators(store)
	if errors.Is(err, segment.ErrSync) {
		b.log.Error("groups and transactions are unavailable (repair the disk, and restart the broker)", zap.Error(err))
		return nil
	}
	if !errors.Is(err, vfs.ErrFull) {
		return err
	}
	b.log.Error("groups and transactions are unavailable until the disk has space for their recovery (free some, or delete a topic)",
		zap.Error(err))
	return nil
}

// participants reach the groups even while those are closed to clients. The recovery must finish the transactions that
// have committed offsets.
func (n singleNode) participants() local.Participants {
	return local.Participants{Partitions: n.b.partitions, Groups: func(name string) local.Groups {
		if loaded := n.b.groups.Loaded(); len(loaded) > 0 {
			return loaded[0]
		}
		return n.b.groups.For(name)
	}}
}

// loadCoordinators replays and repairs both logs, and only then lets clients use them.
func (n singleNode) loadCoordinators(store *segment.Store) error {
	b, ctx := n.b, context.Background()
	groupLog, err := store.Open(group.LogPartition, group.LogID, group.LogConfig(b.cfg.Storage.Flush))
	if err != nil {
		return &BadSetting{"data.dir", err}
	}
	txnLog, err := store.Open(txn.LogPartition, txn.LogID, txn.LogConfig(b.cfg.Storage.Flush))
	if err != nil {
		return &BadSetting{"data.dir", err}
	}
	if err := b.groups.Load(ctx, 0, groupLog); err != nil {
		return &BadFile{err}
	}
	if err := b.transactions.Load(ctx, 0, txnLog); err != nil {
		return &BadFile{err}
	}
	if err := n.participants().Repair(ctx, store, b.transactions.Loaded()[0], b.log); err != nil {
		return err
	}
	b.groups.Resume()
	b.transactions.Resume()
	return nil
}

// runPostponed loads the coordinators once the disk has space, if the startup could not.
func (n singleNode) runPostponed(ctx context.Context) error {
	b := n.b
	logged := ""
	for b.coordinatorsWait() && ctxtime.Sleep(ctx, time.Second) {
		// Clients already use the topics, so no error stops the broker.
		switch err := n.loadCoordinators(b.store.(*segment.Store)); {
		case err == nil:
			b.log.Info("groups and transactions are available again")
		case errors.Is(err, segment.ErrSync): // only a restart helps, and the store has logged it
		case !errors.Is(err, vfs.ErrFull) && err.Error() != logged:
			logged = err.Error()
			b.log.Error("cannot recover groups and transactions; retrying", zap.Error(err))
		}
	}
	<-ctx.Done()
	return nil
}

// coordinatorsWait reports whether an open single node has postponed its coordinators.
func (b *Broker) coordinatorsWait() bool {
	_, served := b.groups.At(0)
	return !served && !b.cfg.Cluster.Enabled()
}
