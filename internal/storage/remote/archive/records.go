package archive

import (
	"errors"
	"io"
	"iter"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// errStop ends a scan early.
var errStop = errors.New("scan stopped")

// records is a range of whole batches in a block. It keeps the block in the cache.
type records struct {
	block     *entry[*blockFile]
	pos, size int64
}

var _ storage.Records = (*records)(nil)

func (r *records) Size() int { return int(r.size) }

func (r *records) Release() { r.block.release() }

func (r *records) Narrow(skip, size int) storage.Records {
	r.pos += int64(skip)
	r.size = int64(size)
	return r
}

func (r *records) Headers() iter.Seq2[record.Batch, error] {
	return iterate(func(visit func(record.Batch) error) error {
		err := r.withFile(func(file vfs.File) error {
			return scanHeaders(io.NewSectionReader(file, r.pos, r.size), r.size, visit)
		})
		if err != nil && !errors.Is(err, errStop) {
			return kafka.Hide(kafka.KafkaStorageError, err)
		}
		return nil
	})
}

// WriteTo uses sendfile if possible and copies otherwise.
func (r *records) WriteTo(w io.Writer) (n int64, err error) {
	err = r.withFile(func(file vfs.File) (err error) {
		n, err = storage.FileRange{File: file, Name: r.block.value.path, Pos: r.pos, Size: r.size}.WriteTo(w)
		return err
	})
	return n, err
}

// withFile opens the block for read. If the file proves damaged, it leaves the cache.
func (r *records) withFile(read func(vfs.File) error) error {
	file, err := r.block.value.fs.Open(r.block.value.path)
	if err != nil {
		r.block.invalidate()
		return err
	}
	defer file.Close()
	err = read(file)
	if errors.Is(err, ErrCorrupt) || errors.Is(err, io.ErrUnexpectedEOF) {
		r.block.invalidate()
	}
	return err
}

// iterate turns a scan into an iterator.
func iterate(scan func(visit func(record.Batch) error) error) iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		err := scan(func(b record.Batch) error {
			if !yield(b, nil) {
				return errStop
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStop) {
			yield(nil, err)
		}
	}
}
