package partition

import (
	"context"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// TxnBatch is a validated transactional batch. The caller verifies with the
// coordinator that the partition is part of the transaction, and then appends it.
type TxnBatch struct {
	partition *Partition
	batch     record.Batch
	convert   bool // batch is as produced, and Append recompresses it
	settings  AppendOptions
	options   storage.AppendOptions
}

// Stage is the first half of Append for a transactional batch. The result may
// refer to records.
func (p *Partition) Stage(records []byte, o AppendOptions) (TxnBatch, []record.RecordError, error) {
	batch, invalid, err := validate(records, o)
	if err != nil {
		return TxnBatch{}, invalid, err
	}
	b := TxnBatch{partition: p, batch: batch, settings: o, options: storage.AppendOptions{FromZero: o.TxnV2}}
	// A request stages many batches and then waits for the coordinator. If they held memory
	// meanwhile, two requests could wait for each other's.
	b.convert = o.Recompression.Release(records, batch)
	if b.convert {
		b.batch = records
	}
	err = b.BeginVerification()
	return b, nil, err
}

// BeginVerification starts over, for a batch that is verified again.
func (b *TxnBatch) BeginVerification() (err error) {
	b.options.Guard, err = b.partition.log.TxnGuard(b.batch)
	return err
}

// Producer returns the producer of the batch.
func (b *TxnBatch) Producer() kafka.Producer {
	return kafka.Producer{ID: b.batch.ProducerID(), Epoch: b.batch.ProducerEpoch()}
}

// Size returns the size of the batch in bytes.
func (b *TxnBatch) Size() int { return len(b.batch) }

// Append appends the batch. It fails with INVALID_TXN_STATE if PrepareTxn or a
// marker of the producer came after the verification began (KAFKA-14884).
func (b *TxnBatch) Append(now time.Time) (storage.Appended, error) {
	b.settings.Now = now
	if b.convert {
		appended, _, err := b.partition.validateAndAppend(b.batch, b.settings, b.options)
		return appended, err
	}
	return b.partition.append(b.batch, b.settings, b.options)
}

// PrepareTxn rejects the producer's staged batches; see storage.Log.PrepareTxn.
func (p *Partition) PrepareTxn(producerID int64) (int64, error) { return p.log.PrepareTxn(producerID) }

// AppendMarker ends a transaction; see storage.Log.AppendMarker.
func (p *Partition) AppendMarker(m storage.Marker, now time.Time) (storage.Appended, error) {
	return p.log.AppendMarker(m, now)
}

// Wait blocks until the records below offset are committed.
func (p *Partition) Wait(ctx context.Context, offset int64) error { return p.log.Wait(ctx, offset) }

// Sync makes all records durable, in any flush mode.
func (p *Partition) Sync(ctx context.Context) error { return p.log.Sync(ctx) }

// GetByID is like Get for the topic that currently has the given ID.
func (m *Manager) GetByID(id kafka.TopicID, index int32) (*Partition, error) {
	t, ok := m.meta.Image().TopicByID(id)
	if !ok {
		return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "the topic was deleted")
	}
	return m.Get(t, index)
}

// Offsets returns the offsets of a partition, or false if GetByID fails.
func (m *Manager) Offsets(id kafka.TopicID, index int32) (storage.Offsets, bool) {
	p, err := m.GetByID(id, index)
	if err != nil {
		return storage.Offsets{}, false
	}
	return p.Offsets(), true
}

// Unstable lists the partitions that may have an open transaction.
func (m *Manager) Unstable() []storage.Partition { return m.store.Unstable() }
