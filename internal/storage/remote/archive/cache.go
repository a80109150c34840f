package archive

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"time"

	"kaasd/internal/limit/turns"
	"kaasd/internal/storage"
	"kaasd/internal/storage/remote/wal"
)

const (
	entryBytes = 512 // estimated memory of an entry without its value

	// failureLifetime is how long reads that do not wait get the error of a failed load.
	failureLifetime = time.Second
)

// cacheKey identifies the block or index at a position of a segment.
type cacheKey struct {
	log     wal.LogID
	segment objectID
	pos     int64
}

// cacheable is a value in a cache.
type cacheable interface {
	memory() int64
	remove() // frees its disk space
}

// usage is an amount of disk space and memory, in bytes.
type usage struct{ disk, memory int64 }

func (u usage) exceeds(limit usage) bool { return u.disk > limit.disk || u.memory > limit.memory }

// missError means that a value is not cached. Except with storage.MissSkip, retry is
// closed when it is worth asking again.
type missError struct {
	retry  <-chan struct{}
	queued bool // see storage.Slice.Queued
}

func (*missError) Error() string { return "not cached" }

// cache is an LRU cache whose readers share loads. It evicts when a load starts, and
// exceeds its limit only for entries that are in use.
type cache[V cacheable] struct {
	limit   usage
	grace   time.Duration // an entry counts as in use for this long after a read
	noTurns bool          // all readers count as one tenant, and none as waiting

	ctx     context.Context // of the loads, which outlive the reads that start them
	cancel  context.CancelFunc
	loaders sync.WaitGroup

	mu       sync.Mutex
	entries  map[cacheKey]*entry[V]
	order    list.List // loaded and failed entries, least recently used first
	used     usage
	loads    *loadQueue
	wasted   time.Time     // when a value was last evicted without having been used
	loadDone chan struct{} // closed and replaced whenever a load ends
}

// entry is a value or a failure. Both are set before done is closed. cache.mu guards the
// fields that follow them.
type entry[V cacheable] struct {
	cache *cache[V]
	key   cacheKey
	done  chan struct{}
	value V
	err   error

	load    *load // nil once it has ended
	usage   usage
	element *list.Element // nil while loading
	readers int
	used    bool      // by a reader; storage.MissLoad may only be reading ahead
	touched time.Time // of the last read, or of the failure
}

