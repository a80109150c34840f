package segment

import (
	"context"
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

// minSendfileBytes is the smallest range sent with sendfile. Copying a smaller one into
// the response costs less than the extra system call.
const minSendfileBytes = 32 << 10

// fileSender is a writer that supports sendfile. If SendFile returns
// errors.ErrUnsupported before sending anything, the caller can fall back to Write.
type fileSender interface {
	SendFile(fd uintptr, pos, size int64) (int64, error)
}

// records is a range of whole batches in one segment. It keeps the file open.
type records struct {
	store *Store
	seg   *segment
	file  vfs.File
	pos   int64
	size  int64
	next  int64 // offset after the last record
	cold  bool  // older than the last two segments, so probably not in the page cache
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

// WriteTo uses sendfile if possible and copies otherwise. A short read is an error.
func (r *records) WriteTo(w io.Writer) (int64, error) {
	if n, err := r.send(w); n > 0 || !errors.Is(err, errors.ErrUnsupported) {
		return n, err
	}
	return r.copy(w)
}

// send writes the range with sendfile. Cold segments are excluded: threads blocked on
// the disk must be bounded, and sendfile does not reveal whether it waits for the disk
// or the client.
func (r *records) send(w io.Writer) (int64, error) {
	to, can := w.(fileSender)
	file, sendable := r.file.(vfs.Sendable)
	if !can || !sendable || r.cold || r.size < minSendfileBytes {
		return 0, errors.ErrUnsupported
	}
	n, err := to.SendFile(file.Fd(), r.pos, r.size)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		r.store.metrics.errors.WithLabelValues("read").Inc()
		err = fmt.Errorf("read %s at %d: %w", r.seg.path+logSuffix, r.pos+n, err)
	}
	return n, err
}

func (r *records) copy(w io.Writer) (int64, error) {
	buf := r.store.buffers.get()
	defer r.store.buffers.put(buf)
	for done := int64(0); done < r.size; {
		part := buf[:min(int64(len(buf)), r.size-done)]
		if err := r.read(part, r.pos+done); err != nil {
			r.store.metrics.errors.WithLabelValues("read").Inc()
			return done, fmt.Errorf("read %s at %d: %w", r.seg.path+logSuffix, r.pos+done, err)
		}
		n, err := w.Write(part)
		done += int64(n)
		if err != nil {
			return done, err
		}
	}
	return r.size, nil
}

// read fills p, limiting concurrent reads of cold segments.
func (r *records) read(p []byte, pos int64) error {
	if r.cold {
		_ = r.store.cold.Acquire(context.Background(), 1) // fails only on cancellation
		defer r.store.cold.Release(1)
	}
	_, err := readFull(r.file, p, pos)
	return err
}
