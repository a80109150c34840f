package segment

import (
	"testing"
)

func TestBufferPoolFallsBackToSmallBuffers(t *testing.T) {
	p := newBufferPool(2 * largeBufferSize)
	for range 2 { // put restores the budget
		var held [][]byte
		for i, want := range []int{largeBufferSize, largeBufferSize, smallBufferSize, smallBufferSize} {
			held = append(held, p.Get())
			if got := len(held[i]); got != want {
				t.Errorf("buffer %d has %d bytes, want %d", i, got, want)
			}
		}
		for _, buf := range held {
			p.Put(buf)
		}
	}
}
