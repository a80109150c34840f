package spool

import (
	"errors"
	"fmt"
	"io"
	"iter"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// minSendfileBytes is the smallest range for which sendfile beats copying.
const minSendfileBytes = 32 << 10

// fileSender is a writer that supports sendfile, unless it returns errors.ErrUnsupported.
type fileSender interface {
	SendFile(fd uintptr, pos, size int64) (int64, error)
}

// Records is a sequence of cached ranges. The zero value is empty.
type Records struct {
	spans []span
	size  int64
}

var _ storage.Records = (*Records)(nil)

// span is a range of a file, and holds a reference to it.
type span struct {
	place
	size int64
}

// Add appends a range of b. It returns false if b is not cached.
func (r *Records) Add(b *Block, position, size int64) bool {
	p := b.place.Load()
	if p == nil {
		return false
	}
	start := place{p.file, p.position + position}
	switch last := len(r.spans) - 1; {
	case last >= 0 && r.spans[last].file == start.file && r.spans[last].position+r.spans[last].size == start.position:
		r.spans[last].size += size
	case start.file.acquire():
		r.spans = append(r.spans, span{start, size})
	default:
		return false
	}
	r.size += size
	return true
}

// Size implements storage.Records.
func (r *Records) Size() int { return int(r.size) }

// Release implements storage.Records.
func (r *Records) Release() {
	for _, s := range r.spans {
		s.file.release()
	}
	r.spans = nil
}

// Narrow implements storage.Records.
func (r *Records) Narrow(skip, size int) storage.Records {
	from, to := int64(skip), int64(skip+size) // relative to the current span
	kept := r.spans[:0]
	for _, s := range r.spans {
		if start, end := max(from, 0), min(to, s.size); start < end {
			kept = append(kept, span{place{s.file, s.position + start}, end - start})
		} else {
			s.file.release()
		}
		from, to = from-s.size, to-s.size
	}
	r.spans, r.size = kept, int64(size)
	return r
}

// Headers implements storage.Records.
func (r *Records) Headers() iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		header := make(record.Batch, record.HeaderSize)
		for _, s := range r.spans {
			for at := int64(0); at < s.size; at += header.Size() {
				err := s.read(header, at)
				if err == nil && header.Size() < record.HeaderSize {
					err = fmt.Errorf("read %s: no batch at %d", s.file.name, s.position+at)
				}
				if err != nil {
					yield(nil, kafka.Hide(kafka.KafkaStorageError, err))
					return
				}
				if !yield(header, nil) {
					return
				}
			}
		}
	}
}

// Copy reads the content into p, which has at least Size bytes.
func (r *Records) Copy(p []byte) error {
	for _, s := range r.spans {
		if err := s.read(p[:s.size], 0); err != nil {
			return err
		}
		p = p[s.size:]
	}
	return nil
}

// WriteTo implements storage.Records.
func (r *Records) WriteTo(w io.Writer) (written int64, err error) {
	for _, s := range r.spans {
		n, err := s.send(w)
		if n == 0 && errors.Is(err, errors.ErrUnsupported) {
			n, err = s.copy(w)
		}
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

func (s span) send(w io.Writer) (int64, error) {
	to, canSend := w.(fileSender)
	from, sendable := s.file.File.(vfs.Sendable)
	if !canSend || !sendable || s.size < minSendfileBytes {
		return 0, errors.ErrUnsupported
	}
	return to.SendFile(from.Fd(), s.position, s.size)
}

func (s span) copy(w io.Writer) (written int64, err error) {
	buf := buffers.Get().(*[bufferSize]byte)
	defer buffers.Put(buf)
	for written < s.size {
		part := buf[:min(bufferSize, s.size-written)]
		if err := s.read(part, written); err != nil {
			return written, err
		}
		n, err := w.Write(part)
		if written += int64(n); err != nil {
			return written, err
		}
	}
	return written, nil
}

// read fills p from a position in the span.
func (s span) read(p []byte, at int64) error {
	if n, err := s.file.ReadAt(p, s.position+at); n < len(p) {
		return fmt.Errorf("read %s at %d: %w", s.file.name, s.position+at, err)
	}
	return nil
}
