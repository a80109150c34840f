package record

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"testing"
)

// checkFilter compares Keys and Retain with Records. It reports whether b is valid.
func checkFilter(t *testing.T, b Batch, horizon int64) bool {
	var keys, wantKeys []Key
	keysErr := b.Keys(0, func(k Key) { keys = append(keys, Key{k.Offset, bytes.Clone(k.Bytes), k.Tombstone}) })
	var keep []bool
	var got, want []Record
	for r, err := range b.Records() {
		if err != nil {
			return false
		}
		wantKeys = append(wantKeys, Key{r.Offset, r.Key, r.Value == nil})
		if keep = append(keep, len(keep)%3 != 1); keep[len(keep)-1] {
			want = append(want, r)
		}
	}
	if keysErr != nil || !reflect.DeepEqual(keys, wantKeys) {
		t.Fatalf("%s: Keys differs from Records (error %v)", b.Codec(), keysErr)
	}
	out, err := new(Filter).Retain(b, keep, horizon)
	if err != nil {
		t.Fatal(err)
	}
	for r, recordErr := range out.Records() {
		got, err = append(got, r), errors.Join(err, recordErr)
	}
	if err != nil || !reflect.DeepEqual(got, want) || out.DeleteHorizon() != horizon || out.Codec() != b.Codec() {
		t.Fatalf("%s: Retain changed the records, the codec or the horizon (error %v)", b.Codec(), err)
	}
	for _, out := range []Batch{out, new(Filter).Empty(b)} {
		if err := out.Check(); err != nil || out.NextOffset() != b.NextOffset() || out.LastSequence() != b.LastSequence() {
			t.Fatalf("%s: header changed (error %v)", b.Codec(), err)
		}
	}
	return true
}

func TestFilterPreservesRecords(t *testing.T) {
	for codec := range Zstd + 1 {
		b := NewBuilder(codec).Producer(7, 1, 40).Add(-1, nil, []byte{}).Add(9000, []byte{}, nil)
		for i := range 300 {
			b.Add(int64(5000-i), bytes.Repeat([]byte{byte(i)}, 3*i), nil, Header{"h", []byte("v")})
		}
		b.Add(1, bytes.Repeat([]byte("spans chunks"), 50_000), make([]byte, 600_000))
		if codec == LZ4 {
			b.Add(2, []byte("restarts the decoder"), make([]byte, pooledOutput))
		}
		for _, horizon := range []int64{NoHorizon, 1 << 41} {
			if !checkFilter(t, b.Batch(), horizon) {
				t.Fatalf("%s: invalid test batch", codec)
			}
		}
	}
}

func TestKeysBoundsKeySize(t *testing.T) {
	b := NewBuilder(LZ4).Add(0, make([]byte, pooledWindow+1<<20), nil).Batch()
	if err := b.Keys(pooledWindow, func(Key) {}); !errors.Is(err, errKeySize) {
		t.Errorf("got %v, want %v", err, errKeySize)
	}
}

func FuzzFilter(f *testing.F) {
	for codec := range Zstd + 1 {
		f.Add([]byte(sample(codec).Batch()))
	}
	f.Add([]byte(NewMarker(1, 2, Marker{Commit: true, CoordinatorEpoch: 3}, 4)))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if len(raw) < HeaderSize {
			return
		}
		b := Batch(slices.Clone(raw))
		if m, ok := b.Marker(); ok {
			if again, _ := NewMarker(1, 2, m, 3).Marker(); again != m {
				t.Errorf("marker = %+v, want %+v", again, m)
			}
		}
		if b.seal(); b.Check() == nil && b.Count() > 0 {
			checkFilter(t, b, 1<<41)
		}
	})
}
