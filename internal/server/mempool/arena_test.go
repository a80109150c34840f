package mempool

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestArenaBuffersKeepTheirContent(t *testing.T) {
	type marked struct {
		*Buffer
		mark byte
	}
	a, random := NewArena(8*arenaBlock), rand.New(rand.NewPCG(1, 2))
	var live []marked
	sources := map[*Arena]int{}
	for step := range 200 {
		size := maxPooled + 1 + random.IntN(3*arenaBlock)
		b := marked{a.NewBuffer(size), byte(step + 1)}
		if cap(b.Bytes) != size {
			t.Fatalf("got %d bytes, want %d", cap(b.Bytes), size)
		}
		sources[b.arena]++
		for i := 0; i < size; i += arenaBlock {
			b.Bytes[i] = b.mark
		}
		a.Trim()
		if live = append(live, b); len(live) < 4 {
			continue
		}
		n := random.IntN(len(live))
		for i := 0; i < len(live[n].Bytes); i += arenaBlock {
			if got, want := live[n].Bytes[i], live[n].mark; got != want {
				t.Fatalf("step %d: byte %d is %d, want %d", step, i, got, want)
			}
		}
		live[n].Free()
		live = slices.Delete(live, n, n+1)
	}
	if sources[a] < 100 || sources[nil] == 0 {
		t.Errorf("got %d buffers from the arena and %d from the heap, want most but not all from the arena", sources[a], sources[nil])
	}
}

func TestArenaTrimsIdleBlocks(t *testing.T) {
	a := NewArena(1 << 30)
	a.NewBuffer(maxArenaBlocks * arenaBlock).Free()
	a.NewBuffer(arenaBlock + 1)
	for i, want := range []blockSet{1<<maxArenaBlocks - 1, 0b11, 0b11} {
		if a.Trim(); a.resident != want {
			t.Errorf("resident blocks after %d calls: got %b, want %b", i+1, a.resident, want)
		}
	}
}

func TestArenaWithoutSpaceUsesTheHeap(t *testing.T) {
	for _, size := range []int64{-1, 0, arenaBlock} {
		a := NewArena(size)
		a.Trim()
		if b := a.NewBuffer(arenaBlock + 1); b.arena != nil || len(b.Bytes) != arenaBlock+1 {
			t.Errorf("arena of %d bytes: got %d bytes, from the arena: %t", size, len(b.Bytes), b.arena != nil)
		}
	}
}

func TestExtendTakesOnlyFreeBlocks(t *testing.T) {
	a := NewArena(4 * arenaBlock)
	first, second := a.NewBuffer(arenaBlock), a.NewBuffer(arenaBlock)
	second.Bytes[0] = 7
	got := []bool{first.Extend(arenaBlock + 1), second.Extend(3*arenaBlock + 1), second.Extend(3 * arenaBlock), a.NewBuffer(arenaBlock).Extend(arenaBlock + 1)}
	if want := []bool{false, false, true, false}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if len(second.Bytes) != 3*arenaBlock || second.Bytes[0] != 7 {
		t.Errorf("got %d bytes that start with %d, want %d and 7", len(second.Bytes), second.Bytes[0], 3*arenaBlock)
	}
	if second.Free(); !first.Extend(4 * arenaBlock) {
		t.Error("the extended buffer's blocks were not freed")
	}
}
