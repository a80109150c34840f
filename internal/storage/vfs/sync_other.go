//go:build !linux

package vfs

import "errors"

// Allocate is not supported, because only Linux has fallocate.
func (f osFile) Allocate(int64) error { return errors.ErrUnsupported }

// ReadDirect goes through the page cache, because only Linux has O_DIRECT.
func (f osFile) ReadDirect(block []byte, pos int64) (int, error) { return f.ReadAt(block, pos) }

// Sync falls back to a full fsync.
func (f osFile) Sync() error { return f.File.Sync() }

// YieldToSyncs does nothing, because only Linux is known to need it.
func YieldToSyncs() {}
