package remote

import (
	"io"
	"iter"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

// joined is two ranges of a log, of which the second continues the first.
type joined struct{ first, second storage.Records }

var _ storage.Records = joined{}

// Size implements storage.Records.
func (j joined) Size() int { return j.first.Size() + j.second.Size() }

// Release implements storage.Records.
func (j joined) Release() {
	j.first.Release()
	j.second.Release()
}

// WriteTo implements storage.Records.
func (j joined) WriteTo(w io.Writer) (int64, error) {
	written, err := j.first.WriteTo(w)
	if err != nil {
		return written, err
	}
	more, err := j.second.WriteTo(w)
	return written + more, err
}

// Headers implements storage.Records.
func (j joined) Headers() iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		for _, part := range []storage.Records{j.first, j.second} {
			for header, err := range part.Headers() {
				if !yield(header, err) || err != nil {
					return
				}
			}
		}
	}
}

// Narrow implements storage.Records.
func (j joined) Narrow(skip, size int) storage.Records {
	inFirst := j.first.Size() - skip
	switch {
	case inFirst <= 0:
		j.first.Release()
		return j.second.Narrow(-inFirst, size)
	case inFirst >= size:
		j.second.Release()
		return j.first.Narrow(skip, size)
	}
	return joined{j.first.Narrow(skip, inFirst), j.second.Narrow(0, size-inFirst)}
}
