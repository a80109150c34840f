package server

import (
	"context"
	"testing"
)

const kib = 1 << 10

// ready reports whether a queued reservation was granted.
func ready(l *loan) bool {
	select {
	case <-l.ready:
		return true
	default:
		return false
	}
}

func TestPoolLimitsEachReservation(t *testing.T) {
	m := newMemory(1024 * kib)
	var first, second, third loan
	if !m.tryTake(&first, 256*kib) {
		t.Fatal("a reservation within the per-request limit was queued")
	}
	if m.tryTake(&first, 256*kib); !ready(&first) {
		t.Error("the only waiter did not get the overflow slot")
	}
	if m.used != 0 || m.seat != &first {
		t.Errorf("got %d bytes used, want the overflow reservation excluded", m.used)
	}
	if !m.tryTake(&first, 4096*kib) {
		t.Error("the overflow reservation was queued")
	}
	m.tryTake(&second, 256*kib)
	if m.tryTake(&second, kib) || ready(&second) {
		t.Error("a second reservation exceeded the per-request limit")
	}
	if !m.tryTake(&third, 256*kib) {
		t.Error("a reservation that fits was queued behind one that does not")
	}
	m.give(&first)
	if !ready(&second) || m.seat != &second {
		t.Error("the next waiter did not get the overflow slot")
	}
	m.give(&second)
	m.give(&third)
	if m.used != 0 || m.seat != nil {
		t.Errorf("got %d bytes used after releasing everything, want 0", m.used)
	}
}

func TestPoolKeepsHeadroomForSmallReservations(t *testing.T) {
	m := newMemory(4096 * kib)
	for i := range 12 {
		if !m.tryTake(&loan{large: true}, 256*kib) {
			t.Fatalf("large frame %d had to wait", i)
		}
	}
	var seated, waits loan
	seated.large, waits.large = true, true
	if m.tryTake(&seated, 256*kib); m.seat != &seated {
		t.Fatal("a large reservation that does not fit did not get the overflow slot")
	}
	if m.tryTake(&waits, 256*kib) || ready(&waits) {
		t.Error("a large reservation used the headroom for small ones")
	}
	for i := range 4 {
		if !m.tryTake(&loan{}, 256*kib) {
			t.Errorf("small frame %d had to wait", i)
		}
	}
	if m.tryTake(&loan{}, 256*kib) {
		t.Error("reservations exceeded the limit")
	}
}

func TestOldestWaiterGetsOverflowSlot(t *testing.T) {
	m := newMemory(512 * kib)
	var oldest, young, seated loan
	m.tryTake(&oldest, 256*kib)
	m.tryTake(&young, kib)
	m.tryTake(&seated, 255*kib)
	if m.tryTake(&seated, kib); m.seat != &seated {
		t.Fatal("the pool is full but the overflow slot is free")
	}
	if m.tryTake(&young, 256*kib) || m.tryTake(&oldest, kib) {
		t.Fatal("reservations exceeded the limit")
	}
	m.give(&seated)
	if m.seat != &oldest || !ready(&oldest) {
		t.Error("the oldest waiter did not get the overflow slot")
	}
	if ready(&young) {
		t.Error("a reservation exceeded the per-request limit")
	}
	m.give(&oldest)
	if !ready(&young) {
		t.Error("the next waiter did not get the overflow slot")
	}
}

func TestWaitEndsOnCancellation(t *testing.T) {
	m := newMemory(512 * kib)
	var seated, l loan
	m.tryTake(&seated, 512*kib)
	fill := []loan{{}, {}}
	for i := range fill {
		m.tryTake(&fill[i], 256*kib)
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	m.tryTake(&l, kib)
	cancel(errDisconnected)
	if err := m.wait(ctx, nil, &l); err != errDisconnected {
		t.Errorf("got %v, want %v", err, errDisconnected)
	}
	stop := make(chan struct{})
	close(stop)
	m.tryTake(&l, kib)
	if err := m.wait(t.Context(), stop, &l); err != errStopping {
		t.Errorf("got %v, want %v", err, errStopping)
	}
	if m.waiting != 0 {
		t.Errorf("got %d still waiting", m.waiting)
	}
}

func TestNextBufferSize(t *testing.T) {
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
		if got := step(test.have, test.size, false); got != test.want {
			t.Errorf("step(%d, %d): got %d, want %d", test.have, test.size, got, test.want)
		}
		if got := step(test.have, test.size, true); got != test.tight {
			t.Errorf("step(%d, %d) when memory is tight: got %d, want %d", test.have, test.size, got, test.tight)
		}
	}
}

func TestOwnerWithLeastMemoryGoesFirst(t *testing.T) {
	m := newMemory(1024 * kib)
	alice, bob := owner{name: "alice"}, owner{name: "bob"}
	seated := loan{owner: alice}
	m.tryTake(&seated, 256*kib)
	m.tryTake(&seated, kib) // takes the overflow slot
	held, more := make([]loan, 4), make([]loan, 3)
	for i := range held {
		held[i].owner = alice
		m.tryTake(&held[i], 256*kib)
	}
	for i := range more {
		more[i].owner = alice
		m.tryTake(&more[i], 256*kib)
	}
	little, much := loan{owner: bob}, loan{owner: bob}
	m.tryTake(&much, 512*kib)
	m.tryTake(&little, 128*kib)
	if ready(&more[0]) || ready(&little) || ready(&much) {
		t.Fatal("reservations exceeded the limit")
	}
	m.give(&held[0])
	if !ready(&little) || ready(&more[0]) {
		t.Error("an owner without memory waits behind the owner of all of it")
	}
	m.give(&seated)
	if m.seat != &much || !ready(&much) {
		t.Error("the owner with more memory got the overflow slot")
	}
	m.give(&held[1])
	if !ready(&more[0]) || ready(&more[1]) {
		t.Error("the oldest was not next")
	}
	for _, l := range []*loan{&held[2], &held[3], &more[0], &little, &much, &more[1], &more[2]} {
		m.give(l)
	}
	if m.used != 0 || len(m.holders) != 0 || m.waiting != 0 {
		t.Errorf("got %d bytes used, %d owners and %d waiters, want none", m.used, len(m.holders), m.waiting)
	}
}

func TestCanceledWaiterAdvancesLookahead(t *testing.T) {
	m := newMemory(4096 * kib)
	full := make([]loan, 16)
	for i := range full {
		full[i].large = i < 12
		m.tryTake(&full[i], 256*kib)
	}
	large := make([]loan, 1+lookahead)
	for i := range large { // the first takes the overflow slot
		large[i].large = true
		m.tryTake(&large[i], 256*kib)
	}
	var small loan
	m.tryTake(&small, 256*kib)
	m.give(&full[15])
	if ready(&small) {
		t.Fatalf("more than %d waiters were scanned", lookahead)
	}
	m.leave(&large[1])
	if !ready(&small) {
		t.Error("a waiter that fits was not granted after moving into the lookahead")
	}
}
