package vfs

import (
	"errors"
	"io"
)

// ErrNoJournal reports that each file needs its own Sync.
var ErrNoJournal = errors.New("files cannot share a flush")

// Journal makes many files of one file system durable with one flush of the disk. It is safe
// for concurrent use.
type Journal interface {
	// Covers reports whether f is on the journal's file system. A symbolic link or a mount
	// point can lead to another one.
	Covers(f File) bool
	// Sync makes the content, size and name of covered files durable, in no particular order.
	// It does not write other files. The result has an entry for each file, which means the
	// same as that of File.Sync.
	Sync(files []File) []error
	io.Closer
}

// failRest gives err to the files that have no error yet.
func failRest(errs []error, err error) []error {
	for i := range errs {
		if errs[i] == nil {
			errs[i] = err
		}
	}
	return errs
}
