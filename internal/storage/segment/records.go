package segment

import (
	"errors"
	"fmt"
	"io"
	"iter"

	"kaasd/internal/codec/record"
	"kaasd/internal/fatal"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// records is a range of whole batches in one segment. It keeps the file open.
type records struct {
	store *Store
	seg   *segment
	file  vfs.File
	pos   int64
	size  int64
	next  int64 // offset after the last record
	cold  bool  // older than the last two segments, so probably not in the page cache

	reader storage.Reader // may be nil
}

var _ storage.Records = (*records)(nil)

func (r *records) Size() int { return int(r.size) }

func (r *records) Release() {
	defer fatal.OnPanic()
	r.seg.release()
}

func (r *records) Narrow(skip, size int) storage.Records {
	r.pos, r.size = r.pos+int64(skip), int64(size)
	return r
}

func (r *records) Headers() iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		w := newScanner(r.file, r.pos+r.size)
		defer w.close()
		for pos := r.pos; pos < w.end; {
			b, err := w.header(pos)
			if err != nil {
				r.store.metrics.errors.WithLabelValues("read").Inc()
				err = kafka.Hide(kafka.KafkaStorageError, fmt.Errorf("read %s at %d: %w", r.seg.path+logSuffix, pos, err))
			}
			if !yield(b, err) || err != nil {
				return
			}
			pos += b.Size()
			if b.Size() > scanBufferSize/2 {
				w.n = 0 // keeps the next read small, since a full buffer would hold few headers
			}
		}
	}
}

func (r *records) WriteTo(w io.Writer) (int64, error) {
	part := storage.FileRange{File: r.file, Name: r.seg.logPath, Pos: r.pos, Size: r.size, Buffers: r.store.buffers}
	if r.reader != nil && r.store.isContended() && r.store.readTakesTurns(r.file, r.pos, r.size, r.cold) {
		part.File = &uncachedFile{coldFile: (*coldFile)(r), loaded: r.pos}
	} else if r.cold {
		part.File = (*coldFile)(r)
	}
	n, err := part.WriteTo(w)
	if errors.Is(err, storage.ErrFileRead) {
		r.store.metrics.errors.WithLabelValues("read").Inc()
	}
	return n, err
}
