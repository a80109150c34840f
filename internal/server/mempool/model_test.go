package mempool

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// model drives a pool as connections do, in a random order.
type model struct {
	*Pool
	random *rand.Rand
	owners []Owner
	open   []*request
}

// request is a reservation with the bytes that it has yet to reserve, step by step.
type request struct {
	Reservation
	steps  []int64
	queued bool // its last Reserve has returned false
}

// waits goes by the channel, because a grant that wakes no goroutine is no progress.
func (r *request) waits() bool { return r.queued && !ready(&r.Reservation) }

func (r *request) runs() bool { return !r.waits() }

func newModel(seed uint64) *model {
	m := &model{random: rand.New(rand.NewPCG(seed, 0))}
	m.Pool = NewWithReserve(1<<20<<m.random.IntN(5), nil)
	if m.random.IntN(4) == 0 {
		m.Pool = New(m.limit, nil)
	}
	for i := range 1 + m.random.IntN(4) {
		m.owners = append(m.owners, Owner{Tenant: []string{"", "a", "b"}[m.random.IntN(3)], Name: fmt.Sprint(i)})
	}
	return m
}

// start begins a request of 4 KiB to 8 MiB. Most are small.
func (m *model) start() {
	size := 4*kib + m.random.Int64N([]int64{60 * kib, 252 * kib, 252 * kib, 1 << 20, 8 << 20}[m.random.IntN(5)])
	r := &request{}
	r.Owner = m.owners[m.random.IntN(len(m.owners))]
	r.Large = size > LargeBytes
	r.Fast = m.random.IntN(8) == 0
	for have := int64(0); have < size; {
		next := min(size, max(4*have, 16*kib<<m.random.IntN(7)))
		r.steps = append(r.steps, next-have)
		have = next
	}
	m.open = append(m.open, r)
	m.advance(r)
}

// advance takes the next step of a request that does not wait.
func (m *model) advance(r *request) {
	switch {
	case len(r.steps) > 0:
		r.queued = !m.Reserve(&r.Reservation, r.steps[0])
		r.steps = r.steps[1:]
	case m.random.IntN(3) == 0:
		m.Shrink(&r.Reservation, r.held/8)
	default:
		m.end(r)
	}
}

// leave ends a request whose client has gone, whether it waits or not.
func (m *model) leave(r *request) {
	if r.queued {
		m.cancel(&r.Reservation)
	}
	if m.random.IntN(4) > 0 {
		m.Abandoned(&r.Reservation)
	}
	m.end(r)
}

func (m *model) end(r *request) {
	m.Release(&r.Reservation)
	m.open = slices.DeleteFunc(m.open, func(other *request) bool { return other == r })
}

// withAny calls do with a random request of a kind, if there is one.
func (m *model) withAny(kind func(*request) bool, do func(*request)) {
	first := m.random.IntN(max(len(m.open), 1))
	for i := range m.open {
		if r := m.open[(first+i)%len(m.open)]; kind(r) {
			do(r)
			return
		}
	}
}

// check compares the pool's counts with the requests, and requires that a waiter has a request to wait for.
func (m *model) check() error {
	want := Stats{Limit: m.limit}
	byTenant := map[string]int64{}
	for _, r := range m.open {
		byTenant[r.Owner.Tenant] += r.held
		if r.waits() {
			want.Waiting++
		}
		if &r.Reservation == m.overflow {
			want.Overflow = r.held
		} else {
			want.Used += r.held
		}
	}
	if got := m.Stats(); got != want || got.Used > got.Limit {
		return fmt.Errorf("got %+v, want %+v, within the limit", got, want)
	}
	for name, s := range m.tenants {
		if s.held != byTenant[name] || s.small < 0 || s.small > s.held {
			return fmt.Errorf("got %+v for tenant %s, want %d bytes", *s, name, byTenant[name])
		}
	}
	if want.Waiting > 0 && want.Waiting == len(m.open) {
		return fmt.Errorf("deadlock: all requests wait: %+v", want)
	}
	return nil
}

// run repeats each kind of event in bursts, as a fleet does, and then lets all requests finish.
func (m *model) run() (mostWaiting int, err error) {
	advance := func() { m.withAny((*request).runs, m.advance) }
	events := []func(){
		m.start, m.start, m.start, advance, advance,
		func() { m.withAny((*request).waits, m.leave) },
		func() { m.withAny((*request).runs, m.leave) },
		func() { m.withAny((*request).waits, func(r *request) { m.Arrived(&r.Reservation) }) },
	}
	for range 16 {
		event := events[m.random.IntN(len(events))]
		for range m.random.IntN(3 * lookahead) {
			event()
			if err := m.check(); err != nil {
				return 0, err
			}
		}
		mostWaiting = max(mostWaiting, m.waiting)
	}
	for len(m.open) > 0 {
		advance()
		if err := m.check(); err != nil {
			return 0, err
		}
	}
	if len(m.tenants) > 0 || len(m.accounts) > 0 {
		return 0, fmt.Errorf("an empty pool has %d tenants and %d accounts", len(m.tenants), len(m.accounts))
	}
	return mostWaiting, nil
}

func TestEveryRandomHistoryFinishes(t *testing.T) {
	const seeds = 40
	crowded := 0
	for seed := range uint64(seeds) {
		mostWaiting, err := newModel(seed).run()
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		if mostWaiting > 4*lookahead {
			crowded++
		}
	}
	if crowded < seeds/2 {
		t.Errorf("%d of %d histories had over %d waiters, want most", crowded, seeds, 4*lookahead)
	}
}
