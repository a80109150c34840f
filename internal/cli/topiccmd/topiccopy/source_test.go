package topiccopy

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

type segmentFile struct {
	vfs.File
	data []byte
}

func (f segmentFile) ReadAt(p []byte, at int64) (int, error) {
	return bytes.NewReader(f.data).ReadAt(p, at)
}

func FuzzBatches(f *testing.F) {
	first := record.NewBuilder(record.Gzip).Add(1, nil, []byte("a")).Batch()
	second := record.NewMarker(1, 0, record.Marker{}, 2)
	second.Stamp(1, 0)
	f.Add([]byte(slices.Concat(first, second)))
	f.Add([]byte(slices.Concat(first, second[:20])))
	f.Fuzz(func(t *testing.T, data []byte) {
		var scanned []byte
		s := segment.Exported{Data: segmentFile{data: data}, Size: int64(len(data)), Next: 1000}
		err := s.Scan(func(b record.Batch) error {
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
		{{}}, {{}, {}}, {{Offset: 1}}, {{Timestamp: 1}}, {{Key: a}}, {{Value: a}}, {{Key: []byte{}}}, {{Value: []byte{}}},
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

func batchAt(offset int64, builder *record.Builder) record.Batch {
	b := builder.Add(1, nil, []byte("value")).Batch()
	b.Stamp(offset, 0)
	return b
}

func TestSegmentWithDamageOutsideTheChecksum(t *testing.T) {
	at := func(offset int64) record.Batch { return batchAt(offset, record.NewBuilder(record.None)) }
	long := at(1)
	long[9]++ // in the length
	for want, second := range map[string]record.Batch{"offset 0 is out": at(0), "offset 2 is out": at(2), "batch needs": long} {
		data := slices.Concat(at(0), second)
		s := segment.Exported{Data: segmentFile{data: data}, Size: int64(len(data)), Next: 2}
		err := s.Scan(func(record.Batch) error { return nil })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestResponseMayBeCutButNotDamaged(t *testing.T) {
	b := batchAt(0, record.NewBuilder(record.None))
	response := &kmsg.FetchResponseTopicPartition{RecordBatches: slices.Concat(b, b[:len(b)-1])}
	var f fetched
	if next, err := f.decode(response); next != 1 || err != nil {
		t.Errorf("cut: got offset %d and error %v, want 1 and none", next, err)
	}
	response.RecordBatches[len(b)-2]++
	if _, err := f.decode(response); err == nil || len(f.batches) > 0 {
		t.Errorf("damaged: got %d batches and error %v, want only an error", len(f.batches), err)
	}
}

func TestNestedAbortedTransactionsAreDropped(t *testing.T) {
	var got []int64
	inMarkerOrder := []storage.AbortedTxn{{ProducerID: 2, FirstOffset: 1}, {ProducerID: 1, FirstOffset: 0}}
	visit := onlyCommitted(inMarkerOrder, func(b record.Batch) error {
		got = append(got, b.BaseOffset())
		return nil
	})
	of := func(id int64) *record.Builder { return record.NewBuilder(record.None).Producer(id, 0, 0) }
	for offset, builder := range []*record.Builder{of(1).Transactional(), of(2).Transactional(), of(3).Transactional(), of(1)} {
		_ = visit(batchAt(int64(offset), builder))
	}
	if want := []int64{2, 3}; !slices.Equal(got, want) {
		t.Errorf("got the offsets %v, want %v", got, want)
	}
}
