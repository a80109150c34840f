package objecttest

import "maps"

// Copy returns an independent bucket with the same objects.
func (m *Memory) Copy() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	copied := NewMemory()
	maps.Copy(copied.objects, m.objects)
	return copied
}

// Restore replaces all objects with those of a copy.
func (m *Memory) Restore(from *Memory) {
	objects := from.Copy().objects
	m.mu.Lock()
	defer m.mu.Unlock()
	m.objects = objects
}
