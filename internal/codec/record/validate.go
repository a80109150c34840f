package record

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"

	"kaasd/internal/kafka"
)

// Limits holds the settings that a produced batch is validated against.
type Limits struct {
	MaxBytes int   // max.message.bytes, including LogOverhead
	Now      int64 // Unix milliseconds
	// Before and After are message.timestamp.before.max.ms and
	// message.timestamp.after.max.ms. A negative value is unlimited.
	Before, After      int64
	AppendTime         bool // message.timestamp.type=LogAppendTime: record timestamps are ignored
	Compacted          bool // cleanup.policy=compact: every record needs a key
	ValidateCompressed bool // log.validate.records
	ZstdAllowed        bool // Produce v7 or later
	KeepOffsets        bool // the batch names its base offset, and may have gaps or no records

	// Recompress converts a batch of another codec to Codec (compression.type).
	Recompress bool
	Codec      Codec
	Budget     *Budget // for the result; nil is unlimited

	// MaxWindow is the memory in bytes for a zstd window or a snappy block.
	// 8 MiB is always allowed; 0 means 128 MiB.
	MaxWindow int

	Waiter Waiter // may be nil
}

// RecordError describes one invalid record of a rejected batch (KIP-467).
type RecordError struct {
	Index   int32 // zero-based position in the batch
	Message string
}

// maxRecordErrors bounds the response to a batch with many invalid records.
const maxRecordErrors = 1000

const noTimestamp = -1

// Validate checks the records of one partition of a Produce request, in the
// same order as Kafka. They must be exactly one batch of magic 2. The result
// aliases records unless it was recompressed. Errors are *kafka.Error with the
// code InvalidRecord, UnsupportedCompressionType, MessageTooLarge,
// CorruptMessage or InvalidTimestamp.
//
// The caller must release the result from l.Budget before it validates another batch.
//
// Without ValidateCompressed, a compressed batch is still decompressed and
// checked if it is recompressed, if the topic is compacted, if it has gaps, or if the
// timestamps in its header are missing, inconsistent or out of range.
//
// For a CreateTime topic, Validate corrects the header in place: it clears the
// LogAppendTime attribute and derives MaxTimestamp from the records.
func Validate(records []byte, l Limits) (Batch, []RecordError, error) {
	b, err := singleBatch(records, l.KeepOffsets)
	if err != nil {
		return nil, nil, err
	}
	switch {
	case b.Codec() == Zstd && !l.ZstdAllowed:
		return nil, nil, kafka.Errorf(kafka.UnsupportedCompressionType, "zstd requires Produce version 7 or later")
	case len(b) > l.MaxBytes:
		return nil, nil, kafka.Errorf(kafka.MessageTooLarge, "batch of %d bytes exceeds the topic's max.message.bytes of %d", len(b), l.MaxBytes)
	case b.CRC() != b.Sum():
		return nil, nil, kafka.Errorf(kafka.CorruptMessage, "batch checksum mismatch: stored %08x, computed %08x", b.CRC(), b.Sum())
	}
	if err := b.checkProduced(l.KeepOffsets); err != nil {
		return nil, nil, err
	}
	v := validator{Limits: l, batch: b}
	switch {
	case l.Recompress && b.Codec() != l.Codec && b.Count() > 0:
		b, err = v.recompress()
	case b.Codec() == None:
		err = v.checkRecords(scanner{chunk: b[HeaderSize:]})
	case l.ValidateCompressed || l.Compacted || b.hasGaps() || !l.plausibleTimestamps(b):
		err = withDecoder(l.Waiter, len(b), l.maxWindow(), v.checkDecompressed)
	default:
		return b, nil, nil
	}
	if err != nil {
		return nil, v.errs, v.clientError(err)
	}
	if !l.AppendTime {
		b.setCreateTime(v.maxTimestamp)
	}
	return b, nil, nil
}

