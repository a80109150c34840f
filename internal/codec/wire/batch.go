package wire

import (
	"encoding/binary"
	"fmt"

	"kaasd/internal/codec"
	"kaasd/internal/codec/record"
)

// expandRecords adds batch nodes to every records field in the subtree n.
func expandRecords(n *codec.Node) {
	for _, child := range n.Children {
		expandRecords(child)
	}
	raw, ok := n.Value.(codec.Raw)
	if !ok || n.Null {
		return
	}
	at := n.Offset + n.Size - len(raw)
	for i := 0; len(raw) > 0; i++ {
		node, size := batchNode(raw, at, i)
		n.Children = append(n.Children, node)
		raw, at = raw[size:], at+size
	}
}

// batchNode decodes the first batch of b, located at frame offset at, and returns its
// node and size. If that is not a complete magic 2 batch, all of b is shown as raw
// bytes.
func batchNode(b []byte, at, i int) (*codec.Node, int) {
	batch, _, err := record.Next(b)
	if err == nil && batch.Magic() != record.Magic2 {
		err = fmt.Errorf("unsupported magic %d", batch.Magic())
	}
	if err != nil {
		return &codec.Node{
			Name: "undecoded", Type: "bytes", Value: b, Note: err.Error(), Offset: at, Size: len(b),
			About: "not a complete magic 2 record batch",
		}, len(b)
	}
	n := &codec.Node{Name: fmt.Sprintf("RecordBatch[%d]", i), Type: "struct", Offset: at, Size: len(batch), About: "one record batch, magic 2"}
	n.Children = headerNodes(batch, at)
	n.Children = append(n.Children, recordNodes(batch, at+record.HeaderSize)...)
	return n, len(batch)
}

// headerNodes decodes the 61-byte batch header.
func headerNodes(b record.Batch, at int) []*codec.Node {
	var list []*codec.Node
	off := 0
	add := func(name, kind string, size int, value any, note, about string) {
		list = append(list, &codec.Node{Name: name, Type: kind, Value: value, Note: note, Offset: at + off, Size: size, About: about})
		off += size
	}
	add("base_offset", "int64", 8, b.BaseOffset(), "", "offset of the first record, set by the broker")
	add("batch_length", "int32", 4, b.Size()-record.LogOverhead, "", "bytes after this field")
	add("partition_leader_epoch", "int32", 4, b.LeaderEpoch(), "", "leader epoch at append time, set by the broker")
	add("magic", "int8", 1, b.Magic(), "", "record format version")
	add("crc", "uint32", 4, b.CRC(), crcNote(b), "CRC-32C of everything after this field")
	add("attributes", "int16", 2, b.Attributes(), attributesNote(b), "compression, timestamp type, transactional and control flags")
	add("last_offset_delta", "int32", 4, b.LastOffsetDelta(), "", "last record's offset relative to base_offset")
	add("base_timestamp", "int64", 8, b.BaseTimestamp(), "", "base for the timestamp deltas, in ms")
	add("max_timestamp", "int64", 8, b.MaxTimestamp(), "", "largest timestamp of the records, in ms")
	add("producer_id", "int64", 8, b.ProducerID(), "", "producer ID; -1: not idempotent")
	add("producer_epoch", "int16", 2, b.ProducerEpoch(), "", "producer epoch; -1: none")
	add("base_sequence", "int32", 4, b.BaseSequence(), "", "sequence number of the first record; -1: none")
	add("records_count", "int32", 4, b.Count(), "", "records in the batch")
	return list
}

func crcNote(b record.Batch) string {
	if sum := b.Sum(); sum != b.CRC() {
		return fmt.Sprintf("0x%08x, invalid: computed 0x%08x", b.CRC(), sum)
	}
	return fmt.Sprintf("0x%08x, valid", b.CRC())
}

func attributesNote(b record.Batch) string {
	note := b.Codec().String() + ", create time"
	if b.AppendTime() {
		note = b.Codec().String() + ", append time"
	}
	if b.Transactional() {
		note += ", transactional"
	}
	if b.Control() {
		note += ", control"
	}
	return note
}

