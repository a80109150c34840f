package vfs

import (
	"errors"
	"io"
	"sync/atomic"
	"syscall"
)

// BlockSize is the unit in which a disk gives space to a file, and in which it fails to read one.
const BlockSize = 4096

// IsUnreadable reports whether the error of a read is that of a bad block.
func IsUnreadable(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.ENODATA) || errors.Is(err, syscall.EILSEQ)
}

// Salvaged is a File whose unreadable blocks read as zeros. Use it only for content that has a checksum.
type Salvaged struct {
	File
	bad atomic.Int64
}

// BadBlocks returns how often a read has met an unreadable block.
func (s *Salvaged) BadBlocks() int64 { return s.bad.Load() }

// ReadAt implements File.
func (s *Salvaged) ReadAt(p []byte, pos int64) (int, error) {
	n, err := s.File.ReadAt(p, pos)
	if !IsUnreadable(err) {
		return n, err
	}
	size, err := s.Size()
	if err != nil {
		return n, err
	}
	block := make([]byte, BlockSize)
	for at := pos + int64(n); n < len(p); at = pos + int64(n) {
		if at >= size {
			return n, io.EOF
		}
		start := at - at%BlockSize
		clear(block)
		_, err := s.ReadDirect(block, start)
		switch {
		case IsUnreadable(err):
			s.bad.Add(1)
			clear(block)
		case err != nil && err != io.EOF:
			return n, err
		}
		n += copy(p[n:], block[at-start:min(BlockSize, size-start)])
	}
	return n, nil
}

// SalvageFile is ReadFile with zeros for the unreadable blocks.
func SalvageFile(fsys FS, name string, limit int64) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAll(&Salvaged{File: f}, name, limit)
}
