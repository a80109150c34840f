package mempool

import (
	"context"
	"io"
	"testing"
)

const kib = 1 << 10

// ready reports whether a queued reservation was granted.
func ready(r *Reservation) bool {
	select {
	case <-r.ready:
		return true
	default:
		return false
	}
}

func TestPoolLimitsEachReservation(t *testing.T) {
	pool := New(1024*kib, nil)
	var first, second, third Reservation
	if !pool.Reserve(&first, 256*kib) {
		t.Fatal("a reservation within the per-request limit was queued")
	}
	if pool.Reserve(&first, 256*kib); !ready(&first) {
		t.Error("the only waiter did not get the overflow slot")
	}
	if pool.used != 0 || pool.overflow != &first {
		t.Errorf("got %d bytes used, want the overflow reservation excluded", pool.used)
	}
	if !pool.Reserve(&first, 4096*kib) {
		t.Error("the overflow reservation was queued")
	}
	pool.Reserve(&second, 256*kib)
	if pool.Reserve(&second, kib) || ready(&second) {
		t.Error("a second reservation exceeded the per-request limit")
	}
	if !pool.Reserve(&third, 256*kib) {
		t.Error("a reservation that fits was queued behind one that does not")
	}
	pool.Release(&first)
	if !ready(&second) || pool.overflow != &second {
		t.Error("the next waiter did not get the overflow slot")
	}
	pool.Release(&second)
	pool.Release(&third)
	if pool.used != 0 || pool.overflow != nil {
		t.Errorf("got %d bytes used after releasing everything, want 0", pool.used)
	}
}

func TestPoolKeepsHeadroomForSmallReservations(t *testing.T) {
	pool := New(4096*kib, nil)
	for i := range 12 {
		if !pool.Reserve(&Reservation{Large: true}, 256*kib) {
			t.Fatalf("large frame %d had to wait", i)
		}
	}
	var overflowing, waits Reservation
	overflowing.Large, waits.Large = true, true
	if pool.Reserve(&overflowing, 256*kib); pool.overflow != &overflowing {
		t.Fatal("a large reservation that does not fit did not get the overflow slot")
	}
	if pool.Reserve(&waits, 256*kib) || ready(&waits) {
		t.Error("a large reservation used the headroom for small ones")
	}
	for i := range 4 {
		if !pool.Reserve(&Reservation{}, 256*kib) {
			t.Errorf("small frame %d had to wait", i)
		}
	}
	if pool.Reserve(&Reservation{}, 256*kib) {
		t.Error("reservations exceeded the limit")
	}
}

func TestOldestWaiterGetsOverflowSlot(t *testing.T) {
	pool := New(512*kib, nil)
	var oldest, young, overflowing Reservation
	pool.Reserve(&oldest, 256*kib)
	pool.Reserve(&young, kib)
	pool.Reserve(&overflowing, 255*kib)
	if pool.Reserve(&overflowing, kib); pool.overflow != &overflowing {
		t.Fatal("the pool is full but the overflow slot is free")
	}
	if pool.Reserve(&young, 256*kib) || pool.Reserve(&oldest, kib) {
		t.Fatal("reservations exceeded the limit")
	}
	pool.Release(&overflowing)
	if pool.overflow != &oldest || !ready(&oldest) {
		t.Error("the oldest waiter did not get the overflow slot")
	}
	if ready(&young) {
		t.Error("a reservation exceeded the per-request limit")
	}
	pool.Release(&oldest)
	if !ready(&young) {
		t.Error("the next waiter did not get the overflow slot")
	}
}

