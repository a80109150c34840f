package spool

import (
	"fmt"
	"io"
	"iter"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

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
				err := s.fileRange().Read(header, at)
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
		if err := s.fileRange().Read(p[:s.size], 0); err != nil {
			return err
		}
		p = p[s.size:]
	}
	return nil
}

// WriteTo implements storage.Records.
func (r *Records) WriteTo(w io.Writer) (written int64, err error) {
	for _, s := range r.spans {
		n, err := s.fileRange().WriteTo(w)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

func (s span) fileRange() storage.FileRange {
	return storage.FileRange{File: s.file.File, Name: s.file.name, Pos: s.position, Size: s.size}
}
