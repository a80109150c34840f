package vfs

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// SectorSize is the number of bytes that a disk writes atomically.
const SectorSize = 512

// AfterKill returns a copy of the file system as a killed process leaves it, with all
// writes readable. Those whose sync has not failed are durable too. The copy can be crashed again.
func (c *Crash) AfterKill() *Crash {
	return c.clone(func(n *node) *node {
		kept := n.copy(n.names, n.data.bytes())
		kept.durable = n.durable
		kept.unwritten = maps.Clone(n.unwritten)
		return kept
	})
}

// AfterQuickRestart is AfterKill without time for the kernel's writeback, so a power cut can still take
// what the killed process has not synced.
func (c *Crash) AfterQuickRestart() *Crash {
	c.mem.mu.Lock()
	defer c.mem.mu.Unlock()
	return c.withRoot(c.mem.root.deepCopy(map[*node]*node{}))
}

func (n *node) deepCopy(copies map[*node]*node) *node {
	if known := copies[n]; known != nil {
		return known
	}
	result := new(*n)
	copies[n] = result
	result.locked = false
	result.data = newBlocks(n.data.bytes())
	result.unwritten = maps.Clone(n.unwritten)
	result.unreadable = maps.Clone(n.unreadable)
	result.names = maps.Clone(n.names)
	result.durableNames = maps.Clone(n.durableNames)
	for _, names := range []map[string]*node{result.names, result.durableNames} {
		for name, child := range names {
			names[name] = child.deepCopy(copies)
		}
	}
	return result
}

// AfterPowerCut returns a copy of the file system as a power failure leaves it. With
// seed 0, only synced data survives. Other seeds also keep random unsynced sectors, file
// sizes and directory listings. As on btrfs, some keep later removals without the earlier ones.
func (c *Crash) AfterPowerCut(seed uint64) *Crash {
	rng := rand.New(rand.NewPCG(seed, seed))
	removals := rand.New(rand.NewPCG(seed, 0))
	after := c.clone(func(n *node) *node {
		names, data := n.durableNames, n.durable
		if seed != 0 {
			if rng.IntN(2) == 0 {
				names = n.names
			}
			data = n.torn(rng)
		}
		kept := n.copy(names, data)
		kept.allocated = n.durableAllocated
		if seed != 0 && removals.IntN(2) == 0 {
			n.reorderRemovals(kept.names, removals)
		}
		return kept
	})
	after.boots++
	return after
}

// reorderRemovals decides for each file that has left the directory since its sync whether names has it.
// A rename within the directory stays atomic.
func (n *node) reorderRemovals(names map[string]*node, rng *rand.Rand) {
	present := slices.Collect(maps.Values(n.names))
	for _, name := range slices.Sorted(maps.Keys(n.durableNames)) {
		old := n.durableNames[name]
		if n.names[name] != nil || old.names != nil || slices.Contains(present, old) {
			continue
		}
		names[name] = old
		if rng.IntN(2) == 0 {
			delete(names, name)
		}
	}
}

// clone copies the tree top-down, using pick to copy each node.
func (c *Crash) clone(pick func(*node) *node) *Crash {
	c.mem.mu.Lock()
	defer c.mem.mu.Unlock()
	root := c.mem.root.rebuild(pick)
	root.markDurable()
	return c.withRoot(root)
}

// withRoot returns a file system of the same machine, without any fault.
func (c *Crash) withRoot(root *node) *Crash {
	mem := newMemory()
	mem.track = true
	mem.root = root
	return &Crash{mem: mem, dir: c.dir, boots: c.boots, free: 1 << 40}
}

func (n *node) rebuild(pick func(*node) *node) *node {
	result := pick(n)
	for _, name := range slices.Sorted(maps.Keys(result.names)) {
		result.names[name] = result.names[name].rebuild(pick)
	}
	return result
}

// copy returns a file with data or a directory with names, matching the type of n.
func (n *node) copy(names map[string]*node, data []byte) *node {
	if n.names == nil {
		return &node{data: newBlocks(data), modified: n.modified, unreadable: maps.Clone(n.unreadable), allocated: n.allocated}
	}
	result := &node{names: maps.Clone(names)}
	if result.names == nil {
		result.names = map[string]*node{}
	}
	return result
}

// torn mixes synced and unsynced bytes sector by sector.
func (n *node) torn(rng *rand.Rand) []byte {
	data, size := n.afterSync(), len(n.durable)
	if rng.IntN(2) == 0 {
		size = len(data)
	}
	mixed := make([]byte, size)
	copy(mixed, n.durable)
	for at := 0; at < size; at += SectorSize {
		if rng.IntN(2) == 0 && at < len(data) {
			end := min(at+SectorSize, size)
			copy(mixed[at:end], data[at:])
		}
	}
	return mixed
}

// markDurable marks the subtree as synced.
func (n *node) markDurable() {
	if n.names == nil {
		n.durable = n.afterSync()
		n.durableAllocated = n.allocated
		return
	}
	n.durableNames = maps.Clone(n.names)
	for _, child := range n.names {
		child.markDurable()
	}
}
