package broker

import (
	"context"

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
	return participants.Repair(ctx, store, b.transactions.Loaded()[0], b.log)
}

func (b *Broker) localParticipants() local.Participants {
	return local.Participants{Partitions: b.partitions, Groups: func(name string) local.Groups { return b.groups.For(name) }}
}

func (b *Broker) transactionOptions(participants txn.Participants) txn.Options {
	o := txn.DefaultOptions()
	o.TransactionSettings = b.metadata.Image().Broker.Transactions
	o.Sync = b.cfg.Storage.Flush != storage.FlushOS
	o.FlushAlways = b.cfg.Storage.Flush == storage.FlushAlways && !b.cfg.Cluster.Enabled()
	o.Participants, o.NewProducerID = participants, b.producerIDs.Next
	o.Tenants = b.tenants
	txn.SetBudget(b.tenants, b.cfg.Budgets().Transactions)
	o.Metrics = txn.NewMetrics(b.tenants, b.reg)
	return o
}
