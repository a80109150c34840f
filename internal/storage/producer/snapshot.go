package producer

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
)

// The snapshot format is described in the package comment.
const (
	snapshotVersion = 1
	snapshotHead    = 2 + 4 + 4                        // version, checksum, count
	snapshotEntry   = 8 + 2 + 4 + 8 + 4 + 8 + 4 + 8    // one producer
	olderEntry      = 4 + 4 + 8 + 8 + 8                // one earlier batch
	olderMagic      = uint32('k')<<24 | 'a'<<16 | 5<<8 // begins the second part
	txnHead         = 8 + 8                            // range of the abort markers
	txnEntry        = 8 + 8                            // one producer in the third part
)

var (
	errSnapshot = errors.New("corrupt producer snapshot")
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
)

// saved is a decoded snapshot.
type saved struct {
	producers []savedEntry
	aborts    Range
}

type savedEntry struct {
	*entry
	txnStart int64
}

// Snapshot serializes the state for Restore.
func (p *State) Snapshot() []byte { return p.encode(slices.Collect(p.entries())) }

// SnapshotWithIdleTimes is Snapshot for a log that changes owners. Restore then continues
// the expiration of each producer instead of restarting it.
func (p *State) SnapshotWithIdleTimes() []byte {
	list := slices.Collect(p.entries())
	for e := range p.entries() {
		list = append(list, &entry{id: e.id, lastWrite: e.lastSeen, lastMarker: -1})
	}
	return p.encode(list)
}

func (p *State) encode(list []*entry) []byte {
	out := make([]byte, 0, snapshotHead+4+len(list)*(snapshotEntry+1+olderEntry))
	out = binary.BigEndian.AppendUint16(out, snapshotVersion)
	out = binary.BigEndian.AppendUint32(out, 0)
	out = binary.BigEndian.AppendUint32(out, uint32(len(list)))
	for _, e := range list {
		q := e.last()
		out = binary.BigEndian.AppendUint64(out, uint64(e.id))
		out = binary.BigEndian.AppendUint16(out, uint16(e.epoch))
		out = binary.BigEndian.AppendUint32(out, uint32(q.LastSequence))
		out = binary.BigEndian.AppendUint64(out, uint64(q.NextOffset-1))
		out = binary.BigEndian.AppendUint32(out, uint32(q.NextOffset-1-q.BaseOffset))
		out = binary.BigEndian.AppendUint64(out, uint64(e.lastWrite))
		out = binary.BigEndian.AppendUint32(out, uint32(e.coordinatorEpoch))
		out = binary.BigEndian.AppendUint64(out, uint64(p.open.Start(e.id)))
	}
	out = p.encodeMarkers(encodeOlder(out, list), list)
	binary.BigEndian.PutUint32(out[2:], crc32.Checksum(out[6:], castagnoli))
	return out
}

// encodeOlder appends the second part: all but the last batch of each producer.
func encodeOlder(out []byte, list []*entry) []byte {
	out = binary.BigEndian.AppendUint32(out, olderMagic)
	for _, e := range list {
		older := e.batches[:max(e.n-1, 0)]
		out = append(out, byte(len(older)))
		for _, q := range older {
			out = binary.BigEndian.AppendUint32(out, uint32(q.FirstSequence))
			out = binary.BigEndian.AppendUint32(out, uint32(q.LastSequence))
			out = binary.BigEndian.AppendUint64(out, uint64(q.BaseOffset))
			out = binary.BigEndian.AppendUint64(out, uint64(q.NextOffset))
			out = binary.BigEndian.AppendUint64(out, uint64(q.Timestamp))
		}
	}
	return out
}

