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
	byKey map[*segment]*list.Element
}

type cachedIndex struct {
	seg *segment
	idx *index
}

func newIndexCache(max int64) *indexCache {
	return &indexCache{max: max, order: list.New(), byKey: map[*segment]*list.Element{}}
}

func (c *indexCache) get(s *segment) *index {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.byKey[s]
	if e == nil {
		return nil
	}
	c.order.MoveToFront(e)
	return e.Value.(*cachedIndex).idx
}

func (c *indexCache) put(s *segment, x *index) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(s)
	c.byKey[s] = c.order.PushFront(&cachedIndex{s, x})
	c.bytes += x.bytes()
	for c.bytes > c.max && c.order.Len() > 1 {
		c.remove(c.order.Back().Value.(*cachedIndex).seg)
	}
}

func (c *indexCache) drop(s *segment) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(s)
}

// remove drops the index of s. The caller holds mu.
func (c *indexCache) remove(s *segment) {
	e := c.byKey[s]
	if e == nil {
		return
	}
	c.bytes -= e.Value.(*cachedIndex).idx.bytes()
	c.order.Remove(e)
	delete(c.byKey, s)
}
