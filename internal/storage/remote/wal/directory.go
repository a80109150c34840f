package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"math"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/object"
)

const (
	magic      = "KWAL"
	headerSize = 4 + 2 + 4 + 4

	// Bytes before the size field of each kind of element.
	directoryFields = 8 + 4
	entryFields     = 4
	runFields       = 16 + 4

	summaryInterval = 32       // objects
	maxSummaryBytes = 4 << 20  // repeated directories of one object
	maxRepeatBytes  = 32 << 10 // a directory that the next object repeats
	maxHeadBytes    = 64 << 20 // header and directories that a reader accepts
)

// ErrCorrupt means that an object or a value is malformed or fails its checksum.
var ErrCorrupt = errors.New("corrupt data")

// IsDamage reports whether err means that an object is missing or corrupt.
func IsDamage(err error) bool {
	return errors.Is(err, ErrCorrupt) || errors.Is(err, object.ErrNotFound)
}

var (
	errDirectory = fmt.Errorf("%w: malformed directory", ErrCorrupt)
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
)

// Directory describes the batches of one object.
type Directory struct {
	Number int64
	Blocks []Block
}

// Block describes a range of whole batches.
type Block struct {
	Extent
	Runs []Run
}

// Extent is a checksummed byte range of an object.
type Extent struct {
	Position, Size int64
	CRC            uint32
}

// Run is the batches of one log in a block.
type Run struct {
	Log      LogID
	position int64 // in the block
	headers  []byte
}

// Headers yields the position in the block and the header of each batch. Control
// batches are whole.
func (r Run) Headers() iter.Seq2[int64, record.Batch] {
	return func(yield func(int64, record.Batch) bool) {
		position := r.position
		for rest := record.Batch(r.headers); len(rest) > 0; {
			n := listedSize(rest)
			if !yield(position, rest[:n]) {
				return
			}
			position, rest = position+rest.Size(), rest[n:]
		}
	}
}

// listedSize returns how many bytes of b appear in a directory.
func listedSize(b record.Batch) int64 {
	if b.Control() {
		return b.Size()
	}
	return record.HeaderSize
}

// encodeHead returns the header and directories of an object, and the part of that
// which is its own directory. It sets the positions of d's blocks.
func encodeHead(d Directory, earlier [][]byte) (head, own []byte) {
	head = make([]byte, headerSize)
	for _, raw := range earlier {
		head = append(head, raw...)
	}
	start := len(head)
	head = binary.BigEndian.AppendUint64(head, uint64(d.Number))
	head = append(head, make([]byte, 4+4)...)
	for _, b := range d.Blocks {
		head = appendEntry(head, b)
	}
	own = head[start:]
	binary.BigEndian.PutUint32(own[8:], uint32(len(head)))
	binary.BigEndian.PutUint32(own[directoryFields:], uint32(len(own)-directoryFields-4))

	copy(head, magic)
	binary.BigEndian.PutUint16(head[4:], version)
	binary.BigEndian.PutUint32(head[6:], uint32(len(head)-headerSize))
	binary.BigEndian.PutUint32(head[10:], crc32.Checksum(head[headerSize:], castagnoli))

	position := int64(len(head))
	for i := range d.Blocks {
		d.Blocks[i].Position = position
		position += d.Blocks[i].Size
	}
	return head, own
}

func appendEntry(out []byte, b Block) []byte {
	out = binary.BigEndian.AppendUint32(out, b.CRC)
	out = binary.BigEndian.AppendUint32(out, 0)
	start := len(out)
	for _, r := range b.Runs {
		out = append(out, r.Log.Topic[:]...)
		out = binary.BigEndian.AppendUint32(out, uint32(r.Log.Partition))
		out = binary.BigEndian.AppendUint32(out, uint32(len(r.headers)))
		out = append(out, r.headers...)
	}
	binary.BigEndian.PutUint32(out[start-4:], uint32(len(out)-start))
	return out
}

// headSize returns the size of the header and directories of the object that begins with raw.
func headSize(raw []byte) (int64, error) {
	if len(raw) < headerSize || string(raw[:4]) != magic {
		return 0, fmt.Errorf("%w: not a WAL object", ErrCorrupt)
	}
	if v := binary.BigEndian.Uint16(raw[4:]); v != version {
		return 0, versionError(int(v))
	}
	size := headerSize + int64(binary.BigEndian.Uint32(raw[6:]))
	if size > maxHeadBytes {
		return 0, errDirectory
	}
	return size, nil
}

// decodeHead returns the directories of the object that begins with raw. They alias raw.
func decodeHead(raw []byte) ([]Directory, error) {
	size, err := headSize(raw)
	if err != nil {
		return nil, err
	}
	if int64(len(raw)) < size || crc32.Checksum(raw[headerSize:size], castagnoli) != binary.BigEndian.Uint32(raw[10:]) {
		return nil, fmt.Errorf("%w: the directory is truncated or fails its checksum", ErrCorrupt)
	}
	return decodeDirectories(raw[headerSize:size])
}

func decodeDirectories(raw []byte) (list []Directory, err error) {
	err = split(raw, directoryFields, func(fields, entries []byte) error {
		d := Directory{Number: int64(binary.BigEndian.Uint64(fields))}
		position := int64(binary.BigEndian.Uint32(fields[8:]))
		err := split(entries, entryFields, func(fields, runs []byte) error {
			b := Block{Position: position, CRC: binary.BigEndian.Uint32(fields)}
			err := split(runs, runFields, b.decodeRun)
			d.Blocks, position = append(d.Blocks, b), position+b.Size
			return err
		})
		list = append(list, d)
		return err
	})
	return list, err
}

// decodeRun adds a run to b.
func (b *Block) decodeRun(fields, headers []byte) error {
	id := LogID{kafka.TopicID(fields), int32(binary.BigEndian.Uint32(fields[16:]))}
	b.Runs = append(b.Runs, Run{Log: id, position: b.Size, headers: headers})
	for rest := record.Batch(headers); len(rest) > 0; rest = rest[listedSize(rest):] {
		if len(rest) < record.HeaderSize || rest.Size() < record.HeaderSize || listedSize(rest) > int64(len(rest)) {
			return errDirectory
		}
		if b.Size += rest.Size(); b.Size > math.MaxUint32 {
			return errDirectory
		}
	}
	return nil
}

// split visits a sequence of elements, each of n bytes of fields, a size and a body.
func split(raw []byte, n int, visit func(fields, body []byte) error) error {
	for len(raw) > 0 {
		if len(raw) < n+4 {
			return errDirectory
		}
		end := int64(n) + 4 + int64(binary.BigEndian.Uint32(raw[n:]))
		if end > int64(len(raw)) {
			return errDirectory
		}
		if err := visit(raw[:n], raw[n+4:end]); err != nil {
			return err
		}
		raw = raw[end:]
	}
	return nil
}
