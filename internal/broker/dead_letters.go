package broker

import "kaasd/internal/group/deadletter"

// deadLetterOptions returns the options of a single node, to which a cluster adds its own.
func (b *Broker) deadLetterOptions() deadletter.Options {
	return deadletter.Options{
		Metadata: b.metadata, Partitions: b.partitions, Quotas: b.quotas, Tenants: b.tenants, Cluster: b.cluster,
		Backlog: b.store, DecompressionBytes: b.cfg.Budgets().Decompression,
	}
}