// singleBatch checks that records is one complete batch, at base offset 0 unless it keeps its offsets.
func singleBatch(records []byte, keepOffsets bool) (Batch, error) {
	if len(records) > 16 && Batch(records).Magic() != Magic2 {
		return nil, kafka.Errorf(kafka.InvalidRecord, "magic %d is not supported: record batches of magic 2 are expected", Batch(records).Magic())
	}
	b, rest, err := Next(records)
	switch {
	case errors.Is(err, ErrIncomplete):
		return nil, kafka.Errorf(kafka.InvalidRecord, "no complete record batch in %d bytes", len(records))
	case err != nil:
		return nil, kafka.Errorf(kafka.CorruptMessage, "%w", err)
	case len(rest) > 0:
		return nil, kafka.Errorf(kafka.InvalidRecord, "%d bytes follow the batch: exactly one batch per partition is expected", len(rest))
	case b.BaseOffset() != 0 && !keepOffsets:
		return nil, kafka.Errorf(kafka.InvalidRecord, "base offset is %d, but must be 0 in a produced batch", b.BaseOffset())
	}
	return b, nil
}

// checkProduced checks the header of a batch whose checksum is correct.
func (b Batch) checkProduced(keepOffsets bool) error {
	if err := b.checkHeader(); err != nil {
		return kafka.Errorf(kafka.InvalidRecord, "%w", err)
	}
	switch {
	case b.hasGaps() && !keepOffsets:
		return kafka.Errorf(kafka.InvalidRecord, "last offset delta %d does not match the record count %d", b.LastOffsetDelta(), b.Count())
	case b.Control():
		return kafka.Errorf(kafka.InvalidRecord, "clients cannot produce control batches")
	case b.ProducerID() < -1:
		return kafka.Errorf(kafka.InvalidRecord, "invalid producer ID %d", b.ProducerID())
	case b.ProducerID() >= 0 && (b.BaseSequence() < 0 || b.ProducerEpoch() < 0):
		return kafka.Errorf(kafka.InvalidRecord, "producer ID %d requires a non-negative sequence and epoch, got %d and %d",
			b.ProducerID(), b.BaseSequence(), b.ProducerEpoch())
	case keepOffsets:
		return b.checkKept()
	}
	return nil
}

// Limits on a batch that keeps its offsets.
const (
	// MaxSpan is the number of offsets that a batch can cover.
	MaxSpan = math.MaxInt32
	// MaxGapEnd is the offset up to which a log can have produced gaps. Each 2^31 offsets take a
	// segment, so gaps add at most 2,048 segments in the life of a partition.
	MaxGapEnd = 1 << 42
)

func (b Batch) hasGaps() bool { return b.Count()-1 != b.LastOffsetDelta() }

// checkKept checks the header of a batch that keeps its offsets.
func (b Batch) checkKept() error {
	span := int64(b.LastOffsetDelta()) + 1
	switch {
	case b.ProducerID() >= 0 || b.Transactional():
		// Gaps use up sequences, which wrap, so a new batch could pass for a retry.
		return kafka.Errorf(kafka.InvalidRecord, "a batch that keeps its offsets cannot be idempotent or transactional")
	case span > MaxSpan:
		return kafka.Errorf(kafka.InvalidRecord, "batch spans %d offsets, and the limit is %d", span, MaxSpan)
	case b.hasGaps() && b.BaseOffset() > MaxGapEnd-span:
		return kafka.Errorf(kafka.InvalidRecord, "batch at offset %d has gaps, which must end by offset %d",
			b.BaseOffset(), int64(MaxGapEnd))
	case b.Count() == 0 && b.Codec() != None:
		return kafka.Errorf(kafka.InvalidRecord, "a batch without records cannot be compressed")
	}
	return nil
}

// setCreateTime marks the batch as CreateTime with the given MaxTimestamp.
func (b Batch) setCreateTime(maxTimestamp int64) {
	if b.AppendTime() || b.MaxTimestamp() != maxTimestamp {
		b[22] &^= attrAppendTime
		binary.BigEndian.PutUint64(b[35:], uint64(maxTimestamp))
		b.seal()
	}
}

func (l *Limits) maxWindow() int {
	return max(cmp.Or(l.MaxWindow, maxDecompressed), pooledWindow)
}

// plausibleTimestamps reports whether the header's timestamps can be stored
// without reading the records. Retention and ListOffsets rely on MaxTimestamp,
// which some producers leave at -1 (sarama up to 1.45.0).
func (l *Limits) plausibleTimestamps(b Batch) bool {
	first, largest := b.BaseTimestamp(), b.MaxTimestamp()
	return !b.AppendTime() && largest != noTimestamp && largest >= first && l.inRange(first) && l.inRange(largest)
}

