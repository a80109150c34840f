package broker

import (
	"kaasd/internal/storage"
	"kaasd/internal/txn"
	"kaasd/internal/txn/local"
)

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
