package integration

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

// legacyMessageSet encodes one message with magic 0 or 1.
func legacyMessageSet(magic byte, value []byte) []byte {
	body := []byte{magic, 0}
	if magic == 1 {
		body = binary.BigEndian.AppendUint64(body, uint64(time.Now().UnixMilli()))
	}
	body = append(body, 0xff, 0xff, 0xff, 0xff) // no key
	body = append(binary.BigEndian.AppendUint32(body, uint32(len(value))), value...)
	message := binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(body))
	message = append(message, body...)
	set := binary.BigEndian.AppendUint64(nil, 0)
	set = binary.BigEndian.AppendUint32(set, uint32(len(message)))
	return append(set, message...)
}

// Every Produce version rejects legacy message sets (KIP-724) and anything else that is
// not exactly one record batch.
func TestProduceRequiresOneRecordBatch(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	id := p.newTopic("t")
	good := batch(20)
	moved := batch(20)
	moved.Stamp(1, -1)
	for name, records := range map[string]record.Batch{
		"magic 0":                  legacyMessageSet(0, []byte("a value that is long enough to be one")),
		"magic 1":                  legacyMessageSet(1, []byte("a value that is long enough to be one")),
		"magic 1, two":             slices.Concat(legacyMessageSet(1, make([]byte, 50)), legacyMessageSet(1, make([]byte, 50))),
		"magic 1, short":           legacyMessageSet(1, nil),
		"batch and legacy message": slices.Concat(good, legacyMessageSet(1, make([]byte, 50))),
		"two batches":              slices.Concat(good, good),
		"a batch and a byte":       slices.Concat(good, []byte{0}),
		"truncated batch":          good[:len(good)-1],
		"nothing":                  {},
		"nonzero base offset":      moved,
		"header only":              good[:61],
		"offset and length only":   good[:12],
	} {
		t.Run(name, func(t *testing.T) {
			p.t = t
			for version := int16(3); version <= 13; version++ {
				req := produceRequest("t", 1, records)
				req.TopicData[0].TopicID = id
				result := p.produceOne(version, req)
				if result.ErrorCode != kafka.InvalidRecord || result.BaseOffset != -1 {
					t.Errorf("version %d: %s at offset %d, want INVALID_RECORD at -1", version, result.ErrorCode, result.BaseOffset)
				}
			}
		})
	}
	p.t = t
	if got := endOffset(p, "t"); got != 0 {
		t.Errorf("%d records were stored, want 0", got)
	}
}
