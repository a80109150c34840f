package wal

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

func sampleCopies() []Copy {
	batch := func(value string) record.Batch {
		return record.NewBuilder(record.None).Add(1, nil, []byte(value)).Batch()
	}
	return []Copy{{LogID{kafka.TopicID{1}, 2}, batch("a")}, {LogID{kafka.TopicID{3}, 4}, batch("bc")}}
}

func encodeCopies(list []Copy) (value []byte, fits bool) {
	var b CopiesBuilder
	for _, c := range list {
		if !b.Add(c) {
			return nil, false
		}
	}
	return b.Value(), true
}

func withChecksum(body []byte) []byte {
	return binary.BigEndian.AppendUint32(slices.Clone(body), crc32.Checksum(body, castagnoli))
}

func TestCopiesFormat(t *testing.T) {
	list := sampleCopies()
	first, _ := hex.DecodeString("01" + "01000000000000000000000000000000" + "00000002")
	second, _ := hex.DecodeString("03000000000000000000000000000000" + "00000004")
	stored := withChecksum(slices.Concat(first, list[0].Batch, second, list[1].Batch))
	if got, _ := encodeCopies(list); !bytes.Equal(got, stored) {
		t.Errorf("got the value %x, want %x", got, stored)
	}
	got, err := DecodeCopies(stored)
	if diff := cmp.Diff(list, got); diff != "" || err != nil {
		t.Errorf("error %v, copies (-want +got):\n%s", err, diff)
	}
	if got, want := CopiesKey("abc", 7, 12), "fast/abc/00000000000000000007-00000000000000000012"; got != want {
		t.Errorf("got the key %s, want %s", got, want)
	}
	op := DeleteCopies("abc", 5, 7)
	for key, want := range map[string]bool{
		CopiesKey("abc", 4, 1<<62): false, CopiesKey("abc", 5, 1): true, CopiesKey("abc", 7, 1<<62): true, CopiesKey("abc", 8, 1): false,
	} {
		if got := op.Key <= key && key < op.End; got != want {
			t.Errorf("the range of objects 5 to 7 has %s: got %v, want %v", key, got, want)
		}
	}
}

func TestEachDamageOfCopiesIsReported(t *testing.T) {
	value, _ := encodeCopies(sampleCopies())
	body := value[:len(value)-crc32.Size]
	damaged := [][]byte{withChecksum(slices.Concat([]byte{2}, body[1:])), withChecksum(body[:10]), withChecksum(body[:len(body)-1])}
	for i := range value {
		flipped := slices.Clone(value)
		flipped[i] ^= 1
		damaged = append(damaged, flipped, value[:i])
	}
	for _, v := range damaged {
		if _, err := DecodeCopies(v); !IsDamage(err) {
			t.Errorf("%x: got %v, want damage", v, err)
		}
	}
}

func FuzzDecodeCopies(f *testing.F) {
	value, _ := encodeCopies(sampleCopies())
	f.Add(value[:len(value)-crc32.Size])
	f.Fuzz(func(t *testing.T, body []byte) {
		for _, value := range [][]byte{body, withChecksum(body)} {
			list, err := DecodeCopies(value)
			if err != nil && !errors.Is(err, ErrCorrupt) {
				t.Fatalf("got %v, want damage", err)
			}
			if again, fits := encodeCopies(list); len(list) > 0 && fits && !bytes.Equal(again, value) {
				t.Fatalf("%x was encoded again as %x", value, again)
			}
		}
	})
}
