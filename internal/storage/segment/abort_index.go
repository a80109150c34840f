package segment

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

const (
	abortEntrySize = 2 + 4*8

	// maxAborts is the number of aborted transactions at which a segment rolls. It
	// bounds the memory of the active segment's abort index.
	maxAborts = 8192
)

// abortIndex lists the aborted transactions whose markers are in one segment,
// in the order of those markers.
type abortIndex []storage.AbortedTxn

// noAborts is shared by all segments that are known to have no aborts.
var noAborts = new(abortIndex)

func (x abortIndex) bytes() int64 { return int64(len(x)*abortEntrySize + 96) }

// encode returns the .txnindex file of a segment of the given size. The checksum
// starts from that size, so the index of another segment does not pass it.
func (x abortIndex) encode(segmentSize int64) []byte {
	out := make([]byte, 0, len(x)*abortEntrySize+crc32.Size)
	for _, txn := range x {
		out = binary.BigEndian.AppendUint16(out, 0) // version
		for _, n := range []int64{txn.ProducerID, txn.FirstOffset, txn.LastOffset, txn.LastStable} {
			out = binary.BigEndian.AppendUint64(out, uint64(n))
		}
	}
	return binary.BigEndian.AppendUint32(out, crc32.Update(uint32(segmentSize), castagnoli, out))
}

func decodeAborts(raw []byte, segmentSize int64) (abortIndex, error) {
	end := len(raw) - crc32.Size
	if end%abortEntrySize != 0 || binary.BigEndian.Uint32(raw[end:]) != crc32.Update(uint32(segmentSize), castagnoli, raw[:end]) {
		return nil, errIndex
	}
	x := make(abortIndex, 0, end/abortEntrySize)
	for entry := range slices.Chunk(raw[:end], abortEntrySize) {
		field := func(i int) int64 { return int64(binary.BigEndian.Uint64(entry[2+8*i:])) }
		x = append(x, storage.AbortedTxn{ProducerID: field(0), FirstOffset: field(1), LastOffset: field(2), LastStable: field(3)})
	}
	return x, nil
}

func readAborts(fsys vfs.FS, seg *segment) (abortIndex, error) {
	raw, err := vfs.ReadFile(fsys, seg.path+abortSuffix, seg.size.Load()+crc32.Size)
	if err != nil {
		return nil, err
	}
	return decodeAborts(raw, seg.size.Load())
}

// addAbort extends the in-memory abort index. Readers of the old slice are not
// affected. Calls must not overlap.
func (s *segment) addAbort(txn storage.AbortedTxn) {
	x := append(*s.aborts.Load(), txn)
	s.aborts.Store(&x)
}

// unloadAborts frees the in-memory abort index of a sealed segment.
func (s *segment) unloadAborts() {
	if s.aborts.Load() != noAborts {
		s.aborts.Store(nil)
	}
}