// encodeMarkers appends the third part, if the log has had markers.
func (p *State) encodeMarkers(out []byte, list []*entry) []byte {
	if p.aborts == (Range{}) && !slices.ContainsFunc(list, func(e *entry) bool { return e.lastMarker >= 0 }) {
		return out
	}
	out = binary.BigEndian.AppendUint64(out, uint64(p.aborts.First))
	out = binary.BigEndian.AppendUint64(out, uint64(p.aborts.Next))
	for _, e := range list {
		out = binary.BigEndian.AppendUint64(out, uint64(e.lastMarker))
		out = binary.BigEndian.AppendUint64(out, uint64(e.last().Timestamp))
	}
	return out
}

// VerifySnapshot returns the error that State.Restore would return.
func VerifySnapshot(snapshot []byte) error {
	_, err := decodeSnapshot(snapshot)
	return err
}

func decodeSnapshot(raw []byte) (*saved, error) {
	if len(raw) < snapshotHead || binary.BigEndian.Uint16(raw) != snapshotVersion ||
		binary.BigEndian.Uint32(raw[2:]) != crc32.Checksum(raw[6:], castagnoli) {
		return nil, errSnapshot
	}
	count := int64(binary.BigEndian.Uint32(raw[6:]))
	raw = raw[snapshotHead:]
	if int64(len(raw)) < count*snapshotEntry {
		return nil, errSnapshot
	}
	s := &saved{producers: make([]savedEntry, count)}
	for i := range s.producers {
		s.producers[i], raw = decodeEntry(raw), raw[snapshotEntry:]
	}
	if len(raw) < 4 || binary.BigEndian.Uint32(raw) != olderMagic {
		return s, nil // Kafka's snapshots have only the first part
	}
	raw, err := s.decodeOlder(raw[4:])
	if err != nil || len(raw) == 0 {
		return s, err
	}
	return s, s.decodeMarkers(raw)
}

func int32At(raw []byte, at int) int32 { return int32(binary.BigEndian.Uint32(raw[at:])) }
func int64At(raw []byte, at int) int64 { return int64(binary.BigEndian.Uint64(raw[at:])) }

func decodeEntry(raw []byte) savedEntry {
	e := &entry{
		id: int64At(raw, 0), epoch: int16(binary.BigEndian.Uint16(raw[8:])),
		lastWrite: int64At(raw, 26), coordinatorEpoch: int32At(raw, 34), lastMarker: -1,
	}
	if sequence, offset, delta := int32At(raw, 10), int64At(raw, 14), int64(int32At(raw, 22)); offset >= 0 {
		e.push(Batch{
			FirstSequence: int32((int64(sequence) - delta) & 0x7fffffff), LastSequence: sequence,
			BaseOffset: offset - delta, NextOffset: offset + 1, Timestamp: e.lastWrite,
		})
	}
	return savedEntry{e, int64At(raw, 38)}
}

// decodeOlder parses the second part and returns what follows it.
func (s *saved) decodeOlder(raw []byte) ([]byte, error) {
	for _, e := range s.producers {
		if len(raw) == 0 || raw[0] >= RetainedBatches || len(raw) < 1+int(raw[0])*olderEntry || e.n == 0 && raw[0] > 0 {
			return nil, errSnapshot
		}
		count := int(raw[0])
		e.batches[count], e.n, raw = e.batches[0], e.n+count, raw[1:]
		for i := range count {
			e.batches[i] = Batch{int32At(raw, 0), int32At(raw, 4), int64At(raw, 8), int64At(raw, 16), int64At(raw, 24)}
			raw = raw[olderEntry:]
		}
	}
	return raw, nil
}

func (s *saved) decodeMarkers(raw []byte) error {
	if len(raw) != txnHead+len(s.producers)*txnEntry {
		return errSnapshot
	}
	s.aborts = Range{int64At(raw, 0), int64At(raw, 8)}
	for i, e := range s.producers {
		at := txnHead + i*txnEntry
		if e.lastMarker = int64At(raw, at); e.n > 0 {
			e.batches[e.n-1].Timestamp = int64At(raw, at+8)
		}
	}
	return nil
}
