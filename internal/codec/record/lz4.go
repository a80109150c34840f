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

// maxLZ4Ratio bounds the expansion of a block: each byte adds at most 255 to the length of a match.
const maxLZ4Ratio = 255

var errLZ4Frame = errors.New("data is not exactly one LZ4 frame with independent blocks")

// lz4Blocks is the state of reading a frame that isKafkaLZ4Frame has accepted.
//
// The library's reader takes two buffers of the declared block size from a sync.Pool, which keeps one
// for each processor. sarama declares 4 MiB for any batch. So the library decodes only the blocks.
type lz4Blocks struct {
	rest     []byte // from the next block's size
	flags    byte
	maxBlock int    // decompressed bytes
	size     uint64 // as declared; 0 if unknown
	content  xxh32  // only with lz4ContentChecksum
}

func (d *decoder) openLZ4(src []byte) error {
	if !isKafkaLZ4Frame(src) {
		if d.strict {
			return errLZ4Frame
		}
		d.stream = lz4.NewReader(&d.src)
		return nil
	}
	f := lz4Blocks{flags: src[4], content: newXXH32()}
	end := lz4HeaderSize
	if f.flags&lz4ContentSize != 0 {
		f.size = binary.LittleEndian.Uint64(src[6:])
		end += 8
	}
	if byte(xxh32Sum(src[4:end-1])>>8) != src[end-1] {
		return lz4.ErrInvalidHeaderChecksum
	}
	f.maxBlock = 256 << (2 * (src[5] >> 4))
	if f.maxBlock < int(lz4.Block64Kb) {
		return lz4.ErrOptionInvalidBlockSize
	}
	f.rest = src[end:]
	d.lz4 = f
	return nil
}

func (d *decoder) nextLZ4Block() ([]byte, error) {
	f := &d.lz4
	prefix := f.uint32()
	size := int(prefix &^ lz4Uncompressed)
	if prefix == 0 {
		return nil, f.checkEnd(d.output)
	}
	if size == 0 || size > f.maxBlock {
		return nil, lz4.ErrOptionInvalidBlockSize
	}
	block := f.rest[:size]
	f.rest = f.rest[size:]
	if f.flags&lz4BlockChecksum != 0 && f.uint32() != xxh32Sum(block) {
		return nil, lz4.ErrInvalidBlockChecksum
	}
	if prefix&lz4Uncompressed == 0 {
		out := d.buffer(min(f.maxBlock, maxLZ4Ratio*size))
		n, err := lz4.UncompressBlock(block, out)
		if err != nil {
			return nil, err
		}
		block = out[:n]
	}
	if f.flags&lz4ContentChecksum != 0 {
		f.content.write(block)
	}
	return block, nil
}

// checkEnd is called after the last block, when the frame has yielded size bytes.
func (f *lz4Blocks) checkEnd(size int) error {
	if f.flags&lz4ContentChecksum != 0 && f.uint32() != f.content.sum() {
		return lz4.ErrInvalidFrameChecksum
	}
	if f.size != 0 && f.size != uint64(size) {
		return fmt.Errorf("the LZ4 frame declares %d bytes and has %d", f.size, size)
	}
	return nil
}

func (f *lz4Blocks) uint32() uint32 {
	n := binary.LittleEndian.Uint32(f.rest)
	f.rest = f.rest[4:]
	return n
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
