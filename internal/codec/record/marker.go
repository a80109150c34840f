package record

import "encoding/binary"

// The key of a control record is a version and a type of 16 bits each. The value
// of a marker is a 16-bit version and the coordinator epoch.
const (
	controlKeySize  = 4
	markerValueSize = 6

	controlAbort  = 0
	controlCommit = 1
)

// Marker is the content of the control batch that ends a transaction (KIP-98).
type Marker struct {
	Commit           bool
	CoordinatorEpoch int32
}

// NewMarker returns a control batch that holds m, with a timestamp in ms.
func NewMarker(producerID int64, epoch int16, m Marker, ts int64) Batch {
	var key [controlKeySize]byte
	var value [markerValueSize]byte
	if m.Commit {
		binary.BigEndian.PutUint16(key[2:], controlCommit)
	}
	binary.BigEndian.PutUint32(value[2:], uint32(m.CoordinatorEpoch))
	b := NewBuilder(None).Producer(producerID, epoch, -1)
	b.attributes = attrTransactional | attrControl
	return b.Add(ts, key[:], value[:]).Batch()
}

// Marker decodes a transaction marker. It needs the whole batch, and returns
// false for any other kind of batch.
func (b Batch) Marker() (Marker, bool) {
	if !b.Control() || b.Codec() != None {
		return Marker{}, false
	}
	if _, err := parseRecord(b[HeaderSize:], new(recordInfo)); err != nil {
		return Marker{}, false
	}
	key, value, _ := contents(b[HeaderSize:])
	if len(key) < controlKeySize || len(value) < markerValueSize {
		return Marker{}, false
	}
	kind := binary.BigEndian.Uint16(key[2:])
	m := Marker{Commit: kind == controlCommit, CoordinatorEpoch: int32(binary.BigEndian.Uint32(value[2:]))}
	return m, kind == controlCommit || kind == controlAbort
}
