package segment

import (
	"bytes"
	"fmt"
	"math"
	"path"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// validSegment returns a segment of three batches.
func validSegment() []byte {
	var all []byte
	for i := range 3 {
		b := batch(2, noon.UnixMilli(), fmt.Sprint("value ", i))
		b.Stamp(int64(2*i), 0)
		all = append(all, b...)
	}
	return all
}

// For any segment content, recovery must keep exactly the valid prefix and accept
// appends after it.
func FuzzRecovery(f *testing.F) {
	f.Add(validSegment(), false)
	f.Add(validSegment()[:100], true)
	f.Add(append(validSegment(), make([]byte, 700)...), false)
	f.Add(append(validSegment(), validSegment()...), false)
	f.Add([]byte{}, true)
	f.Fuzz(func(t *testing.T, raw []byte, strict bool) {
		o := testOptions(vfs.Memory(), "/data")
		kill(openStore(t, o))
		if err := o.FS.MkdirAll("/data/orders-0"); err != nil {
			t.Fatal(err)
		}
		if err := vfs.WriteFile(o.FS, firstSegment, raw); err != nil {
			t.Fatal(err)
		}
		c := defaultConfig()
		c.Strict = strict
		if strict {
			o.StrictTopics = []string{"orders"}
		}
		s := openStore(t, o)
		l := openLog(t, s, c)
		if _, err := l.Read(t.Context(), storage.Read{MaxBytes: 1}); err != nil {
			if strict && kafka.CodeOf(err) == kafka.KafkaStorageError {
				return
			}
			t.Fatal(err)
		}
		end := l.Offsets().End
		if want := endOfValidPrefix(raw); end != want {
			t.Fatalf("log end offset = %d, want %d", end, want)
		}
		if a := appendBatch(t, l, batch(1, 0, "more")); a.BaseOffset != end {
			t.Fatalf("append got offset %d, want %d", a.BaseOffset, end)
		}
		stop(t, s)
		s = openStore(t, o)
		if got := openLog(t, s, c).Offsets().End; got != end+1 {
			t.Fatalf("log end offset after restart = %d, want %d", got, end+1)
		}
		stop(t, s)
	})
}

// endOfValidPrefix returns the offset after the leading valid batches of a segment at
// offset 0. Compaction leaves gaps, so offsets only have to ascend and fit the index.
func endOfValidPrefix(raw []byte) (end int64) {
	for {
		b, rest, err := record.Next(raw)
		if err != nil || b.Check() != nil {
			return end
		}
		last := b.BaseOffset() + int64(b.LastOffsetDelta())
		if b.BaseOffset() < end || last < b.BaseOffset() || last > math.MaxInt32 {
			return end
		}
		end, raw = last+1, rest
	}
}

// No index file content may make a read skip records.
func FuzzIndex(f *testing.F) {
	x := newIndex(0)
	for at, rest := int64(0), validSegment(); len(rest) > 0; {
		b, tail, _ := record.Next(rest)
		x.add(b, at, 1)
		at += b.Size()
		rest = tail
	}
	offsets, times := x.encode()
	f.Add(offsets, times)
	f.Add([]byte{0, 0, 0, 3, 0, 0, 0, 77}, []byte{})
	f.Add(bytes.Repeat([]byte{1}, 80), bytes.Repeat([]byte{2}, 120))
	f.Fuzz(func(t *testing.T, offsets, times []byte) {
		fsys := vfs.Memory()
		s := newStore(testOptions(fsys, "/data"), nop)
		s.metrics = newMetrics(nil)
		if err := fsys.MkdirAll("/data/orders-0"); err != nil {
			t.Fatal(err)
		}
		for name, data := range map[string][]byte{logSuffix: validSegment(), indexSuffix: offsets, timeSuffix: times} {
			if err := vfs.WriteFile(fsys, "/data/orders-0/"+baseName(0)+name, data); err != nil {
				t.Fatal(err)
			}
		}
		l := s.newLog(orders, ordersID)
		l.positions = &positionCache{}
		seg := s.newSegment("/data/orders-0", 0)
		seg.size.Store(int64(len(validSegment())))
		seg.next.Store(6)
		seg.setVisible(seg.size.Load(), 6)
		for offset := range int64(6) {
			for _, maxBytes := range []int{1, 150, 1 << 20} { // one batch, some, all
				r, err := l.slice(seg, storage.Read{Offset: offset, MaxBytes: maxBytes, AtLeast1: true}, false)
				if err != nil {
					t.Fatal(err)
				}
				var buf bytes.Buffer
				if _, err := r.WriteTo(&buf); err != nil {
					t.Fatal(err)
				}
				for want, rest := offset, buf.Bytes(); want < r.next; {
					b, tail, err := record.Next(rest)
					if err != nil || b.BaseOffset() > want || b.NextOffset() <= want {
						t.Fatalf("read of %d bytes, expecting offset %d: error %v, base offset %d", maxBytes, want, err, b.BaseOffset())
					}
					want, rest = b.NextOffset(), tail
				}
				r.Release()
			}
		}
	})
}

// Any accepted checkpoint must survive a round trip.
func FuzzCheckpoint(f *testing.F) {
	f.Add(encodeCheckpoint(nil))
	f.Add(encodeCheckpoint([]*checkpointEntry{
		{id: ordersID, tp: orders, start: 1, recoveryPoint: 2, end: 3, size: 4, epoch: 5, bytes: 6, oldest: 7, bases: []int64{0, 2}},
		{tp: kafka.TopicPartition{Topic: "a-b", Partition: 12}, epoch: -1, oldest: -1},
	}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		for _, data := range [][]byte{raw, withChecksum(raw)} {
			entries, err := decodeCheckpoint(data)
			if err != nil {
				continue
			}
			again, err := decodeCheckpoint(encodeCheckpoint(entries))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(entries, again, cmp.AllowUnexported(checkpointEntry{})); diff != "" {
				t.Fatal(diff)
			}
		}
	})
}

// withChecksum replaces the end of raw with a valid checksum line.
func withChecksum(raw []byte) []byte {
	const tail = len("crc32c 00000000\n")
	body := raw[:max(0, len(raw)-tail)]
	return fmt.Appendf(bytes.Clone(body), "crc32c %08x\n", crc(body))
}

// Covers the parsers of leader epochs, meta.properties, topic IDs and start offsets.
func FuzzSmallFiles(f *testing.F) {
	f.Add(encodeEpochs(storage.Epochs{{Epoch: 0, Start: 0}, {Epoch: 3, Start: 7}}))
	f.Add(properties{format: 2, clusterID: "cluster", nodeID: 1, epoch: 2, created: 3, validatedEpoch: 2}.encode())
	f.Add(encodeMetadata(ordersID))
	f.Add(encodeStart(orders, 5))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if e, err := decodeEpochs(raw); err == nil {
			if again, err := decodeEpochs(encodeEpochs(e)); err != nil || !cmp.Equal(e, again) {
				t.Errorf("%v became %v, %v", e, again, err)
			}
		}
		if p, err := decodeProperties(raw); err == nil && p.epoch >= 0 {
			if found := kafkaEvidence(nil, p.encode()); found != "" {
				t.Errorf("%q is mistaken for Kafka's file: %s", p.encode(), found)
			}
		}
		kafkaEvidence(nil, raw)
		fsys := vfs.Memory()
		for _, name := range []string{metadataFile, startFile} {
			if err := vfs.WriteFile(fsys, path.Join("/", name), raw); err != nil {
				t.Fatal(err)
			}
		}
		readMetadata(fsys, "/")
		if start, err := readStart(fsys, "/"); err == nil && start < 0 {
			t.Errorf("start %d", start)
		}
	})
}
