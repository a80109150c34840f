package segment

import (
	"container/list"
	"sync"
)

// indexCache is an LRU cache of the indexes of sealed segments, limited to max bytes.
type indexCache struct {
	max int64

	mu    sync.Mutex
	bytes int64
	order *list.List // *cachedIndex values, most recently used first
	byKey map[indexKey]*list.Element
}

type indexKey struct {
	seg    *segment
	aborts bool // an abortIndex instead of an *index
}

type cachedIndex struct {
	key indexKey
	idx interface{ bytes() int64 }
}

func newIndexCache(max int64) *indexCache {
	return &indexCache{max: max, order: list.New(), byKey: map[indexKey]*list.Element{}}
}

func (c *indexCache) get(s *segment) *index {
	x, _ := c.lookup(indexKey{s, false}).(*index)
	return x
}

func (c *indexCache) getAborts(s *segment) abortIndex {
	x, _ := c.lookup(indexKey{s, true}).(abortIndex)
	return x
}

func (c *indexCache) put(s *segment, x *index) { c.insert(&cachedIndex{indexKey{s, false}, x}) }

func (c *indexCache) putAborts(s *segment, x abortIndex) {
	c.insert(&cachedIndex{indexKey{s, true}, x})
}

func (c *indexCache) lookup(key indexKey) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.byKey[key]
	if e == nil {
		return nil
	}
	c.order.MoveToFront(e)
	return e.Value.(*cachedIndex).idx
}

func (c *indexCache) insert(x *cachedIndex) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(x.key)
	c.byKey[x.key] = c.order.PushFront(x)
	c.bytes += x.idx.bytes()
	for c.bytes > c.max && c.order.Len() > 1 {
		c.remove(c.order.Back().Value.(*cachedIndex).key)
	}
}

func (c *indexCache) drop(s *segment) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(indexKey{s, false})
	c.remove(indexKey{s, true})
}

// remove drops one index. The caller holds mu.
func (c *indexCache) remove(key indexKey) {
	e := c.byKey[key]
	if e == nil {
		return
	}
	c.bytes -= e.Value.(*cachedIndex).idx.bytes()
	c.order.Remove(e)
	delete(c.byKey, key)
}
