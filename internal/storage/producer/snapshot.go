package producer

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

// The snapshot format is described in the package comment.
const (
	snapshotVersion = 1
	snapshotHead    = 2 + 4 + 4                        // version, checksum, count
	snapshotEntry   = 8 + 2 + 4 + 8 + 4 + 8 + 4 + 8    // one producer
	olderEntry      = 4 + 4 + 8 + 8 + 8                // one earlier batch
	olderMagic      = uint32('k')<<24 | 'a'<<16 | 5<<8 // begins the second part
)

var (
	errSnapshot = errors.New("corrupt producer snapshot")
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
)

// Snapshot serializes the state for Restore.
func (p *State) Snapshot() []byte {
	out := make([]byte, 0, snapshotHead+4+len(p.byID)*(snapshotEntry+1+olderEntry))
	out = binary.BigEndian.AppendUint16(out, snapshotVersion)
	out = binary.BigEndian.AppendUint32(out, 0)
	out = binary.BigEndian.AppendUint32(out, uint32(len(p.byID)))
	for e := p.oldest; e != nil; e = e.newer {
		q := e.last()
		out = binary.BigEndian.AppendUint64(out, uint64(e.id))
		out = binary.BigEndian.AppendUint16(out, uint16(e.epoch))
		out = binary.BigEndian.AppendUint32(out, uint32(q.LastSequence))
		out = binary.BigEndian.AppendUint64(out, uint64(q.NextOffset-1))
		out = binary.BigEndian.AppendUint32(out, uint32(q.NextOffset-1-q.BaseOffset))
		out = binary.BigEndian.AppendUint64(out, uint64(q.Timestamp))
		out = binary.BigEndian.AppendUint32(out, 0xffffffff) // coordinator epoch: none
		out = binary.BigEndian.AppendUint64(out, ^uint64(0)) // first offset of a transaction: none
	}
	out = p.encodeOlder(out)
	binary.BigEndian.PutUint32(out[2:], crc32.Checksum(out[6:], castagnoli))
	return out
}

// encodeOlder appends the second part: all but the last batch of each producer.
func (p *State) encodeOlder(out []byte) []byte {
	out = binary.BigEndian.AppendUint32(out, olderMagic)
	for e := p.oldest; e != nil; e = e.newer {
		out = append(out, byte(e.n-1))
		for _, q := range e.batches[:e.n-1] {
			out = binary.BigEndian.AppendUint32(out, uint32(q.FirstSequence))
			out = binary.BigEndian.AppendUint32(out, uint32(q.LastSequence))
			out = binary.BigEndian.AppendUint64(out, uint64(q.BaseOffset))
			out = binary.BigEndian.AppendUint64(out, uint64(q.NextOffset))
			out = binary.BigEndian.AppendUint64(out, uint64(q.Timestamp))
		}
	}
	return out
}

// VerifySnapshot returns the error that State.Restore would return.
func VerifySnapshot(snapshot []byte) error {
	_, err := decodeSnapshot(snapshot, 0)
	return err
}

// decodeSnapshot parses a snapshot and sets each producer's lastSeen to now.
func decodeSnapshot(raw []byte, now int64) ([]*entry, error) {
	if len(raw) < snapshotHead || binary.BigEndian.Uint16(raw) != snapshotVersion ||
		binary.BigEndian.Uint32(raw[2:]) != crc32.Checksum(raw[6:], castagnoli) {
		return nil, errSnapshot
	}
	count := int64(binary.BigEndian.Uint32(raw[6:]))
	raw = raw[snapshotHead:]
	if int64(len(raw)) < count*snapshotEntry {
		return nil, errSnapshot
	}
	list := make([]*entry, 0, count)
	for range count {
		e := decodeEntry(raw)
		e.lastSeen = now
		list = append(list, e)
		raw = raw[snapshotEntry:]
	}
	return list, decodeOlder(raw, list)
}

func decodeEntry(raw []byte) *entry {
	last := int32(binary.BigEndian.Uint32(raw[10:]))
	next := int64(binary.BigEndian.Uint64(raw[14:])) + 1
	delta := int32(binary.BigEndian.Uint32(raw[22:]))
	e := &entry{id: int64(binary.BigEndian.Uint64(raw)), epoch: int16(binary.BigEndian.Uint16(raw[8:]))}
	e.push(Batch{
		FirstSequence: int32((int64(last) - int64(delta)) & 0x7fffffff), LastSequence: last,
		BaseOffset: next - 1 - int64(delta), NextOffset: next,
		Timestamp: int64(binary.BigEndian.Uint64(raw[26:])),
	})
	return e
}

func decodeOlder(raw []byte, list []*entry) error {
	if len(raw) < 4 || binary.BigEndian.Uint32(raw) != olderMagic {
		return nil // Kafka's snapshots have no second part
	}
	raw = raw[4:]
	for _, e := range list {
		if len(raw) == 0 || raw[0] >= RetainedBatches || len(raw) < 1+int(raw[0])*olderEntry {
			return errSnapshot
		}
		count, last := int(raw[0]), e.last()
		raw, e.n = raw[1:], 0
		for range count {
			e.push(Batch{
				int32(binary.BigEndian.Uint32(raw)), int32(binary.BigEndian.Uint32(raw[4:])),
				int64(binary.BigEndian.Uint64(raw[8:])), int64(binary.BigEndian.Uint64(raw[16:])),
				int64(binary.BigEndian.Uint64(raw[24:])),
			})
			raw = raw[olderEntry:]
		}
		e.push(last)
	}
	return nil
}
