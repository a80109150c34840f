package vfs

import (
	"syscall"
	"testing"
)

func TestBlocksAreCountedInFragments(t *testing.T) {
	for _, st := range []syscall.Statfs_t{{Bsize: 1 << 20, Frsize: 4096}, {Bsize: 4096}} {
		if got := countUnit(st); got != 4096 {
			t.Errorf("f_bsize %d and f_frsize %d: got %d, want 4096", st.Bsize, st.Frsize, got)
		}
	}
}
