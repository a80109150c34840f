package group

import (
	"container/heap"
	"sync"
	"time"
)

// timers is a min-heap with one deadline per group.
type timers struct {
	mu      sync.Mutex
	heap    deadlineHeap
	changed chan struct{} // signaled when the earliest deadline changes
}

func newTimers() *timers { return &timers{changed: make(chan struct{}, 1)} }

// set replaces the deadline of a locked group. A zero time cancels it.
func (t *timers) set(g *group, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case at.Equal(g.deadline):
		return
	case at.IsZero():
		heap.Remove(&t.heap, g.heapIndex)
		g.deadline = at
		return
	case g.deadline.IsZero():
		g.deadline = at
		heap.Push(&t.heap, g)
	default:
		g.deadline = at
		heap.Fix(&t.heap, g.heapIndex)
	}
	if g.heapIndex == 0 {
		select {
		case t.changed <- struct{}{}:
		default:
		}
	}
}

// popDue removes and returns the groups whose deadline has passed, and returns the time
// until the next deadline.
func (t *timers) popDue(now time.Time) (due []*group, next time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(t.heap) > 0 && !now.Before(t.heap[0].deadline) {
		g := heap.Pop(&t.heap).(*group)
		g.deadline = time.Time{}
		due = append(due, g)
	}
	if len(t.heap) == 0 {
		return due, time.Hour
	}
	return due, t.heap[0].deadline.Sub(now)
}

// deadlineHeap implements heap.Interface and maintains group.heapIndex.
type deadlineHeap []*group

func (a deadlineHeap) Len() int           { return len(a) }
func (a deadlineHeap) Less(i, j int) bool { return a[i].deadline.Before(a[j].deadline) }
func (a deadlineHeap) Swap(i, j int) {
	a[i], a[j] = a[j], a[i]
	a[i].heapIndex, a[j].heapIndex = i, j
}

func (a *deadlineHeap) Push(x any) {
	g := x.(*group)
	g.heapIndex = len(*a)
	*a = append(*a, g)
}

func (a *deadlineHeap) Pop() any {
	last := len(*a) - 1
	g := (*a)[last]
	(*a)[last] = nil
	*a = (*a)[:last]
	return g
}
