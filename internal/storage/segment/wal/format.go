package wal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"kaasd/internal/kafka"
)

// Dir is the WAL's subdirectory of the data directory.
const Dir = "wal"

const (
	blockSize       = 4096
	fileHeaderSize  = 20
	groupHeaderSize = 32
	entryHeaderSize = 42 // without the topic

	// MaxGroupBytes bounds Group.Len.
	MaxGroupBytes = 1 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func fileName(epoch int32, number int) string { return fmt.Sprintf("%d-%d.wal", epoch, number) }

// parseFileName returns the leader epoch of the run that has written a file.
func parseFileName(name string) (epoch int32, ok bool) {
	var number int
	_, err := fmt.Sscanf(name, "%d-%d.wal", &epoch, &number)
	return epoch, err == nil && name == fileName(epoch, number)
}

func wholeBlocks(size int) int { return (size + blockSize - 1) / blockSize * blockSize }

// seal stores the checksum of data in its first four bytes.
func seal(data []byte) { binary.BigEndian.PutUint32(data, crc32.Checksum(data[4:], castagnoli)) }

func isSealed(data []byte) bool {
	return binary.BigEndian.Uint32(data) == crc32.Checksum(data[4:], castagnoli)
}

// fileHeader is the first block of a file.
type fileHeader struct {
	salt     uint64
	released uint64 // no group up to this one is needed
}

func (h fileHeader) encode() []byte {
	block := make([]byte, blockSize)
	binary.BigEndian.PutUint64(block[4:], h.salt)
	binary.BigEndian.PutUint64(block[12:], h.released)
	seal(block[:fileHeaderSize])
	return block
}

func decodeFileHeader(data []byte) (fileHeader, bool) {
	if len(data) < fileHeaderSize || !isSealed(data[:fileHeaderSize]) {
		return fileHeader{}, false
	}
	return fileHeader{salt: binary.BigEndian.Uint64(data[4:]), released: binary.BigEndian.Uint64(data[12:])}, true
}

// Entry describes consecutive batches of one segment.
type Entry struct {
	kafka.TopicPartition
	ID            kafka.TopicID
	Base, Next    int64 // offsets
	Size          int   // bytes of the batches
	StartsSegment bool
}

// Group collects the copies of one commit. Its zero value is empty.
type Group struct {
	buf   []byte
	needs []need
	rolls int // entries that start a segment
}

// need is the offset up to which a log must sync its own files before a group is obsolete.
type need struct {
	log  Log
	next int64
}

// Len returns the size of the group in bytes.
func (g *Group) Len() int { return len(g.buf) }

// replayBytes returns the space that a replay of the group needs, apart from that for each of its logs.
func (g *Group) replayBytes() int64 { return int64(g.Len() + g.rolls*smallFilesBytes) }

// Reset empties the group, and keeps its memory.
func (g *Group) Reset() {
	clear(g.needs)
	g.buf, g.needs = g.buf[:0], g.needs[:0]
	g.rolls = 0
}

// Add adds an entry of log, whose batches read supplies. After an error, the group is unchanged.
func (g *Group) Add(log Log, e Entry, read func(batches []byte) error) error {
	start := max(len(g.buf), groupHeaderSize)
	size := entryHeaderSize + len(e.Topic) + e.Size
	if start+size > MaxGroupBytes {
		return ErrFull
	}
	buf := slices.Grow(g.buf, wholeBlocks(start+size)-len(g.buf))[:start]
	buf = append(buf, e.ID[:]...)
	buf = binary.BigEndian.AppendUint32(buf, uint32(e.Partition))
	buf = binary.BigEndian.AppendUint64(buf, uint64(e.Base))
	buf = binary.BigEndian.AppendUint64(buf, uint64(e.Next))
	buf = binary.BigEndian.AppendUint32(buf, uint32(e.Size))
	var startsSegment byte
	if e.StartsSegment {
		startsSegment = 1
	}
	buf = append(buf, startsSegment, byte(len(e.Topic)))
	buf = append(buf, e.Topic...)
	if err := read(buf[len(buf) : start+size]); err != nil {
		return err
	}
	g.buf = buf[:start+size]
	g.needs = append(g.needs, need{log, e.Next})
	g.rolls += int(startsSegment)
	return nil
}

// decodeEntry returns the entry at the start of data, and the position of its batches.
func decodeEntry(data []byte) (e Entry, at int, ok bool) {
	if len(data) < entryHeaderSize {
		return e, 0, false
	}
	e.ID = kafka.TopicID(data[:16])
	e.Partition = int32(binary.BigEndian.Uint32(data[16:]))
	e.Base = int64(binary.BigEndian.Uint64(data[20:]))
	e.Next = int64(binary.BigEndian.Uint64(data[28:]))
	size := int64(binary.BigEndian.Uint32(data[36:]))
	e.StartsSegment = data[40] == 1
	at = entryHeaderSize + int(data[41])
	if int64(at)+size > int64(len(data)) {
		return e, 0, false
	}
	e.Size = int(size)
	e.Topic = string(data[entryHeaderSize:at])
	// The replay makes a path of the topic.
	return e, at, kafka.CheckTopicName(e.Topic) == nil && e.Partition >= 0 && e.Base >= 0 && e.Next > e.Base
}

// groupHeader is the start of a group.
type groupHeader struct {
	salt               uint64
	sequence, previous uint64
}

// encode returns the blocks of a group that is not empty.
func (g *Group) encode(h groupHeader) []byte {
	binary.BigEndian.PutUint32(g.buf[4:], uint32(len(g.buf)))
	binary.BigEndian.PutUint64(g.buf[8:], h.salt)
	binary.BigEndian.PutUint64(g.buf[16:], h.sequence)
	binary.BigEndian.PutUint64(g.buf[24:], h.previous)
	seal(g.buf)
	blocks := g.buf[:wholeBlocks(len(g.buf))]
	clear(blocks[len(g.buf):])
	return blocks
}

// decodeGroup returns the header and the length of the group at the start of data, if that is valid.
func decodeGroup(data []byte, salt uint64) (h groupHeader, length int, ok bool) {
	if len(data) < groupHeaderSize || binary.BigEndian.Uint64(data[8:]) != salt {
		return h, 0, false
	}
	n := int64(binary.BigEndian.Uint32(data[4:]))
	if n < groupHeaderSize || n > int64(len(data)) || !isSealed(data[:n]) {
		return h, 0, false
	}
	return groupHeader{salt, binary.BigEndian.Uint64(data[16:]), binary.BigEndian.Uint64(data[24:])}, int(n), true
}

// headerOfFirstGroup stands in for a file's first block, which is invalid. data is the rest of the file. Its first
// group is the only one whose place is certain, so no record can supply the salt.
func headerOfFirstGroup(data []byte) (fileHeader, bool) {
	if len(data) < groupHeaderSize {
		return fileHeader{}, false
	}
	h, _, ok := decodeGroup(data, binary.BigEndian.Uint64(data[8:]))
	return fileHeader{salt: h.salt, released: h.previous}, ok
}
