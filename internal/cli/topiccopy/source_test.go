package topiccopy

import (
	"bytes"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage/segment"
)

func FuzzBatches(f *testing.F) {
	first := record.NewBuilder(record.Gzip).Add(1, nil, []byte("a")).Batch()
	second := record.NewMarker(1, 0, record.Marker{}, 2)
	second.Stamp(1, 0)
	f.Add([]byte(slices.Concat(first, second)))
	f.Add([]byte(slices.Concat(first, second[:20])))
	f.Fuzz(func(t *testing.T, data []byte) {
		var scanned []byte
		s := segment.Exported{Data: bytes.NewReader(data), Size: int64(len(data)), Next: 1000}
		err := scanSegment(s, func(b record.Batch) error {
			scanned = append(scanned, b...)
			return nil
		})
		if (err == nil) != bytes.Equal(scanned, data) {
			t.Fatalf("scanned %d of %d bytes with error %v", len(scanned), len(data), err)
		}
		var response fetched
		_, _ = response.decode(&kmsg.FetchResponseTopicPartition{RecordBatches: data})
		if !bytes.HasPrefix(slices.Concat(response.batches...), scanned) {
			t.Fatal("a response lacks batches that a segment has")
		}
	})
}

func TestChecksumCoversEveryField(t *testing.T) {
	a, b := []byte("a"), []byte("b")
	seen := map[uint64]bool{}
	for i, records := range [][]record.Record{
		{{}}, {{}, {}}, {{Timestamp: 1}}, {{Key: a}}, {{Value: a}}, {{Key: []byte{}}}, {{Value: []byte{}}},
		{{Value: a}, {Value: b}}, {{Value: b}, {Value: a}},
		{{Headers: []record.Header{{}}}}, {{Headers: []record.Header{{Key: "a"}}}}, {{Headers: []record.Header{{Value: a}}}},
	} {
		var c checksum
		for _, r := range records {
			c.add(r)
		}
		if seen[c.sum] {
			t.Errorf("case %d has the checksum of an earlier one", i)
		}
		seen[c.sum] = true
	}
}