func TestWaitEndsOnCancellation(t *testing.T) {
	pool := New(512*kib, nil)
	var overflowing, r Reservation
	pool.Reserve(&overflowing, 512*kib)
	fill := []Reservation{{}, {}}
	for i := range fill {
		pool.Reserve(&fill[i], 256*kib)
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	pool.Reserve(&r, kib)
	cancel(io.EOF)
	if err := pool.Wait(ctx, nil, &r); err != io.EOF {
		t.Errorf("got %v, want %v", err, io.EOF)
	}
	stop := make(chan struct{})
	close(stop)
	pool.Reserve(&r, kib)
	if err := pool.Wait(t.Context(), stop, &r); err != ErrStopped {
		t.Errorf("got %v, want %v", err, ErrStopped)
	}
	if pool.waiting != 0 {
		t.Errorf("got %d still waiting", pool.waiting)
	}
}

func TestNextBufferSize(t *testing.T) {
	empty, busy := New(4*kib, nil), New(4*kib, nil)
	busy.Reserve(&Reservation{}, 3*kib)
	tests := []struct{ have, size, want, tight int }{
		{0, 4097, 8 * kib, 4 * kib},
		{0, 200 * kib, 256 * kib, 4 * kib},
		{0, 100 << 20, 256 * kib, 4 * kib},
		{4 * kib, 100 << 20, 256 * kib, 16 * kib},
		{16 * kib, 20 * kib, 32 * kib, 32 * kib},
		{64 * kib, 100 << 20, 256 * kib, 256 * kib},
		{256 * kib, 300 * kib, 512 * kib, 512 * kib},
		{256 * kib, 100 << 20, 1 << 20, 1 << 20},
		{1 << 20, 1<<20 + 1, 1<<20 + 1, 1<<20 + 1},
		{1 << 20, 100 << 20, 2 << 20, 2 << 20},
		{64 << 20, 100 << 20, 100 << 20, 100 << 20},
	}
	for _, test := range tests {
		if got := empty.NextBufferSize(test.have, test.size); got != test.want {
			t.Errorf("NextBufferSize(%d, %d): got %d, want %d", test.have, test.size, got, test.want)
		}
		if got := busy.NextBufferSize(test.have, test.size); got != test.tight {
			t.Errorf("NextBufferSize(%d, %d) when memory is tight: got %d, want %d", test.have, test.size, got, test.tight)
		}
	}
}

func TestFrameInABusyPoolWithAReserveWaitsOnlyOnce(t *testing.T) {
	p := NewWithReserve(1024*kib, nil)
	for range 3 {
		p.Reserve(&Reservation{}, 256*kib)
	}
	for size, want := range map[int]int{20 * kib: 32 * kib, 200 * kib: 256 * kib, 900 * kib: 1024 * kib} {
		if first, next := p.NextBufferSize(0, size), p.NextBufferSize(MinBuffer, size); first != MinBuffer || next != want {
			t.Errorf("a frame of %d bytes got %d and then %d, want %d and %d", size, first, next, MinBuffer, want)
		}
	}
}

func TestWholeBufferSize(t *testing.T) {
	const mib = 1 << 20
	for _, test := range []struct {
		limit, used int64
		size, want  int
	}{
		{40 * mib, 0, 300 * kib, 512 * kib},
		{40 * mib, 0, 20 * mib, 20 * mib},
		{32 * mib, 11 * mib, 5 * mib, 5 * mib},
		{32 * mib, 12 * mib, 5 * mib, 0}, // less than half would stay free
	} {
		pool := New(test.limit, nil)
		pool.used = test.used
		if got := pool.WholeBufferSize(test.size); got != test.want {
			t.Errorf("%+v: got %d", test, got)
		}
	}
}

func TestLargeBufferIsNotRoundedUp(t *testing.T) {
	for _, size := range []int{4 << 20, 3 << 20, 4 << 20, 16 << 20} {
		b := NewBuffer(size)
		if len(b.Bytes) != size {
			t.Errorf("got %d bytes, want %d", len(b.Bytes), size)
		}
		b.Free()
	}
}

func TestOwnerWithLeastMemoryGoesFirst(t *testing.T) {
	pool := New(1024*kib, nil)
	alice, bob := Owner{Name: "alice"}, Owner{Name: "bob"}
	overflowing := Reservation{Owner: alice}
	pool.Reserve(&overflowing, 256*kib)
	pool.Reserve(&overflowing, kib) // takes the overflow slot
	held, more := make([]Reservation, 4), make([]Reservation, 3)
	for i := range held {
		held[i].Owner = alice
		pool.Reserve(&held[i], 256*kib)
	}
	for i := range more {
		more[i].Owner = alice
		pool.Reserve(&more[i], 256*kib)
	}
	little, much := Reservation{Owner: bob}, Reservation{Owner: bob}
	pool.Reserve(&much, 512*kib)
	pool.Reserve(&little, 128*kib)
	if ready(&more[0]) || ready(&little) || ready(&much) {
		t.Fatal("reservations exceeded the limit")
	}
	pool.Release(&held[0])
	if !ready(&little) || ready(&more[0]) {
		t.Error("an owner without memory waits behind the owner of all of it")
	}
	pool.Release(&overflowing)
	if pool.overflow != &much || !ready(&much) {
		t.Error("the owner with more memory got the overflow slot")
	}
	pool.Release(&held[1])
	if !ready(&more[0]) || ready(&more[1]) {
		t.Error("the oldest was not next")
	}
	for _, r := range []*Reservation{&held[2], &held[3], &more[0], &little, &much, &more[1], &more[2]} {
		pool.Release(r)
	}
	if pool.used != 0 || len(pool.accounts) != 0 || pool.waiting != 0 {
		t.Errorf("got %d bytes used, %d owners and %d waiters, want none", pool.used, len(pool.accounts), pool.waiting)
	}
}

func TestCanceledWaiterAdvancesLookahead(t *testing.T) {
	pool := New(4096*kib, nil)
	full := make([]Reservation, 16)
	for i := range full {
		full[i].Large = i < 12
		pool.Reserve(&full[i], 256*kib)
	}
	large := make([]Reservation, 1+lookahead)
	for i := range large { // the first takes the overflow slot
		large[i].Large = true
		pool.Reserve(&large[i], 256*kib)
	}
	var small Reservation
	pool.Reserve(&small, 256*kib)
	pool.Release(&full[15])
	if ready(&small) {
		t.Fatalf("more than %d waiters were scanned", lookahead)
	}
	pool.cancel(&large[1])
	if !ready(&small) {
		t.Error("a waiter that fits was not granted after moving into the lookahead")
	}
}

func TestShrunkReservationLeavesTheOverflowSlot(t *testing.T) {
	pool := New(1024*kib, nil)
	var first, second Reservation
	pool.Reserve(&first, 900*kib)
	pool.Reserve(&second, 900*kib)
	pool.Shrink(&first, 800*kib)
	if ready(&second) {
		t.Error("a reservation that is still large has left the slot")
	}
	pool.Shrink(&first, 64)
	if got, want := pool.Stats(), (Stats{Limit: 1024 * kib, Used: 64, Overflow: 900 * kib}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	pool.Release(&first)
	pool.Release(&second)
	if got := pool.Stats(); got.Used != 0 || got.Overflow != 0 {
		t.Errorf("got %+v, want an empty pool", got)
	}
}
