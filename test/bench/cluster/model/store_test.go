package model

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

	"github.com/klauspost/compress/s2"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/object"
)

const (
	blockSize = 256 << 10
	pageSize  = 1000 // objects in a page of a listing
)

// Store holds the objects of a bucket and counts the requests of its clients. Unlike
// objecttest.Memory it compresses them, because a workload uploads gigabytes.
type Store struct {
	mu        sync.Mutex
	objects   map[string]map[string]stored // by directory and name, for quick listings
	manifests int
	requests  map[Request]int
	billed    time.Time // when requests was last empty
}

type stored struct {
	object.Info
	blocks [][]byte // immutable; each is blockSize bytes of the object, compressed
}

// NewStore returns an empty store.
func NewStore() *Store {
	return &Store{objects: map[string]map[string]stored{}, requests: map[Request]int{}, billed: time.Now()}
}

// Bill returns the requests since the previous call.
func (s *Store) Bill() Bill {
	s.mu.Lock()
	defer s.mu.Unlock()
	bill := Bill{Requests: s.requests, Period: time.Since(s.billed)}
	s.requests = map[Request]int{}
	s.billed = time.Now()
	return bill
}

// Manifests returns how many manifests were ever stored: one per checkpoint or merge.
func (s *Store) Manifests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.manifests
}

// Client returns a client whose requests take the given time. A listing's page and a
// deletion take as long as an empty GET. A request that is canceled is billed, and has
// no effect. If arrive is not nil, it runs before a request takes effect and may fail it.
func (s *Store) Client(delays *Delays, arrive func(name string) error) object.Bucket {
	return client{s, delays, arrive}
}

type client struct {
	*Store
	delays *Delays
	arrive func(name string) error
}

// request bills a request and waits for its response.
func (c client) request(ctx context.Context, method, name string, delay time.Duration) error {
	if err := ctx.Err(); err != nil {
		return err // never sent
	}
	c.mu.Lock()
	c.requests[Request{method, directory(name)}]++
	c.mu.Unlock()
	if !ctxtime.Sleep(ctx, delay) || c.arrive == nil {
		return ctx.Err()
	}
	return c.arrive(name)
}

func (c client) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	blocks, err := compress(content, size)
	if err != nil {
		return fmt.Errorf("put %s: %w", name, err)
	}
	if err := c.request(ctx, "PUT", name, c.delays.Put(size)); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.objects[directory(name)] == nil {
		c.objects[directory(name)] = map[string]stored{}
	}
	c.objects[directory(name)][name] = stored{object.Info{Name: name, Size: size, Modified: time.Now()}, blocks}
	if strings.HasSuffix(name, ".manifest") {
		c.manifests++
	}
	return nil
}

var buffers = sync.Pool{New: func() any { return new([3 * blockSize]byte) }}

func compress(content io.ReaderAt, size int64) (blocks [][]byte, err error) {
	r := io.NewSectionReader(content, 0, size)
	buffer := buffers.Get().(*[3 * blockSize]byte)
	defer buffers.Put(buffer)
	plain, scratch := buffer[:blockSize], buffer[blockSize:]
	for left := size; left > 0; left -= blockSize {
		n, err := io.ReadFull(r, plain[:min(left, blockSize)])
		if err != nil {
			return nil, err
		}
		blocks = append(blocks, bytes.Clone(s2.EncodeSnappy(scratch, plain[:n])))
	}
	return blocks, nil
}

func (c client) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if offset < 0 || length <= 0 && length != object.ToEnd {
		return nil, fmt.Errorf("get %s: invalid range of %d bytes at %d", name, length, offset)
	}
	c.mu.Lock()
	o, found := c.objects[directory(name)][name]
	c.mu.Unlock()
	start, end := min(offset, o.Size), o.Size
	if length != object.ToEnd {
		end = min(offset+length, end)
	}
	if err := c.request(ctx, "GET", name, c.delays.Get(end-start)); err != nil {
		return nil, err
	}
	if !found {
		return nil, fmt.Errorf("get %s: %w", name, object.ErrNotFound)
	}
	var parts []io.Reader
	for base := start - start%blockSize; base < end; base += blockSize {
		plain, err := s2.Decode(nil, o.blocks[base/blockSize])
		if err != nil {
			return nil, fmt.Errorf("get %s: %w", name, err)
		}
		parts = append(parts, bytes.NewReader(plain[max(start-base, 0):min(end-base, blockSize)]))
	}
	return io.NopCloser(io.MultiReader(parts...)), nil
}

func (c client) List(ctx context.Context, prefix string) iter.Seq2[object.Info, error] {
	return object.ListPages(ctx, c, prefix)
}

// ListPage implements object.Pager. A token is the last name of the previous page.
func (c client) ListPage(ctx context.Context, prefix, token string) (page object.Page, err error) {
	if err := c.request(ctx, "LIST", prefix, c.delays.Get(0)); err != nil {
		return object.Page{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for dir, objects := range c.objects {
		if !strings.HasPrefix(dir, directory(prefix)) {
			continue
		}
		for name, o := range objects {
			if strings.HasPrefix(name, prefix) && name > token {
				page.Objects = append(page.Objects, o.Info)
			}
		}
	}
	slices.SortFunc(page.Objects, func(a, b object.Info) int { return strings.Compare(a.Name, b.Name) })
	if len(page.Objects) > pageSize {
		page.Objects = page.Objects[:pageSize]
		page.Next = page.Objects[pageSize-1].Name
	}
	return page, nil
}

func (c client) Delete(ctx context.Context, name string) error {
	if err := c.request(ctx, "DELETE", name, c.delays.Get(0)); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.objects[directory(name)], name)
	return nil
}
