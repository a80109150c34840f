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

// AfterPowerCut returns a copy of the file system as a power failure leaves it. With
// seed 0, only synced data survives. Other seeds also keep random unsynced sectors, file
// sizes and directory listings.
func (c *Crash) AfterPowerCut(seed uint64) *Crash {
	if seed == 0 {
		return c.clone(func(n *node) *node { return n.copy(n.durableNames, n.durable) })
	}
	rng := rand.New(rand.NewPCG(seed, seed))
	return c.clone(func(n *node) *node {
		names := n.durableNames
		if rng.IntN(2) == 0 {
			names = n.names
		}
		return n.copy(names, n.torn(rng))
	})
}

// clone copies the tree top-down, using pick to copy each node.
func (c *Crash) clone(pick func(*node) *node) *Crash {
	c.mem.mu.Lock()
	defer c.mem.mu.Unlock()
	after := newMemory()
	after.track = true
	after.root = c.mem.root.rebuild(pick)
	after.root.markDurable()
	return &Crash{mem: after, dir: c.dir, free: 1 << 40}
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
		return &node{data: newBlocks(data), modified: n.modified}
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
		return
	}
	n.durableNames = maps.Clone(n.names)
	for _, child := range n.names {
		child.markDurable()
	}
}
