//go:build !linux

package vfs

// Sync falls back to a full fsync.
func (f osFile) Sync() error { return f.File.Sync() }
