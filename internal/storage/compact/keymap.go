package compact

import (
	"hash/maphash"
	"math"
	"math/bits"
)

const slotBytes = 20

// slot is empty if hash[0] is 0. Its 32-bit fields avoid padding.
type slot struct {
	hash   [4]uint32
	offset uint32 // relative to keyMap.base
}

// keyMap maps the 128-bit hash of a key to its newest offset, in fixed memory.
// The hash has random seeds, so producers cannot choose colliding keys.
//
// It is an ordered hash table (Amble and Knuth) with linear probing: a probe
// sequence passes only slots whose hash[0] is at least the key's. A lookup of an
// absent key thus ends early even when the table is nearly full.
type keyMap struct {
	seeds [2]maphash.Seed
	slots []slot
	free  int // keys that can still be added
	base  int64
}

// newKeyMap returns a map for the offsets [from, to) that takes at most maxBytes,
// but holds at least one key.
func newKeyMap(from, to, maxBytes int64, loadFactor float64) *keyMap {
	n := int(max(min(float64(maxBytes/slotBytes), float64(to-from+1)/loadFactor+1), 2))
	return &keyMap{
		seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		slots: make([]slot, n), free: min(max(int(float64(n)*loadFactor), 1), n-1), base: from,
	}
}

func (m *keyMap) bytes() int64 { return int64(len(m.slots)) * slotBytes }

// find returns the hash of key and the slot that holds it or would have to.
func (m *keyMap) find(key []byte) (hash [4]uint32, i int, found bool) {
	a, b := maphash.Bytes(m.seeds[0], key), maphash.Bytes(m.seeds[1], key)
	hash = [4]uint32{max(uint32(a), 1), uint32(a >> 32), uint32(b), uint32(b >> 32)}
	home, _ := bits.Mul64(b, uint64(len(m.slots)))
	for i = int(home); m.slots[i].hash[0] >= hash[0]; i = m.after(i) {
		if m.slots[i].hash[0] == hash[0] && m.slots[i].hash == hash {
			return hash, i, true
		}
	}
	return hash, i, false
}

func (m *keyMap) after(i int) int {
	if i++; i < len(m.slots) {
		return i
	}
	return 0
}

// put sets the offset of key. It returns false if the map is full.
func (m *keyMap) put(key []byte, offset int64) bool {
	hash, i, found := m.find(key)
	if offset-m.base > math.MaxUint32 || !found && m.free == 0 {
		return false
	}
	s := slot{hash, uint32(offset - m.base)}
	if found {
		m.slots[i] = s
		return true
	}
	for m.free--; s.hash[0] != 0; i = m.after(i) {
		if m.slots[i].hash[0] < s.hash[0] {
			s, m.slots[i] = m.slots[i], s
		}
	}
	return true
}

// superseded reports whether key has a record after offset.
func (m *keyMap) superseded(key []byte, offset int64) bool {
	_, i, found := m.find(key)
	return found && m.base+int64(m.slots[i].offset) > offset
}
