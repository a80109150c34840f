package object

import (
	"math/rand/v2"
	"testing"
)

func TestJoinEqualsAdd(t *testing.T) {
	data := make([]byte, 5<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	want := Checksum(0).Add(data)
	for _, cut := range []int{0, 1, 2, 255, 4096, 1<<20 + 7, len(data) - 1, len(data)} {
		first, second := Checksum(0).Add(data[:cut]), Checksum(0).Add(data[cut:])
		if got := first.Join(second, int64(len(data)-cut)); got != want {
			t.Errorf("cut at %d: got %x, want %x", cut, got, want)
		}
	}
}