func newCache[V cacheable](limit usage, grace time.Duration, noTurns bool) *cache[V] {
	c := &cache[V]{
		limit: limit, grace: grace, noTurns: noTurns, entries: map[cacheKey]*entry[V]{},
		loads: newLoadQueue(), loadDone: make(chan struct{}),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// get returns a loaded entry, which the caller must release. disk is the space that load
// needs. Unless miss is storage.MissWait, the error may be a *missError. The load takes a turn
// of the reader in ctx.
func (c *cache[V]) get(ctx context.Context, key cacheKey, disk int64, miss storage.Miss, load func(context.Context) (V, error)) (*entry[V], error) {
	reader := c.reader(ctx)
	waiting := false
	for {
		e, queued, err := c.acquire(reader, key, disk, miss, load)
		if queued && miss == storage.MissWait && !waiting {
			waiting = true
			endWait := reader.BeginWait(turns.ForDownloads)
			defer endWait()
		}
		if err == nil {
			if err := e.await(ctx); err != nil {
				e.release()
				return nil, err
			}
			return e, nil
		}
		missed, ok := errors.AsType[*missError](err)
		if !ok {
			return nil, err
		}
		if miss != storage.MissWait {
			missed.queued = queued && !c.noTurns
			return nil, missed
		}
		select {
		case <-missed.retry:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c *cache[V]) reader(ctx context.Context) storage.Reader {
	if c.noTurns {
		return background{}
	}
	return readerIn(ctx)
}

// acquire is get without blocking. With storage.MissWait the entry may still be loading.
// queued reports whether its load lacks a slot, or even a place in the queue.
func (c *cache[V]) acquire(
	reader storage.Reader, key cacheKey, disk int64, miss storage.Miss, load func(context.Context) (V, error),
) (_ *entry[V], queued bool, _ error) {
	tenant := reader.Tenant().Whole()
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[key]
	if e != nil && e.err != nil {
		if miss != storage.MissWait && time.Since(e.touched) < failureLifetime {
			return nil, false, e.err
		}
		c.unlink(e)
		e = nil
	}
	switch {
	case e != nil && e.element != nil:
		e.touched = time.Now()
		c.order.MoveToBack(e.element)
	case miss == storage.MissSkip:
		return nil, false, &missError{}
	case c.ctx.Err() != nil:
		return nil, false, errClosed
	case e != nil:
		if !c.loads.want(e.load, tenant) {
			return nil, true, &missError{retry: c.loadDone}
		}
	default:
		l := newLoad()
		if !c.loads.want(l, tenant) {
			return nil, true, &missError{retry: c.loadDone}
		}
		e = &entry[V]{cache: c, key: key, done: make(chan struct{}), load: l}
		c.entries[key] = e
		c.loaders.Go(func() {
			<-l.start
			c.fill(e, disk, load)
		})
	}
	queued = e.load != nil && !e.load.started()
	if e.element == nil && miss == storage.MissLoad {
		return nil, queued, &missError{retry: e.done}
	}
	e.readers++
	e.used = e.used || miss != storage.MissLoad
	return e, queued, nil
}

func (c *cache[V]) fill(e *entry[V], disk int64, load func(context.Context) (V, error)) {
	c.reserve(disk)
	value, err := load(c.ctx)

	c.mu.Lock()
	defer c.mu.Unlock()
	e.value = value
	e.err = err
	e.usage = usage{memory: entryBytes}
	if err == nil {
		e.usage = usage{disk, entryBytes + value.memory()}
	}
	c.used = usage{c.used.disk - disk + e.usage.disk, c.used.memory + e.usage.memory}
	e.element = c.order.PushBack(e)
	e.touched = time.Now()
	c.loads.end(e.load)
	e.load = nil
	close(e.done)
	close(c.loadDone)
	c.loadDone = make(chan struct{})
}

// reserve accounts for disk space, or returns it if disk is negative. It then evicts
// entries until the cache is within its limit.
func (c *cache[V]) reserve(disk int64) {
	var evicted []V
	c.mu.Lock()
	c.used.disk += disk
	for next := c.order.Front(); next != nil && c.used.exceeds(c.limit); {
		e := next.Value.(*entry[V])
		next = next.Next()
		if e.readers > 0 || time.Since(e.touched) < c.grace {
			continue
		}
		c.unlink(e)
		if e.err != nil {
			continue
		}
		evicted = append(evicted, e.value)
		if !e.used {
			c.wasted = time.Now()
		}
	}
	c.mu.Unlock()
	for _, value := range evicted {
		value.remove()
	}
}

// EvictHalf frees half of the disk space in use, except for blocks that are being read.
func (s *Store) EvictHalf() {
	used, _ := s.blocks.stats()
	rest := max(0, s.o.CacheBytes-used.disk/2)
	s.blocks.reserve(rest)
	s.blocks.reserve(-rest)
}

// unlink removes a loaded or failed entry. The caller holds mu.
func (c *cache[V]) unlink(e *entry[V]) {
	delete(c.entries, e.key)
	c.order.Remove(e.element)
	c.used = usage{c.used.disk - e.usage.disk, c.used.memory - e.usage.memory}
}

// stats returns the space in use and the number of pending loads.
func (c *cache[V]) stats() (used usage, pending int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.used, c.loads.pending
}

// pendingOf returns the number of pending loads that count for the tenant of the reader in ctx.
func (c *cache[V]) pendingOf(ctx context.Context) int {
	tenant := c.reader(ctx).Tenant().Whole()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.loads.pendingOf(tenant)
}

// lastWaste returns when a value was last evicted without having been used.
func (c *cache[V]) lastWaste() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.wasted
}

// close cancels the loads and waits for them.
func (c *cache[V]) close() {
	c.mu.Lock() // acquire must not start a load after Wait has begun
	c.cancel()
	c.mu.Unlock()
	c.loaders.Wait()
}

func (e *entry[V]) await(ctx context.Context) error {
	select {
	case <-e.done: // a hit succeeds even if ctx is canceled
		return e.err
	default:
	}
	select {
	case <-e.done:
		return e.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// invalidate makes later reads load the value again. The caller must still release e.
func (e *entry[V]) invalidate() {
	c := e.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries[e.key] == e {
		c.unlink(e)
	}
}

func (e *entry[V]) release() {
	c := e.cache
	c.mu.Lock()
	e.readers--
	invalidated := e.readers == 0 && e.err == nil && c.entries[e.key] != e
	c.mu.Unlock()
	if invalidated {
		e.value.remove()
	}
}
