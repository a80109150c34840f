package server

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"
)

// ranges is a Payload of headers, each followed by a file range.
type ranges struct {
	file      *os.File
	heads     [][]byte
	sizes     []int
	sizeError int // added to the true size
	sent      *atomic.Int32
}

func (p *ranges) Size() int {
	n := p.sizeError
	for i := range p.heads {
		n += len(p.heads[i]) + p.sizes[i]
	}
	return n
}

// WriteTo uses SendFile and falls back to copying.
func (p *ranges) WriteTo(w io.Writer) (int64, error) {
	pos := int64(0)
	for i, head := range p.heads {
		if _, err := w.Write(head); err != nil {
			return 0, err
		}
		size := int64(p.sizes[i])
		_, err := w.(*responseWriter).SendFile(p.file.Fd(), pos, size)
		switch {
		case errors.Is(err, errors.ErrUnsupported):
			_, err = io.Copy(struct{ io.Writer }{w}, io.NewSectionReader(p.file, pos, size))
		case err == nil:
			p.sent.Add(1)
		}
		if err != nil {
			return 0, err
		}
		pos += size
	}
	return int64(p.Size()), nil
}

func (p *ranges) Release() {}

// fileOf is a file of random bytes.
func fileOf(t testing.TB, size int) (*os.File, []byte) {
	t.Helper()
	data := make([]byte, size)
	rng := rand.NewChaCha8([32]byte{1})
	rng.Read(data)
	name := filepath.Join(t.TempDir(), "segment")
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f, data
}

// respondWith returns a handler that always responds with p.
func respondWith(p Payload) *handler {
	return &handler{serve: func(context.Context, *Request) (Response, error) { return Response{Payload: p, Alone: true}, nil }}
}

// mixedRanges returns a payload with ranges of various sizes, and its expected body.
func mixedRanges(t *testing.T, sent *atomic.Int32) (*ranges, []byte) {
	t.Helper()
	f, data := fileOf(t, 12<<20)
	p := &ranges{file: f, sent: sent}
	var want []byte
	pos := 0
	for i, size := range []int{1, 100, 70_000, 5 << 20, 0, 4 << 20} {
		p.heads = append(p.heads, bytes.Repeat([]byte{byte('a' + i)}, 4+50*i))
		p.sizes = append(p.sizes, size)
		want = append(append(want, p.heads[i]...), data[pos:pos+size]...)
		pos += size
	}
	frame := framed(want[4:])
	copy(p.heads[0], frame[:4])
	return p, frame[4:]
}

func TestSendFileKeepsOrder(t *testing.T) {
	var sent atomic.Int32
	p, want := mixedRanges(t, &sent)
	h := respondWith(p)
	var work atomic.Int64
	h.sent = func(d time.Duration) { work.Add(int64(d)) }
	r := start(t, testOptions(), h)
	c := r.dial()
	for range 3 {
		c.send(framed([]byte("fetch")))
		if got := c.receive(); !bytes.Equal(got, want) {
			t.Fatal("the bytes differ")
		}
	}
	eventually(t, "every range is sent", func() bool { return int(sent.Load()) == 3*len(p.sizes) })
	var heads time.Duration
	for _, head := range p.heads {
		heads += maxWork(writeWork, len(head))
	}
	eventually(t, "sendfile time is charged", func() bool { return time.Duration(work.Load()) > 3*heads })
}

func TestSendFileRequiresTCPSocket(t *testing.T) {
	var sent atomic.Int32
	p, want := mixedRanges(t, &sent)
	bubble(t, testOptions(), respondWith(p), func(t *testing.T, r *testServer) {
		c := r.pipe()
		c.send(framed([]byte("fetch")))
		if got := c.receive(); !bytes.Equal(got, want) {
			t.Error("the bytes differ")
		}
	})
	if n := sent.Load(); n != 0 {
		t.Errorf("%d ranges were sent", n)
	}
}

func TestSendFileReportsUnsupportedFile(t *testing.T) {
	dir, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	result := make(chan error, 1)
	r := start(t, testOptions(), respondWith(&unsendable{dir, result}))
	c := r.dial()
	c.send(framed([]byte("fetch")))
	if got := c.receive(); string(got) != "instead" {
		t.Errorf("got %q", got)
	}
	if err := <-result; !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("SendFile of a directory returned %v, want ErrUnsupported", err)
	}
}

// unsendable calls SendFile on a file that does not support it.
type unsendable struct {
	file   *os.File
	result chan error
}

func (p *unsendable) Size() int { return 11 }

func (p *unsendable) WriteTo(w io.Writer) (int64, error) {
	_, err := w.(*responseWriter).SendFile(p.file.Fd(), 0, 7)
	p.result <- err
	n, err := w.Write(framed([]byte("instead")))
	return int64(n), err
}

func (p *unsendable) Release() {}

func TestFailedSendClosesConnection(t *testing.T) {
	f, _ := fileOf(t, 8<<20)
	for name, p := range map[string]*ranges{
		"a file that ends early":              {file: f, heads: [][]byte{make([]byte, 4)}, sizes: []int{9 << 20}},
		"more than the response's size":       {file: f, heads: [][]byte{make([]byte, 4)}, sizes: []int{100}, sizeError: -1},
		"less than the response's size":       {file: f, heads: [][]byte{make([]byte, 4)}, sizes: []int{100}, sizeError: 1},
		"client does not read":                {file: f, heads: [][]byte{make([]byte, 4), make([]byte, 4)}, sizes: []int{8 << 20, 0}},
		"client stalls after the first range": {file: f, heads: [][]byte{make([]byte, 4), make([]byte, 4), make([]byte, 4)}, sizes: []int{1 << 10, 7 << 20, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			p.sent = new(atomic.Int32)
			h := respondWith(p)
			o := testOptions()
			o.WriteTimeout = 20 * time.Millisecond
			r := start(t, o, h)
			c := r.dial()
			_ = c.Conn.(interface{ SetReadBuffer(int) error }).SetReadBuffer(4 << 10)
			c.send(framed([]byte("fetch")))
			eventually(t, "the connection ends", func() bool { return h.ended.Load() == 1 })
		})
	}
}

// BenchmarkFile compares sendfile with copying.
func BenchmarkFile(b *testing.B) {
	const size = 1 << 20
	f, _ := fileOf(b, size)
	p := &ranges{file: f, heads: [][]byte{framed(make([]byte, size))[:4]}, sizes: []int{size}, sent: new(atomic.Int32)}
	for name, response := range map[string]Payload{"sent": p, "copied": copied{p}} {
		b.Run(name, func(b *testing.B) {
			r := start(b, testOptions(), respondWith(response))
			c := r.dial()
			request, got := framed([]byte("fetch")), make([]byte, size+4)
			b.SetBytes(size)
			for b.Loop() {
				if _, err := c.Write(request); err != nil {
					b.Fatal(err)
				}
				if _, err := io.ReadFull(c, got); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// copied writes a single range through a buffer.
type copied struct{ *ranges }

var bufferOfCopied [256 << 10]byte

func (p copied) WriteTo(w io.Writer) (int64, error) {
	if _, err := w.Write(p.heads[0]); err != nil {
		return 0, err
	}
	for pos := int64(0); pos < int64(p.sizes[0]); {
		n, err := p.file.ReadAt(bufferOfCopied[:], pos)
		if n == 0 {
			return pos, err
		}
		if _, err := w.Write(bufferOfCopied[:n]); err != nil {
			return pos, err
		}
		pos += int64(n)
	}
	return int64(p.Size()), nil
}
