package limit

import (
	"runtime"
	"testing"
)

func TestHeadroomCountsTheLiveHeapAndNoGarbage(t *testing.T) {
	const ceiling, size = 10 * gib, 256 * mib
	runtime.GC()
	before := HeadroomBelow(ceiling)
	if before.Bytes > 8*gib || before.Bytes < 7*gib {
		t.Errorf("got %d MiB, want nearly 8 GiB", before.Bytes/mib)
	}
	held := make([]byte, size)
	runtime.GC()
	after := HeadroomBelow(ceiling)
	runtime.KeepAlive(held)
	if taken := before.Bytes - after.Bytes; taken < size*3/4 || taken > size*5/4 || after.Collections <= before.Collections {
		t.Errorf("a heap of %d MiB took %d in %d collections", size/mib, taken/mib, after.Collections-before.Collections)
	}
	runtime.GC()
	if taken := before.Bytes - HeadroomBelow(ceiling).Bytes; taken > size/4 {
		t.Errorf("garbage takes %d MiB", taken/mib)
	}
}
