package codec_test

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// chunkSize bounds a chunk, excluding its last element.
const chunkSize = 64 << 10

// recordingWriter buffers its input and tracks the longest write.
type recordingWriter struct {
	bytes.Buffer
	longest int
	err     error // returned after 100 KiB
}

func (w *recordingWriter) Write(p []byte) (int, error) {
	if w.err != nil && w.Len() > 100<<10 {
		return 0, w.err
	}
	w.longest = max(w.longest, len(p))
	return w.Buffer.Write(p)
}

// items returns n items with tagged fields and keys of varying length.
func items(n int) []item {
	all := make([]item, n)
	for i := range all {
		all[i] = item{Key: strings.Repeat("k", i%300), Extra: []item{{Key: "x"}, {Key: strings.Repeat("y", i%200)}}}
	}
	return all
}

func longOrder(n, raw int) *order {
	epoch := int64(7)
	return &order{
		Name: "n", Raw: bytes.Repeat([]byte("r"), raw), Items: items(n), More: items(n / 2), Numbers: make([]int32, 10), Words: []string{"w"},
		Leader: &item{Key: "l", Extra: items(n / 3)}, Epoch: &epoch, // tagged fields cannot be split
	}
}

func TestChunkedMatchesBuffered(t *testing.T) {
	for _, c := range []struct {
		name    string
		m       *order
		chunked bool
		inTags  int // bytes of the longest tag
	}{
		{"empty", &order{}, false, 0},
		{"short", longOrder(10, 10), false, 0},
		{"below threshold", longOrder(0, 63<<10), false, 0},
		{"long", longOrder(3000, 10), true, 400 << 10},
		{"long bytes", longOrder(10, 8<<20), true, 8 << 20},
		{"both", longOrder(5000, 1<<20), true, 1 << 20},
	} {
		for version := range int16(2) {
			for _, flexible := range []bool{false, true} {
				whole, err := codec.EncodeResponse(7, version, flexible, flexible, c.m)
				if err != nil {
					t.Fatal(err)
				}
				var want, got recordingWriter
				if _, err := whole.WriteTo(&want); err != nil {
					t.Fatal(err)
				}
				f, err := codec.EncodeResponseChunked(7, version, flexible, flexible, c.m)
				if err != nil {
					t.Fatal(err)
				}
				n, err := f.WriteTo(&got)
				if err != nil || int(n) != want.Len() || f.Size() != want.Len() || !bytes.Equal(got.Bytes(), want.Bytes()) {
					t.Errorf("%s, version %d, flexible %v: wrote %d bytes, want %d; Size = %d, error %v", c.name, version, flexible, n, want.Len(), f.Size(), err)
				}
				if limit := max(c.inTags, 1<<10) + chunkSize; c.chunked && got.longest > limit || c.chunked == (got.longest == want.Len()) {
					t.Errorf("%s, version %d, flexible %v: largest chunk is %d of %d bytes, want at most %d", c.name, version, flexible, got.longest, want.Len(), limit)
				}
				whole.Release()
				f.Release()
			}
		}
	}
}

func TestChunkedWriteErrors(t *testing.T) {
	errWrite := errors.New("gone")
	m := longOrder(5000, 10)
	f, err := codec.EncodeResponseChunked(7, 1, true, true, m)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Release()
	if _, err := f.WriteTo(&recordingWriter{err: errWrite}); !errors.Is(err, errWrite) {
		t.Errorf("failing writer: got %v", err)
	}
	m.Items = m.Items[1:]
	if _, err := f.WriteTo(io.Discard); !errors.Is(err, io.ErrShortWrite) {
		t.Errorf("modified response: got %v", err)
	}
	m.Items[0].Key = strings.Repeat("k", 1<<15)
	if _, err := f.WriteTo(io.Discard); err == nil {
		t.Error("WriteTo succeeded with an oversized string")
	}
}

// The size limit is checked before any byte is written.
func TestChunkedRejectsOversizedFrame(t *testing.T) {
	m, key := &order{Items: make([]item, 1<<16+8)}, strings.Repeat("k", 1<<15-1)
	for i := range m.Items {
		m.Items[i].Key = key
	}
	if _, err := codec.EncodeResponseChunked(7, 1, true, true, m); err == nil || !strings.Contains(err.Error(), "exceeds the protocol limit") {
		t.Errorf("got %v", err)
	}
}

// Record source positions would not survive the second encoding pass.
func TestChunkedRejectsRecordSources(t *testing.T) {
	s := &source{text: "records"}
	if _, err := codec.EncodeResponseChunked(7, 1, true, true, &order{Records: codec.Records{Source: s}}); err == nil {
		t.Error("chunked encoding accepted a record source")
	}
	if s.released != 1 {
		t.Errorf("the source was released %d times", s.released)
	}
	if _, err := codec.EncodeRequest(codec.RequestHeader{Key: kafka.KeyProduce}, true, longOrder(5000, 10)); err != nil {
		t.Errorf("a long request: %v", err)
	}
}
