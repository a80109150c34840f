package sharedlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

const (
	formatVersion = 1

	headKey       = "meta-end"
	entryPrefix   = "meta/" // of keys and of objects
	watchPrefix   = "meta"  // covers the head and the entries
	copyPrefix    = "image/"
	journalPrefix = "journal/"

	// maxInline is the size in bytes of the largest payload that is stored in etcd.
	maxInline = 512 << 10
)

// Head describes the log after an append.
type Head struct {
	Generation int64 // from 1; raised by Replace
	Start      int64 // position of the first stored entry
	Snapshot   int64 // position of the newest snapshot
	End        int64 // position of the next entry

	SnapshotSize int64 // bytes of the newest snapshot
	Growth       int64 // bytes of the entries after it
}

func (h Head) before(other Head) bool {
	return h.Generation < other.Generation || h.Generation == other.Generation && h.End < other.End
}

// after returns the head that results from appending e.
func (h Head) after(e entry) Head {
	const entryOverhead = 256 // etcd's share, and the cost of reading an entry
	if size := int64(len(e.payload)); e.has(flagSnapshot) {
		h.Start, h.Snapshot, h.SnapshotSize, h.Growth = h.Snapshot, h.End, size, 0
	} else {
		h.Growth += size + entryOverhead
	}
	h.End++
	return h
}

// NeedsSnapshot reports whether the entries after the newest snapshot have outgrown it.
func (h Head) NeedsSnapshot() bool {
	const slack = 512 << 10
	return h.Growth > h.SnapshotSize+slack
}

func (h Head) encode() []byte {
	body, _ := binary.Append(nil, binary.BigEndian, h) // cannot fail for a fixed-size type
	return wrap(body)
}

func decodeHead(value []byte) (h Head, err error) {
	body, err := unwrap(value)
	if err != nil {
		return Head{}, fmt.Errorf("key %s: %w", headKey, err)
	}
	n, err := binary.Decode(body, binary.BigEndian, &h)
	if err != nil || n != len(body) || h.Generation < 1 || h.Start < 0 || h.Snapshot < h.Start || h.End <= h.Snapshot {
		return Head{}, fmt.Errorf("key %s: invalid content", headKey)
	}
	return h, nil
}

// entry is one commit or snapshot.
type entry struct {
	flags   byte
	id      [16]byte
	payload []byte
}

const (
	flagSnapshot = 1 << iota
	flagInBucket // the value omits the payload
)

func (e entry) has(flag byte) bool { return e.flags&flag != 0 }

func (e entry) encode() []byte {
	body := append([]byte{e.flags}, e.id[:]...)
	if !e.has(flagInBucket) {
		body = append(body, e.payload...)
	}
	return wrap(body)
}

func decodeEntry(value []byte) (e entry, err error) {
	body, err := unwrap(value)
	if err != nil {
		return entry{}, err
	}
	if len(body) <= len(e.id) || body[0]&^(flagSnapshot|flagInBucket) != 0 {
		return entry{}, errors.New("invalid entry header")
	}
	return entry{flags: body[0], id: [16]byte(body[1:]), payload: body[1+len(e.id):]}, nil
}

func entryKey(position int64) string { return fmt.Sprintf("%s%020d", entryPrefix, position) }

// namePrefix returns a string that sorts after the object names of all earlier positions.
func namePrefix(prefix string, generation, position int64) string {
	return fmt.Sprintf("%s%020d-%020d-", prefix, generation, position)
}

func (e entry) objectName(generation, position int64) string {
	return fmt.Sprintf("%s%x", namePrefix(entryPrefix, generation, position), e.id)
}

func checksum(data []byte) uint32 { return crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)) }

// wrap adds the format version and the checksum.
func wrap(body []byte) []byte {
	data := append(make([]byte, 0, 1+len(body)+crc32.Size), formatVersion)
	data = append(data, body...)
	return binary.BigEndian.AppendUint32(data, checksum(data))
}

func unwrap(data []byte) ([]byte, error) {
	end := len(data) - crc32.Size
	switch {
	case end < 1:
		return nil, fmt.Errorf("truncated to %d bytes", len(data))
	case data[0] != formatVersion:
		return nil, fmt.Errorf("format version %d is not supported; this release reads version %d (upgrade kaasd)", data[0], formatVersion)
	case checksum(data[:end]) != binary.BigEndian.Uint32(data[end:]):
		return nil, errors.New("checksum mismatch")
	}
	return data[1:end], nil
}
