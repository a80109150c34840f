package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"reflect"
	"strings"
	"testing"

	"kaasd/internal/storage"
	"kaasd/internal/storage/object"
)

const (
	goldenSegment  = "log/BwAAAAAAAAAAAAAAAAAAAA/0/1-1-broker.segment"
	goldenManifest = "log/BwAAAAAAAAAAAAAAAAAAAA/0/1-2-broker.manifest"
)

// golden returns an object in format version 1. These files must never change.
func golden(t testing.TB, suffix string) []byte {
	data, err := os.ReadFile("testdata/version1" + suffix)
	must(t, err)
	return data
}

func withChecksum(body []byte) []byte {
	return binary.BigEndian.AppendUint32(bytes.Clone(body), crc32.Checksum(body, castagnoli))
}

func withoutChecksum(raw []byte) []byte { return raw[:len(raw)-crc32.Size] }

func TestVersion1(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(3), transactional(1, "a", "aborted"), transactional(2, "b", "open"), marker(1, false))
		for name, suffix := range map[string]string{goldenSegment: segmentSuffix, goldenManifest: manifestSuffix} {
			written, err := object.Read(t.Context(), f.objects, name)
			must(t, err)
			equal(t, name, written, golden(t, suffix))
		}
		f.restart()
		f.verify()
		s, err := f.read(0, storage.MissWait)
		f.take(s, err)
		equal(t, "aborted", s.Aborted, []storage.AbortedTxn{{ProducerID: 1, FirstOffset: 1, LastOffset: 3, LastStable: 2}})
	})
}

func TestNewerVersionIsNotDamage(t *testing.T) {
	_, err := decodeManifest(withChecksum([]byte{formatVersion + 1}))
	if err == nil || IsDamage(err) || !strings.Contains(err.Error(), "format version 2 is not supported") {
		t.Errorf("got %v, want an error that names the version", err)
	}
}

func TestEveryManifestByteIsChecked(t *testing.T) {
	raw := golden(t, manifestSuffix)
	for i := range raw {
		flipped := bytes.Clone(raw)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, raw[:i]} {
			if _, err := decodeManifest(damaged); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("byte %d: got %v, want ErrCorrupt", i, err)
			}
		}
	}
}

func FuzzManifest(f *testing.F) {
	f.Add(withoutChecksum(golden(f, manifestSuffix)))
	f.Fuzz(func(t *testing.T, body []byte) {
		m, err := decodeManifest(withChecksum(body))
		if err != nil {
			return
		}
		if again, err := decodeManifest(encode(m.fields)); err != nil || !reflect.DeepEqual(again, m) {
			t.Errorf("got %+v and error %v after a round trip, want %+v", again, err, m)
		}
	})
}

func FuzzSegment(f *testing.F) {
	m, err := decodeManifest(golden(f, manifestSuffix))
	must(f, err)
	raw, s := golden(f, segmentSuffix), m.segments[0]
	f.Add(raw[:s.size], withoutChecksum(raw[s.size:]))
	f.Fuzz(func(t *testing.T, batches, body []byte) {
		x, err := decodeIndex(withChecksum(body), s)
		if err != nil {
			return
		}
		var copied bytes.Buffer
		if _, err := copyBlock(&copied, bytes.NewReader(batches), x.blocks[0]); err == nil {
			equal(t, "verified block", copied.Bytes(), raw[:s.size])
		}
	})
}

func FuzzParseName(f *testing.F) {
	f.Add(goldenSegment)
	f.Add(goldenManifest)
	f.Add("log/BwAAAAAAAAAAAAAAAAAAAA/0/01-x-.txt")
	f.Fuzz(func(t *testing.T, text string) {
		if name, err := ParseName(text); err == nil && (name.Epoch() < 0 || !strings.HasPrefix(text, TopicPrefix(name.Log.Topic))) {
			t.Errorf("%q was parsed as %+v", text, name)
		}
	})
}
