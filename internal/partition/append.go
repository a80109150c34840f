package partition

import (
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// AppendOptions are the settings that a produced batch is validated against.
type AppendOptions struct {
	Topic              *metadata.TopicSettings
	Now                time.Time
	ZstdAllowed        bool  // the request version supports zstd
	TxnV2              bool  // the request version implies transaction protocol V2
	KeepOffsets        bool  // see record.Limits and storage.AppendOptions
	ValidateRecords    bool  // log.validate.records
	DecompressionBytes int64 // limit.Budgets.Decompression
	Waiter             record.Waiter
	Writer             turns.Tenant // likewise
	NoFastCommit       bool         // likewise
	Client             tenant.Owner // for the log line of a rejection

	Recompression *record.Budget // may be nil
	// AdmitGrowth, if set, is called before a batch is appended that recompression has more than
	// doubled. It may wait, and its error rejects the batch.
	AdmitGrowth func() error
}

// Append validates a produced batch, applies the topic's compression.type and
// appends the batch to the log. It may modify records but does not retain them.
// On failure it also returns the errors of individual records, if any (KIP-467).
//
// The batch may not be committed yet when Append returns; see Commits. A
// transactional batch goes through Stage instead.
func (p *Partition) Append(records []byte, o AppendOptions) (storage.Appended, []record.RecordError, error) {
	return p.validateAndAppend(records, o, storage.AppendOptions{})
}

func (p *Partition) validateAndAppend(
	records []byte, o AppendOptions, logOptions storage.AppendOptions,
) (storage.Appended, []record.RecordError, error) {
	b, invalid, err := validate(records, o)
	if err != nil {
		return storage.Appended{}, invalid, err
	}
	defer o.Recompression.Release(records, b)
	if len(b) > 2*len(records) && o.AdmitGrowth != nil {
		if err := o.AdmitGrowth(); err != nil {
			return storage.Appended{}, nil, err
		}
	}
	appended, err := p.append(b, o, logOptions)
	return appended, nil, err
}

// append appends a validated batch if the limits of the topic's tenant allow it.
func (p *Partition) append(b record.Batch, o AppendOptions, logOptions storage.AppendOptions) (storage.Appended, error) {
	rejection := p.holding.Probe(tenant.Storage, int64(len(b))).For(o.Client)
	// The log decides on a full disk, because it has the latest reading.
	diskFull := rejection != nil && rejection.Cause == tenant.Full
	// Tombstones are how a tenant at its limit makes a compacted topic shrink.
	freesSpace := rejection.IsSlight() && o.Topic.Log.Compact && onlyTombstones(b, o)
	if !diskFull && !freesSpace {
		logOptions.Rejection = rejection
	}
	logOptions.Writer = o.Writer
	logOptions.NoFastCommit = o.NoFastCommit
	logOptions.KeepOffsets = o.KeepOffsets
	appended, err := p.log.AppendWith(b, o.Now, logOptions)
	switch {
	case err == nil:
		p.traffic.received.Add(int64(len(b)))
	case diskFull && kafka.CodeOf(err) == kafka.KafkaStorageError:
		_ = rejection.Report() // names the largest holder in the log
	}
	return appended, err
}

func onlyTombstones(b record.Batch, o AppendOptions) bool {
	only := true
	err := b.Keys(int(o.DecompressionBytes), func(k record.Key) { only = only && k.Tombstone })
	return only && err == nil
}

func validate(records []byte, o AppendOptions) (record.Batch, []record.RecordError, error) {
	limits := record.Limits{
		MaxBytes: o.Topic.MaxMessageBytes, Now: o.Now.UnixMilli(), Before: o.Topic.TimestampBefore, After: o.Topic.TimestampAfter,
		AppendTime: o.Topic.AppendTime, Compacted: o.Topic.Log.Compact, ZstdAllowed: o.ZstdAllowed, KeepOffsets: o.KeepOffsets,
		ValidateCompressed: o.ValidateRecords, MaxWindow: int(o.DecompressionBytes), Waiter: o.Waiter, Budget: o.Recompression,
	}
	limits.Codec, limits.Recompress = record.CodecOf(o.Topic.Compression)
	return record.Validate(records, limits)
}
