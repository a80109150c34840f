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
	// Write sends the content of covered files to the disk, and no other file's. The result has
	// an entry for each file. Treat an error like that of File.Sync, which does not report it again.
	Write(files []File) []error
	// Commit makes the names of files durable, and what Write has sent of them, in no particular
	// order. An error applies to all of them.
	Commit(files []File) error
	io.Closer
}
