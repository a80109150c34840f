package vfs

import (
	"cmp"
	"syscall"
)

// countUnit returns the unit of the counts in st. Bsize is only the best size of a write, which is 256 times as much
// on the bind mounts of Docker Desktop and Colima.
func countUnit(st syscall.Statfs_t) int64 { return int64(cmp.Or(st.Frsize, st.Bsize)) }
