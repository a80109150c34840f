package record

import (
	"errors"
	"fmt"
)

// ErrIncomplete means that the data ends inside a batch, as after a torn write or a
// partial read.
var ErrIncomplete = errors.New("the batch is incomplete")

// Next splits off the first batch of b and checks only its length. It returns
// ErrIncomplete if b is too short, and another error if the length is invalid.
func Next(b []byte) (first Batch, rest []byte, err error) {
	if len(b) < LogOverhead {
		return nil, b, ErrIncomplete
	}
	size := Batch(b).Size()
	switch {
	case size < HeaderSize:
		return nil, b, fmt.Errorf("batch length %d is below the minimum of %d", size-LogOverhead, HeaderSize-LogOverhead)
	case size > int64(len(b)):
		return nil, b, ErrIncomplete
	}
	return Batch(b[:size:size]), b[size:], nil
}

// Check verifies the header of a stored batch: magic, size, checksum, codec and record
// count. It does not parse the records. Its errors have no Kafka error code.
func (b Batch) Check() error {
	switch {
	case len(b) < HeaderSize:
		return ErrIncomplete
	case b.Size() != int64(len(b)):
		return fmt.Errorf("batch length field %d does not match the batch size of %d bytes", b.Size()-LogOverhead, len(b))
	case b.Magic() != Magic2:
		return fmt.Errorf("magic is %d, not %d", b.Magic(), Magic2)
	case b.CRC() != b.Sum():
		return fmt.Errorf("checksum mismatch: stored %08x, computed %08x", b.CRC(), b.Sum())
	}
	return b.checkHeader()
}

// checkHeader checks the record count and the codec. Compaction leaves batches
// with fewer records than offsets, or with none.
func (b Batch) checkHeader() error {
	switch {
	case b.Count() < 0 || b.LastOffsetDelta() < 0 || b.Count()-1 > b.LastOffsetDelta():
		return fmt.Errorf("last offset delta %d does not match the record count %d", b.LastOffsetDelta(), b.Count())
	case b.Count() == 0 && len(b) > HeaderSize:
		return errTooMany
	case !b.Codec().known():
		return fmt.Errorf("unknown compression codec %d", b.Codec())
	}
	return nil
}
