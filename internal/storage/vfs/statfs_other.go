//go:build !linux

package vfs

import "syscall"

// countUnit returns the unit of the counts in st.
func countUnit(st syscall.Statfs_t) int64 { return int64(st.Bsize) }
