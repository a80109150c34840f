//go:build !linux

package vfs

// Sync falls back to a full fsync.
func (f osFile) Sync() error { return f.File.Sync() }

// YieldToSyncs does nothing, because only Linux is known to need it.
func YieldToSyncs() {}
