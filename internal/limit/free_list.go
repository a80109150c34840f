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

	spares spares
}

// Get returns the value that was put last, or a new one.
func (l *FreeList[T]) Get() *T {
	if value, ok := l.spares.take().(*T); ok {
		return value
	}
	if l.New != nil {
		return l.New()
	}
	return new(T)
}

// Put makes a value available for reuse.
func (l *FreeList[T]) Put(value *T) { l.spares.put(value) }

// spares is not generic, because a copy of its code for each type of request adds 800 kB to the binary.
type spares struct {
	mu       sync.Mutex
	recent   []any               // put since the last collection
	older    weak.Pointer[[]any] // the next collection frees them
	watching bool                // age runs after the next collection
}

func (s *spares) take() any {
	s.mu.Lock()
	defer s.mu.Unlock()
	values := &s.recent
	if len(*values) == 0 {
		values = s.older.Value()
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

func (s *spares) put(value any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recent = append(s.recent, value)
	if !s.watching {
		s.watching = true
		afterCollection((*spares).age, s)
	}
}

func (s *spares) age() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.older = weak.Make(new(s.recent))
	s.recent = nil
	s.watching = false
}
