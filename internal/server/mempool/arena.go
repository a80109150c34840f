package mempool

import (
	"math/bits"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"
)

const (
	arenaBlock     = 2 << 20 // one huge page
	maxArenaBlocks = 32      // the bits of a blockSet
)

// blockSet has one bit for each block of an Arena.
type blockSet uint32

// firstBlocks returns the blocks that cover the first n bytes.
func firstBlocks(n int) blockSet { return 1<<((n+arenaBlock-1)/arenaBlock) - 1 }

// Arena provides buffers above 1 MiB from one mapping outside the Go heap. On the heap,
// each would be zeroed first and would let twice its size in garbage accumulate. The
// lowest free blocks are used first, which keeps few of them resident. An Arena is safe
// for concurrent use. A nil Arena has no space.
type Arena struct {
	memory []byte

	mu       sync.Mutex
	used     blockSet
	recent   blockSet // allocated since the last Trim
	resident blockSet
}

// NewArena maps up to size bytes. It returns nil if that is too small or fails.
func NewArena(size int64) *Arena {
	blocks := int(min(size/arenaBlock, maxArenaBlocks))
	if blocks < 1 {
		return nil
	}
	memory, err := unix.Mmap(-1, 0, blocks*arenaBlock, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return nil
	}
	preferHugePages(memory)
	a := &Arena{memory: memory}
	runtime.AddCleanup(a, func(memory []byte) { _ = unix.Munmap(memory) }, memory)
	return a
}

// NewBuffer is like the function NewBuffer, but takes a large buffer from the arena if
// it has space.
func (a *Arena) NewBuffer(n int) *Buffer {
	if a != nil && n > maxPooled {
		if b := a.allocate(n); b != nil {
			return b
		}
	}
	return NewBuffer(n)
}

func (a *Arena) allocate(n int) *Buffer {
	a.mu.Lock()
	defer a.mu.Unlock()
	blocks := firstBlocks(n)
	for start := 0; start+n <= len(a.memory); start, blocks = start+arenaBlock, blocks<<1 {
		if a.used&blocks == 0 {
			a.use(blocks)
			return &Buffer{Bytes: a.memory[start:][:n:n], arena: a, blocks: blocks}
		}
	}
	return nil
}

// Extend grows b to n bytes in place, if it is from an arena and the following blocks are
// free. b may be nil.
func (b *Buffer) Extend(n int) bool {
	if b == nil || b.arena == nil {
		return false
	}
	a, first := b.arena, bits.TrailingZeros32(uint32(b.blocks))
	rest, added := a.memory[first*arenaBlock:], firstBlocks(n)<<first&^b.blocks
	a.mu.Lock()
	defer a.mu.Unlock()
	if n > len(rest) || a.used&added != 0 {
		return false
	}
	a.use(added)
	b.Bytes, b.blocks = rest[:n:n], b.blocks|added
	return true
}

// use marks blocks as allocated. The caller holds mu.
func (a *Arena) use(blocks blockSet) {
	a.used, a.recent, a.resident = a.used|blocks, a.recent|blocks, a.resident|blocks
}

func (a *Arena) free(blocks blockSet) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.used &^= blocks
}

// Trim returns to the operating system the free blocks that were not allocated since
// the previous call.
func (a *Arena) Trim() {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	idle := a.resident &^ (a.used | a.recent)
	a.resident, a.recent = a.resident&^idle, 0
	for start := 0; idle != 0; start, idle = start+arenaBlock, idle>>1 {
		if idle&1 != 0 {
			_ = unix.Madvise(a.memory[start:][:arenaBlock], unix.MADV_DONTNEED) // fails only for locked memory
		}
	}
}
