package limit

import (
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"weak"
)

type block [64 << 10]byte

func TestFreeListHoldsNoMoreThanWereInUse(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(16))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var created atomic.Int64
	l := FreeList[block]{New: func() *block {
		created.Add(1)
		return new(block)
	}}
	const inUse = 2
	slots := make(chan struct{}, inUse)
	var users sync.WaitGroup
	for range 64 {
		users.Go(func() {
			for range 100 {
				slots <- struct{}{}
				b := l.Get()
				runtime.Gosched()
				l.Put(b)
				<-slots
			}
		})
	}
	users.Wait()
	if got := created.Load(); got > inUse {
		t.Errorf("created %d values, want at most %d", got, inUse)
	}
}

// collect returns when l has noticed a garbage collection.
func collect(l *FreeList[block]) {
	runtime.GC()
	for watching := true; watching; runtime.Gosched() {
		l.spares.mu.Lock()
		watching = l.spares.watching
		l.spares.mu.Unlock()
	}
}

func TestFreeListKeepsOnlyWhatIsUsed(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var l FreeList[block]
	put := func() weak.Pointer[block] {
		b := new(block)
		l.Put(b)
		return weak.Make(b)
	}
	spare, used := put(), put()
	for i := range 3 {
		collect(&l)
		b := l.Get()
		if b != used.Value() {
			t.Fatalf("collection %d took a value that is used between collections", i+1)
		}
		l.Put(b)
	}
	if spare.Value() != nil {
		t.Error("a spare value has survived three collections")
	}
	collect(&l)
	collect(&l)
	if used.Value() != nil {
		t.Error("an idle list has kept a value through two collections")
	}
	runtime.KeepAlive(&l)
}
