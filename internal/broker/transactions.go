package broker

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/txn"
	"kaasd/internal/txn/local"
)

// openTransactions opens the transaction coordinator of a single node and repairs what
// a crash has left inconsistent between the logs.
func (b *Broker) openTransactions(store *segment.Store) error {
	ctx := context.Background()
	log, err := b.store.Open(txn.LogPartition, txn.LogID, txn.LogConfig(b.cfg.Storage.Flush))
	if err != nil {
		return &BadSetting{"data.dir", err}
	}
	b.producerIDs = txn.NewProducerIDs(b.metadata)
	participants := b.localParticipants()
	b.transactions = txn.NewShards(1, b.transactionOptions(participants), b.log)
	if err := b.transactions.Load(ctx, 0, log); err != nil {
		return &BadFile{err}
	}
	transactions, groups := b.transactions.Loaded()[0], b.groups.Loaded()[0]
	lostWrites := store.MayHaveLostWrites()
	if err := participants.Recover(ctx, transactions, lostWrites, b.log.Named("txn")); err != nil || !lostWrites {
		return err
	}
	if err := groups.ResetMembers(ctx, time.Now()); err != nil {
		return fmt.Errorf("reset group members after a power failure: %w", err)
	}
	if err := groups.LowerOffsets(ctx, time.Now(), b.onlineOffsets); err != nil {
		// A full disk must not prevent the startup that lets the operator delete topics.
		b.log.Error("cannot lower committed offsets after a power failure; retrying at the next startup", zap.Error(err))
		return nil
	}
	return store.AcknowledgeLostWrites()
}

func (b *Broker) localParticipants() local.Participants {
	return local.Participants{Partitions: b.partitions, Groups: func(name string) local.Groups { return b.groups.For(name) }}
}

func (b *Broker) transactionOptions(participants txn.Participants) txn.Options {
	o, s := txn.DefaultOptions(), b.metadata.Image().Broker.Transactions
	o.MaxTimeout, o.TimeoutInterval, o.Expiration, o.ExpirationInterval = s.MaxTimeout, s.TimeoutInterval, s.Expiration, s.ExpirationInterval
	o.Sync = b.cfg.Storage.Flush != storage.FlushOS
	o.Participants, o.NewProducerID = participants, b.producerIDs.Next
	o.Memory = txn.NewMemory(b.cfg.Budgets().Transactions)
	b.txnMemory = o.Memory
	o.Metrics = txn.NewMetrics(o.Memory, b.reg)
	return o
}

// onlineOffsets implements group.PartitionOffsets for the partitions whose logs
// load. The end offset of any other is unknown.
func (b *Broker) onlineOffsets(id kafka.TopicID, index int32) (storage.Offsets, bool) {
	p, err := b.partitions.GetByID(id, index)
	if err != nil || p.Sync(context.Background()) != nil {
		return storage.Offsets{}, false
	}
	return p.Offsets(), true
}
