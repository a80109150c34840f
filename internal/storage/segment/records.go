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
)

// records is a range of whole batches in one segment. It keeps the file open.
type records struct {
	store *Store
	seg   *segment
	file  *segmentFile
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

func (r *records) WriteTo(w io.Writer) (n int64, err error) {
	// sendfile sees only the file. The rest is copied, and so is all of a range that is too small for sendfile.
	inFile := min(r.seg.fileSize()-r.pos, r.size)
	if inFile >= storage.MinSendfileBytes || r.cold {
		n, err = r.fileRange(r.directFile(inFile), 0, inFile).WriteTo(w)
	}
	if err == nil && n < r.size {
		var copied int64
		copied, err = r.fileRange(r.file, n, r.size).WriteTo(w)
		n += copied
	}
	if errors.Is(err, storage.ErrFileRead) {
		r.store.metrics.errors.WithLabelValues("read").Inc()
	}
	return n, err
}

func (r *records) fileRange(file io.ReaderAt, from, to int64) storage.FileRange {
	return storage.FileRange{File: file, Name: r.seg.logPath, Pos: r.pos + from, Size: to - from, Buffers: r.store.buffers}
}

// directFile returns the reader for the first size bytes, which are in the file.
func (r *records) directFile(size int64) io.ReaderAt {
	switch {
	case r.reader != nil && r.store.isContended() && r.store.readTakesTurns(r.file.File, r.pos, size, r.cold):
		return &uncachedFile{coldFile: (*coldFile)(r), loaded: r.pos}
	case r.cold:
		return (*coldFile)(r)
	}
	return r.file.File
}
