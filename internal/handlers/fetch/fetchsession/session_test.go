package fetchsession

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/limit"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// fakeLog is an empty log.
type fakeLog struct {
	waiters storage.WaiterSet
	start   int64
}

func (l *fakeLog) Watch(w *storage.Waiter, _ int64, r *storage.Registration) { l.waiters.Add(w, r) }
func (l *fakeLog) Offsets() storage.Offsets                                  { return storage.Offsets{Start: l.start} }

// consumer has a session with one partition for each log.
type consumer struct {
	t         *testing.T
	cache     *Cache
	logs      []fakeLog
	id, epoch int32
}

func newConsumer(t *testing.T, logs []fakeLog) *consumer {
	c := &consumer{t: t, cache: NewCache(nil, 1<<30), logs: logs}
	positions := make([]Position, len(logs))
	for i := range positions {
		positions[i].Key = Key{Topic: "t", Index: int32(i)}
	}
	c.id = c.cache.Create(tenant.Owner{}, "", positions, false, time.Now())
	return c
}

func (c *consumer) begin(forgotten ...int32) (Fetch, []Position) {
	c.t.Helper()
	c.epoch++
	req := &message.FetchRequest{SessionID: c.id, SessionEpoch: c.epoch}
	req.ForgottenTopicsData = []message.FetchForgottenTopic{{Topic: "t", Partitions: forgotten}}
	f, positions, err := c.cache.Begin("", req, nil, false, View{}, time.Now())
	if err != nil {
		c.t.Fatal(err)
	}
	return f, positions
}

func (c *consumer) finishIdle(f Fetch, positions []Position) {
	f.Finish(func(i int) Result { return Result{Position: positions[i], Idle: &c.logs[positions[i].Index]} })
}

func (c *consumer) wantActive(want int) {
	c.t.Helper()
	if _, positions := c.begin(); len(positions) != want {
		c.t.Errorf("got %d active partitions, want %d", len(positions), want)
	}
}

func TestChangeBetweenReadAndWaitIsNotLost(t *testing.T) {
	c := newConsumer(t, make([]fakeLog, 2))
	c.finishIdle(c.begin())
	f, _ := c.begin()
	c.logs[1].waiters.Grew(1, true)
	w := storage.NewWaiter(1)
	f.Watch(w)
	if positions, _ := f.Changed(); len(w.C()) != 1 || len(positions) != 1 {
		t.Errorf("got %d wakeups and %d partitions, want 1 of each", len(w.C()), len(positions))
	}
	c.wantActive(1) // the fetch did not finish
}

func TestStartThatMovesBeforeFinishIsNotLost(t *testing.T) {
	c := newConsumer(t, make([]fakeLog, 2))
	f, positions := c.begin()
	c.logs[0].start++
	c.finishIdle(f, positions)
	c.wantActive(1)
}

func TestOvertakenFetchChangesNothing(t *testing.T) {
	c := newConsumer(t, make([]fakeLog, 2))
	old, positions := c.begin()
	c.begin()
	c.finishIdle(old, positions)
	c.wantActive(2)

	c.finishIdle(c.begin())
	f, _ := c.begin()
	c.logs[0].waiters.Wake()
	old.Changed()
	if positions, _ := f.Changed(); len(positions) != 1 {
		t.Errorf("the current fetch got %d changed partitions, want 1", len(positions))
	}
}

func TestAbandonedSessionLeavesTheLog(t *testing.T) {
	c := newConsumer(t, make([]fakeLog, 1))
	c.finishIdle(c.begin())
	c.logs[0].waiters.Grew(1, true)
	e := c.cache.sessions[c.id].entries[0]
	e.changed = false
	c.logs[0].waiters.Grew(1, true)
	if e.changed {
		t.Error("the second append notified the session too")
	}
}

func TestBudgetCoversASession(t *testing.T) {
	const n = 20_000
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	logs, most := make([]fakeLog, n), make([]int32, n-n/100)
	before := heap()
	c := newConsumer(t, logs)
	c.finishIdle(c.begin())
	if got := (heap() - before) / n; got > limit.FetchSessionPartitionBytes {
		t.Errorf("a partition takes %d bytes, want at most %d", got, limit.FetchSessionPartitionBytes)
	}
	for i := range most {
		most[i] = int32(i)
	}
	c.begin(most...)
	if got := cap(c.cache.sessions[c.id].entries); got > n/50 {
		t.Errorf("%d partitions keep a list for %d", n/100, got)
	}
}

func TestEntriesStaySorted(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var list entries
	want := map[Key]bool{}
	for range 300 {
		var added []*entry
		var removed []int
		for _, i := range random.Perm(40)[:random.IntN(20)] {
			key := Key{Topic: string(rune('a' + i%5)), Index: int32(i)}
			at, found := list.search(&key)
			if found != want[key] {
				t.Fatalf("%v: found is %v", key, found)
			}
			want[key] = !found
			if found {
				removed = append(removed, at)
			} else {
				added = append(added, &entry{Key: key})
			}
		}
		list = list.remove(removed).insert(added)
		if !slices.IsSortedFunc(list, func(a, b *entry) int { return a.compare(&b.Key) }) {
			t.Fatal("the entries are not sorted")
		}
	}
}
