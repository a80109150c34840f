package vfs

import (
	"errors"
	"io/fs"
)

// ErrReadOnly is the error of every change to a ReadOnly file system.
var ErrReadOnly = errors.New("opened read-only")

// ReadOnly returns a view of fsys that rejects all changes. Its OpenWrite opens an
// existing file, whose writes then fail.
func ReadOnly(fsys FS) FS { return readOnlyFS{fsys} }

type readOnlyFS struct{ FS }

func (r readOnlyFS) Open(name string) (File, error) {
	f, err := r.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return readOnlyFile{f, name}, nil
}

func (r readOnlyFS) OpenWrite(name string) (File, error) { return r.Open(name) }
func (readOnlyFS) Rename(from, _ string) error           { return readOnlyError("rename", from) }
func (readOnlyFS) Remove(name string) error              { return readOnlyError("remove", name) }
func (readOnlyFS) MkdirAll(name string) error            { return readOnlyError("mkdir", name) }
func (readOnlyFS) Lock(name string) (Lock, error)        { return nil, readOnlyError("lock", name) }
func (readOnlyFS) SyncDir(string) error                  { return nil }

type readOnlyFile struct {
	File
	name string
}

func (f readOnlyFile) WriteAt([]byte, int64) (int, error) { return 0, readOnlyError("write", f.name) }
func (f readOnlyFile) Truncate(int64) error               { return readOnlyError("truncate", f.name) }
func (f readOnlyFile) Allocate(int64) error               { return readOnlyError("allocate", f.name) }
func (readOnlyFile) Sync() error                          { return nil }

func readOnlyError(op, name string) error { return &fs.PathError{Op: op, Path: name, Err: ErrReadOnly} }
