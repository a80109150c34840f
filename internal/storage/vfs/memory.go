package vfs

import (
	"errors"
	"io/fs"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
)

// memory is an FS backed by a tree of nodes.
type memory struct {
	mu       sync.RWMutex
	root     *node
	capacity int64
	used     int64 // total size of the linked files
	track    bool  // maintain the nodes' durable copies, for Crash
}

// node is a directory if names is non-nil, and otherwise a file.
type node struct {
	names    map[string]*node
	data     blocks
	modified time.Time
	unlinked bool

	durable      []byte           // file content at the last sync
	durableNames map[string]*node // directory entries at the last sync
	unwritten    map[int64]bool   // positions of the pages that a failed sync has marked clean
	unreadable   map[int64]bool   // positions of the blocks that the disk cannot read
	locked       bool

	allocated, durableAllocated int64 // see File.Allocate
}

// Memory returns an empty in-memory file system of unlimited size.
func Memory() FS { return newMemory() }

// BoundedMemory returns an in-memory file system whose Free and Total describe a
// disk of capacity bytes. Writes are not rejected: the caller enforces the limit
// by checking Free, and can therefore still record deletions when it is reached.
func BoundedMemory(capacity int64) FS {
	m := newMemory()
	m.capacity = capacity
	return m
}

func newMemory() *memory {
	return &memory{capacity: math.MaxInt64, root: &node{names: map[string]*node{}}}
}

func pathError(op, name string, err error) error { return &fs.PathError{Op: op, Path: name, Err: err} }

func parts(name string) []string {
	name = strings.Trim(path.Clean(name), "/")
	if name == "." || name == "" {
		return nil
	}
	return strings.Split(name, "/")
}

// find returns the node at a path, or nil. The caller holds mu.
func (m *memory) find(name string) *node {
	at := m.root
	for _, part := range parts(name) {
		if at = at.names[part]; at == nil {
			return nil
		}
	}
	return at
}

// parentDir returns the parent directory and base name of a path. The caller holds mu.
func (m *memory) parentDir(op, name string) (*node, string, error) {
	dir := m.find(parent(name))
	if dir == nil || dir.names == nil {
		return nil, "", pathError(op, name, fs.ErrNotExist)
	}
	return dir, path.Base(name), nil
}

var (
	_ FS = (*memory)(nil)
	_ FS = osFS{}
	_ FS = (*Crash)(nil)
)

func (m *memory) Open(name string) (File, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	n := m.find(name)
	if n == nil {
		return nil, pathError("open", name, fs.ErrNotExist)
	}
	if n.names != nil {
		return nil, pathError("open", name, errors.New("is a directory"))
	}
	return &memoryFile{fs: m, node: n}, nil
}

func (m *memory) OpenWrite(name string) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir, base, err := m.parentDir("open", name)
	if err != nil {
		return nil, err
	}
	n := dir.names[base]
	if n == nil {
		n = &node{modified: time.Now()}
		dir.names[base] = n
	}
	if n.names != nil {
		return nil, pathError("open", name, errors.New("is a directory"))
	}
	return &memoryFile{fs: m, node: n}, nil
}

func (m *memory) ReadDir(name string) ([]string, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	n := m.find(name)
	if n == nil {
		return nil, pathError("readdir", name, fs.ErrNotExist)
	}
	if n.names == nil {
		return nil, pathError("readdir", name, errors.New("not a directory"))
	}
	return slices.Sorted(maps.Keys(n.names)), nil
}

func (m *memory) Stat(name string) (int64, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	n := m.find(name)
	if n == nil {
		return 0, pathError("stat", name, fs.ErrNotExist)
	}
	return n.data.size(), nil
}

func (m *memory) ModTime(name string) (time.Time, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	n := m.find(name)
	if n == nil {
		return time.Time{}, pathError("stat", name, fs.ErrNotExist)
	}
	return n.modified, nil
}

func (m *memory) Shared(name string) (bool, error) {
	_, err := m.Stat(name)
	return false, err
}

// unlink removes a directory entry if it exists. The caller holds mu.
func (m *memory) unlink(dir *node, name string) {
	if n := dir.names[name]; n != nil {
		m.used -= n.data.size()
		n.unlinked = true
		delete(dir.names, name)
	}
}

func (m *memory) Rename(from, to string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	src, a, err := m.parentDir("rename", from)
	if err != nil {
		return err
	}
	dst, b, err := m.parentDir("rename", to)
	if err != nil {
		return err
	}
	n := src.names[a]
	if n == nil {
		return pathError("rename", from, fs.ErrNotExist)
	}
	if old := dst.names[b]; old != nil && len(old.names) > 0 {
		return pathError("rename", to, errors.New("directory not empty"))
	}
	delete(src.names, a)
	m.unlink(dst, b)
	dst.names[b] = n
	return nil
}

func (m *memory) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir, base, err := m.parentDir("remove", name)
	if err != nil {
		return err
	}
	n := dir.names[base]
	if n == nil {
		return pathError("remove", name, fs.ErrNotExist)
	}
	if len(n.names) > 0 {
		return pathError("remove", name, errors.New("directory not empty"))
	}
	m.unlink(dir, base)
	return nil
}

func (m *memory) MkdirAll(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	at := m.root
	for _, part := range parts(name) {
		next := at.names[part]
		if next == nil {
			next = &node{names: map[string]*node{}}
			at.names[part] = next
		}
		if next.names == nil {
			return pathError("mkdir", name, errors.New("not a directory"))
		}
		at = next
	}
	return nil
}

func (m *memory) SyncDir(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.find(name)
	if n == nil || n.names == nil {
		return pathError("sync", name, fs.ErrNotExist)
	}
	if m.track {
		n.durableNames = maps.Clone(n.names)
	}
	return nil
}

func (m *memory) Lock(name string) (Lock, error) {
	if _, err := m.OpenWrite(name); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.find(parent(name))
	if n.locked {
		return nil, &LockedError{Name: name}
	}
	n.locked = true
	return memoryLock{&memoryFile{m, n}, parent(name)}, nil
}

func (m *memory) Locked(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if n := m.find(parent(name)); n != nil && n.locked {
		return &LockedError{Name: name}
	}
	return nil
}

func (m *memory) Free(string) (int64, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.capacity == math.MaxInt64 {
		return m.capacity, nil
	}
	return max(m.capacity-m.used, 0), nil
}

func (m *memory) Total(string) (int64, error) { return m.capacity, nil }

type memoryLock struct {
	*memoryFile
	dir string
}

func (l memoryLock) Check() error { return l.CheckName(l.dir) }

func (l memoryLock) Close() error {
	l.fs.mu.Lock()
	defer l.fs.mu.Unlock()
	l.node.locked = false
	return nil
}