// maxDecompressed limits the decompressed size of a batch, in bytes.
const maxDecompressed = 64 << 20

// recordNodes decodes the records at frame offset at. In a compressed batch, node
// offsets refer to the decompressed data.
func recordNodes(b record.Batch, at int) []*codec.Node {
	data := []byte(b[record.HeaderSize:])
	if b.Codec() == record.None {
		return newRecordReader(data, at).nodes(int(b.Count()))
	}
	n := &codec.Node{
		Name: "compressed", Type: "bytes", Value: data, Offset: at, Size: len(data),
		About: "the records, compressed with " + b.Codec().String(),
	}
	raw, err := record.Decompress(b.Codec(), data, maxDecompressed)
	if err != nil {
		n.Note = err.Error()
		return []*codec.Node{n}
	}
	n.Note = fmt.Sprintf("%d bytes decompressed; nested offsets refer to the decompressed data", len(raw))
	n.Children = newRecordReader(raw, 0).nodes(int(b.Count()))
	return []*codec.Node{n}
}

// recordReader builds a node for each field of a record.
type recordReader struct {
	b      []byte
	off    int
	base   int
	parent *codec.Node // parent of new nodes
	bad    bool
}

func newRecordReader(b []byte, base int) *recordReader {
	return &recordReader{b: b, base: base}
}

// nodes decodes up to count records and shows any remainder as raw bytes.
func (r *recordReader) nodes(count int) []*codec.Node {
	list := &codec.Node{}
	for i := 0; i < count && r.off < len(r.b) && !r.bad; i++ {
		n := &codec.Node{Name: fmt.Sprintf("Record[%d]", i), Type: "struct", Offset: r.base + r.off}
		list.Children = append(list.Children, n)
		r.parent = n
		r.record()
		n.Size = r.base + r.off - n.Offset
	}
	if r.parent = list; r.off < len(r.b) {
		r.add("undecoded", "bytes", len(r.b)-r.off, r.b[r.off:], "bytes that could not be decoded as records")
	}
	return list.Children
}

func (r *recordReader) add(name, kind string, size int, value any, about string) {
	r.parent.Children = append(r.parent.Children, &codec.Node{
		Name: name, Type: kind, Value: value, Offset: r.base + r.off, Size: size, About: about,
	})
	r.off += size
}

func (r *recordReader) record() {
	length := r.varint("length", "bytes of the record after this field")
	end := r.off + int(length)
	if r.bad = r.bad || length < 1 || end > len(r.b); r.bad {
		return
	}
	r.add("attributes", "int8", 1, int8(r.b[r.off]), "unused")
	r.varint("timestamp_delta", "relative to base_timestamp, in ms")
	r.varint("offset_delta", "relative to base_offset")
	r.field("key", "key of the record; null: none")
	r.field("value", "value of the record; null: a tombstone")
	count := r.varint("headers_count", "number of record headers")
	for i := int64(0); i < count && !r.bad; i++ {
		r.field(fmt.Sprintf("header_key[%d]", i), "name of the header")
		r.field(fmt.Sprintf("header_value[%d]", i), "value of the header; null: none")
	}
	r.bad = r.bad || r.off != end
}

// varint decodes a zigzag varint.
func (r *recordReader) varint(name, about string) int64 {
	v, n := binary.Varint(r.b[min(r.off, len(r.b)):])
	if r.bad = r.bad || n <= 0; r.bad {
		return 0
	}
	r.add(name, "varint", n, v, about)
	return v
}

// field decodes length-prefixed bytes; length -1 is null.
func (r *recordReader) field(name, about string) {
	n := r.varint(name+"_length", "")
	if r.bad = r.bad || n > int64(len(r.b)-r.off); r.bad || n < 0 {
		return
	}
	r.add(name, "bytes", int(n), r.b[r.off:r.off+int(n)], about)
}
