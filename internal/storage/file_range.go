package storage

import (
	"errors"
	"fmt"
	"io"

	"kaasd/internal/limit"
)

// MinSendfileBytes is the smallest range sent with sendfile. Copying a smaller one into
// the response costs less than the extra system call.
const MinSendfileBytes = 32 << 10

// ErrFileRead marks an error of the file, as opposed to one of the client's connection.
var ErrFileRead = errors.New("read")

// FileRange is a part of a local file that holds whole batches.
type FileRange struct {
	File      io.ReaderAt // sendfile requires an Fd method
	Name      string      // for errors
	Pos, Size int64
	Buffers   Buffers // for copying; nil selects 64 KiB buffers
}

// Buffers lends memory for copying a FileRange.
type Buffers interface {
	Get() []byte
	Put([]byte)
}

// fileSender is a writer that supports sendfile, unless SendFile returns
// errors.ErrUnsupported before it has sent anything.
type fileSender interface {
	SendFile(fd uintptr, pos, size int64) (int64, error)
}

// WriteTo uses sendfile if possible and copies otherwise. A short file is an error.
func (r FileRange) WriteTo(w io.Writer) (int64, error) {
	sender, canSend := w.(fileSender)
	file, sendable := r.File.(interface{ Fd() uintptr })
	if !canSend || !sendable || r.Size < MinSendfileBytes {
		return r.copy(w)
	}
	n, err := sender.SendFile(file.Fd(), r.Pos, r.Size)
	switch {
	case n == 0 && errors.Is(err, errors.ErrUnsupported):
		return r.copy(w)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return n, r.readError(n, err)
	}
	return n, err
}

var copyBuffers limit.FreeList[[64 << 10]byte]

func (r FileRange) copy(w io.Writer) (written int64, err error) {
	var buf []byte
	if r.Buffers != nil {
		buf = r.Buffers.Get()
		defer r.Buffers.Put(buf)
	} else {
		array := copyBuffers.Get()
		defer copyBuffers.Put(array)
		buf = array[:]
	}
	for written < r.Size {
		part := buf[:min(int64(len(buf)), r.Size-written)]
		if err := r.Read(part, written); err != nil {
			return written, err
		}
		n, err := w.Write(part)
		written += int64(n)
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// Read fills p from a position in the range.
func (r FileRange) Read(p []byte, at int64) error {
	n, err := r.File.ReadAt(p, r.Pos+at)
	if n == len(p) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return r.readError(at, err)
}

func (r FileRange) readError(at int64, err error) error {
	return fmt.Errorf("%w %s at %d: %w", ErrFileRead, r.Name, r.Pos+at, err)
}
