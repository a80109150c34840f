package record

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/pierrec/lz4/v4"
)

// The LZ4 frame format: magic, flags, block descriptor, optional content size
// and header checksum, then size-prefixed blocks up to a size of zero.
const (
	lz4Magic      = 0x184d2204
	lz4HeaderSize = 7

	lz4ContentChecksum = 1 << 2
	lz4ContentSize     = 1 << 3
	lz4BlockChecksum   = 1 << 4
	lz4OptionalFlags   = lz4ContentChecksum | lz4ContentSize | lz4BlockChecksum
	lz4RequiredFlags   = 1<<6 | 1<<5 // version 1, independent blocks
	lz4BlockSizeMask   = 0x70        // the other descriptor bits are reserved
	lz4Uncompressed    = 1 << 31     // flag in a block's size
)

var errLZ4Frame = errors.New("data is not exactly one LZ4 frame with independent blocks")

func (d *decoder) openLZ4(src []byte) error {
	if d.strict && !isKafkaLZ4Frame(src) {
		return errLZ4Frame
	}
	if d.lz4 == nil {
		d.lz4 = lz4.NewReader(nil)
	}
	d.lz4.Reset(&d.src)
	d.stream = d.lz4
	return nil
}

// isKafkaLZ4Frame reports whether Kafka's Java client can read the framing of
// src. Unlike that client, the LZ4 library also accepts linked blocks and
// legacy, skippable and concatenated frames.
func isKafkaLZ4Frame(src []byte) bool {
	if len(src) < lz4HeaderSize || binary.LittleEndian.Uint32(src) != lz4Magic ||
		src[4]&^lz4OptionalFlags != lz4RequiredFlags || src[5]&^lz4BlockSizeMask != 0 {
		return false
	}
	optional := func(flag byte, size int64) int64 {
		if src[4]&flag == 0 {
			return 0
		}
		return size
	}
	for pos := lz4HeaderSize + optional(lz4ContentSize, 8); pos+4 <= int64(len(src)); {
		size := int64(binary.LittleEndian.Uint32(src[pos:]) &^ lz4Uncompressed)
		if size == 0 {
			return pos+4+optional(lz4ContentChecksum, 4) == int64(len(src))
		}
		pos += 4 + size + optional(lz4BlockChecksum, 4)
	}
	return false
}

// newLZ4Writer uses Kafka's settings: 64 KiB blocks and no content checksum.
func newLZ4Writer() *lz4.Writer {
	w := lz4.NewWriter(nil)
	if err := w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false)); err != nil {
		panic(fmt.Sprintf("invalid LZ4 writer options: %v", err))
	}
	return w
}
