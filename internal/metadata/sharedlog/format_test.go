package sharedlog

import (
	"bytes"
	"encoding/hex"
	"testing"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
)

// Every release must read these bytes.
func TestReadsVersion1(t *testing.T) {
	simulate(t, func(t *testing.T, s stores) {
		decode := func(text string) []byte {
			data, err := hex.DecodeString(text)
			must(t, err)
			return data
		}
		s.change(
			kv.Put("meta-end", decode("0100000000000000020000000000000005000000000000000700000000000000090000000000000003000000000000010366b34223")),
			kv.Put("meta/00000000000000000007", decode("0103aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa1350e2ed")),
			kv.Put("meta/00000000000000000008", decode("0100bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb74776f8ba55551")),
		)
		for _, name := range []string{
			"meta/00000000000000000002-00000000000000000007-aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
			"image/00000000000000000002-00000000000000000008-copy",
		} {
			must(t, object.Write(t.Context(), s.bucket, name, decode("016f6e65dfd2f0ec")))
		}
		c := s.open()
		must(t, c.add("three"))
		c.expect("one two three")
		if got, err := s.saved(); got != "one" {
			t.Errorf("got copy %q and error %v, want one", got, err)
		}
	})
}

func FuzzDecode(f *testing.F) {
	for _, value := range [][]byte{Head{Generation: 1, End: 1}.encode(), entry{payload: []byte("one")}.encode()} {
		body, _ := unwrap(value)
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if payloads, err := decodeJournal(data); err == nil && 4*len(payloads)+len(bytes.Join(payloads, nil)) != len(data) {
			t.Errorf("journal %x is decoded as %x", data, payloads)
		}
		for _, value := range [][]byte{data, wrap(data)} {
			if h, err := decodeHead(value); err == nil && !bytes.Equal(h.encode(), value) {
				t.Errorf("head %x is encoded as %x", value, h.encode())
			}
			if e, err := decodeEntry(value); err == nil && !e.has(flagInBucket) && !bytes.Equal(e.encode(), value) {
				t.Errorf("entry %x is encoded as %x", value, e.encode())
			}
		}
	})
}
