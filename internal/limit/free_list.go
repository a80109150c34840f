package limit

import (
	"sync"
	"weak"
)

// FreeList recycles values that are too large for a sync.Pool, which is from about 64 KiB.
//
// A sync.Pool keeps one value for each processor, which no other processor can take. With 64
// processors, one goroutine at a time can thus leave 64 values behind. A FreeList holds no more than
// were in use at once. Like a sync.Pool, it loses a value that stays unused between two garbage
// collections. An idle process has one every two minutes.
//
// A FreeList is safe for concurrent use.
type FreeList[T any] struct {
	New func() *T // if nil, new values are zero

	mu       sync.Mutex
	recent   []*T               // put since the last collection
	older    weak.Pointer[[]*T] // the next collection frees them
	watching bool               // age runs after the next collection
}

// Get returns the value that was put last, or a new one.
func (l *FreeList[T]) Get() *T {
	if value := l.take(); value != nil {
		return value
	}
	if l.New != nil {
		return l.New()
	}
	return new(T)
}

func (l *FreeList[T]) take() *T {
	l.mu.Lock()
	defer l.mu.Unlock()
	values := &l.recent
	if len(*values) == 0 {
		values = l.older.Value()
	}
	if values == nil || len(*values) == 0 {
		return nil
	}
	last := len(*values) - 1
	value := (*values)[last]
	(*values)[last] = nil
	*values = (*values)[:last]
	return value
}

// Put makes a value available for reuse.
func (l *FreeList[T]) Put(value *T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recent = append(l.recent, value)
	if !l.watching {
		l.watching = true
		afterCollection((*FreeList[T]).age, l)
	}
}

func (l *FreeList[T]) age() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.older = weak.Make(new(l.recent))
	l.recent = nil
	l.watching = false
}
