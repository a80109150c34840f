// Package objecttest provides an in-memory object.Bucket, a client that injects faults,
// and the contract test of every object.Bucket. The first two work under
// testing/synctest.
package objecttest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"kaasd/internal/storage/object"
)

// Memory is an object.Bucket in memory.
type Memory struct {
	mu      sync.Mutex
	objects map[string]stored
}

var _ object.Bucket = (*Memory)(nil)

type stored struct {
	data     []byte // immutable
	modified time.Time
}

// NewMemory returns an empty bucket.
func NewMemory() *Memory { return &Memory{objects: map[string]stored{}} }

func readContent(content io.ReaderAt, size int64) ([]byte, error) {
	data := make([]byte, size)
	_, err := io.ReadFull(io.NewSectionReader(content, 0, size), data)
	if known, ok := content.(object.Checksummer); ok && err == nil && known.Checksum() != object.Checksum(0).Add(data) {
		return nil, fmt.Errorf("%w: the content fails its checksum", object.ErrUnavailable)
	}
	return data, err
}

// Put implements object.Bucket.
func (m *Memory) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	data, err := readContent(content, size)
	if err != nil {
		return fmt.Errorf("put %s: %w", name, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.objects[name] = stored{data: data, modified: time.Now()}
	return nil
}

// Get implements object.Bucket.
func (m *Memory) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if offset < 0 || length <= 0 && length != object.ToEnd {
		return nil, fmt.Errorf("get %s: invalid range of %d bytes at %d", name, length, offset)
	}
	o, ok := m.lookup(name)
	if !ok {
		return nil, fmt.Errorf("get %s: %w", name, object.ErrNotFound)
	}
	data := o.data[min(offset, int64(len(o.data))):]
	if length != object.ToEnd {
		data = data[:min(length, int64(len(data)))]
	}
	return io.NopCloser(&body{ctx: ctx, data: bytes.NewReader(data)}), nil
}

// body fails once the context of its request has ended, like an HTTP response.
type body struct {
	ctx  context.Context
	data io.Reader
}

func (b *body) Read(p []byte) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	return b.data.Read(p)
}

func (m *Memory) lookup(name string) (stored, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	o, ok := m.objects[name]
	return o, ok
}

// List implements object.Bucket.
func (m *Memory) List(ctx context.Context, prefix string) iter.Seq2[object.Info, error] {
	return func(yield func(object.Info, error) bool) {
		if err := ctx.Err(); err != nil {
			yield(object.Info{}, err)
			return
		}
		for _, name := range m.Names(prefix) {
			o, ok := m.lookup(name)
			if ok && !yield(object.Info{Name: name, Size: int64(len(o.data)), Modified: o.modified}, nil) {
				return
			}
		}
	}
}

// Delete implements object.Bucket.
func (m *Memory) Delete(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.objects, name)
	return nil
}

// Names returns the sorted names with a prefix.
func (m *Memory) Names(prefix string) (names []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name := range m.objects {
		if strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Corrupt inverts one byte of an object. A negative offset counts from the end.
func (m *Memory) Corrupt(name string, offset int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	o := m.objects[name]
	if offset < 0 {
		offset += len(o.data)
	}
	o.data = bytes.Clone(o.data)
	o.data[offset] ^= 0xff
	m.objects[name] = o
}
