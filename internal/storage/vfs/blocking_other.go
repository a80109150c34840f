//go:build linux && !amd64 && !arm64

package vfs

import "golang.org/x/sys/unix"

// The arguments of sync_file_range differ by architecture, so the others make ordinary calls.
var (
	sysFdatasync     = unix.Fdatasync
	sysSyncFileRange = unix.SyncFileRange
)
