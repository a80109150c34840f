package vfs

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestBlocksMatchSlice(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var b blocks
	var want []byte
	for step := range 300 {
		size := rng.IntN(4)*blockSize + rng.IntN(3)*rng.IntN(blockSize/2)
		b.resize(int64(size))
		want = append(want, make([]byte, size)...)[:size]
		off := rng.IntN(size + 1)
		data := bytes.Repeat([]byte{byte(step)}, rng.IntN(size-off+1))
		b.writeAt(data, int64(off))
		copy(want[off:], data)
		got := make([]byte, size)
		if n := b.readAt(got, int64(off)); !bytes.Equal(got[:n], want[off:]) || !bytes.Equal(b.bytes(), want) {
			t.Fatalf("step %d: content differs at size %d, offset %d", step, size, off)
		}
	}
}