// inRange reports whether the topic accepts a record timestamp.
func (l *Limits) inRange(ts int64) bool {
	switch {
	case l.AppendTime || ts == noTimestamp:
		return true
	case ts > l.Now: // unsigned, because the difference can overflow int64
		return l.After < 0 || uint64(ts)-uint64(l.Now) <= uint64(l.After)
	}
	return l.Before < 0 || uint64(l.Now)-uint64(ts) <= uint64(l.Before)
}

// validator checks the records of one batch.
type validator struct {
	Limits
	batch Batch

	// Results of the last checkRecords call.
	maxTimestamp int64
	errs         []RecordError
}

func (v *validator) checkDecompressed(d *decoder) error {
	d.strict = true
	d.open(v.batch.Codec(), v.batch[HeaderSize:])
	return v.checkRecords(scanner{more: d})
}

func (v *validator) checkRecords(s scanner) error {
	v.errs, v.maxTimestamp = nil, noTimestamp
	base, code := v.batch.BaseTimestamp(), kafka.InvalidRecord
	var info recordInfo
	previous := int64(-1)
	for i := range v.batch.Count() {
		if err := s.next(&info); err != nil {
			return v.scanError(i, err)
		}
		ts := base + info.timeDelta
		v.maxTimestamp = max(v.maxTimestamp, ts)
		switch {
		case v.KeepOffsets && (info.offsetDelta <= previous || info.offsetDelta > int64(v.batch.LastOffsetDelta())):
			v.reject(i, "offset deltas must rise, and not exceed the last offset delta")
		case !v.KeepOffsets && info.offsetDelta != int64(i):
			v.reject(i, "offset deltas must be consecutive and start at 0")
		case v.Compacted && !info.hasKey:
			v.reject(i, "a compacted topic requires a record key")
		case !v.inRange(ts):
			code = kafka.InvalidTimestamp
			v.reject(i, "timestamp is outside the range of message.timestamp.before.max.ms and message.timestamp.after.max.ms")
		}
		previous = info.offsetDelta
	}
	if err := s.finish(); err != nil {
		return err
	}
	if len(v.errs) > 0 {
		return kafka.Errorf(code, "batch has invalid records, starting with record %d: %s", v.errs[0].Index, v.errs[0].Message)
	}
	return nil
}

// scanError attributes err to record i, unless it concerns the whole batch.
func (v *validator) scanError(i int32, err error) error {
	if _, ok := errors.AsType[*decompressError](err); ok || errors.Is(err, errBufferFull) {
		return err
	}
	v.reject(i, err.Error())
	return kafka.Errorf(kafka.InvalidRecord, "record %d of the batch: %w", i, err)
}

func (v *validator) reject(i int32, message string) {
	if len(v.errs) < maxRecordErrors {
		v.errs = append(v.errs, RecordError{Index: i, Message: message})
	}
}

// clientError adds the Kafka error code and the exceeded limit to err.
func (v *validator) clientError(err error) error {
	_, codecFailed := errors.AsType[*decompressError](err)
	switch {
	case errors.Is(err, errBufferFull) && v.maxResult() < v.MaxBytes:
		return kafka.Errorf(kafka.MessageTooLarge, "conversion to the topic's compression.type (%s) enlarges the batch by more than "+
			"the memory budget of %d bytes (send smaller batches, set compression.type=producer or raise memory.limit)",
			v.Codec, v.Budget.size)
	case errors.Is(err, errBufferFull):
		return kafka.Errorf(kafka.MessageTooLarge, "batch exceeds the topic's max.message.bytes of %d after conversion to its compression.type (%s)",
			v.MaxBytes, v.Codec)
	case errors.Is(err, errTooLarge):
		return kafka.Errorf(kafka.InvalidRecord, "%w of %d bytes (send smaller batches)", err, maxDecompressed)
	case errors.Is(err, errWindow):
		return kafka.Errorf(kafka.InvalidRecord, "%s %w of %d bytes (send smaller batches or raise memory.limit)", v.batch.Codec(), err, v.maxWindow())
	case codecFailed:
		return kafka.Errorf(kafka.InvalidRecord, "cannot decompress the records with %s: %w", v.batch.Codec(), err)
	case errors.Is(err, errTooMany):
		return kafka.Errorf(kafka.InvalidRecord, "%w", err)
	}
	return err
}
