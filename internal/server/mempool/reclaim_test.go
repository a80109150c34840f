package mempool

import (
	"fmt"
	"testing"
	"time"
)

// fullPool returns a pool filled with parked reservations of equal size.
func fullPool(owners, perOwner int) (*Pool, []Parked) {
	const size = 16 << 10
	pool := New(int64(owners*perOwner*size), nil)
	var all []Parked
	for i := range owners {
		for range perOwner {
			r := &Reservation{Owner: Owner{Name: fmt.Sprint("hog ", i)}}
			pool.Reserve(r, size)
			all = append(all, pool.Park(r, time.Now()))
		}
	}
	pool.Reserve(&Reservation{Owner: Owner{Name: "overflowing"}}, size)
	return pool, all
}

// reclaimed returns the bytes that one pass reclaims.
func reclaimed(pool *Pool, all []Parked) (bytes int64) {
	r := pool.NewReclaimer(time.Now())
	for _, p := range all {
		if r.Select(p) {
			bytes += p.held
		}
	}
	return bytes
}

func TestReclaimServesSmallestWaiter(t *testing.T) {
	pool, all := fullPool(1, 100)
	pool.Reserve(&Reservation{Owner: Owner{Name: "frank"}}, pool.limit)
	if got := reclaimed(pool, all); got != 0 {
		t.Errorf("reclaimed %d bytes for an owner that would hold more, want 0", got)
	}
	pool.Reserve(&Reservation{Owner: Owner{Name: "alice"}}, kib)
	if got := reclaimed(pool, all); got != ReclaimUnfairBytes {
		t.Errorf("reclaimed %d bytes, want %d", got, ReclaimUnfairBytes)
	}
}

func TestReclaimStopsAtEqualShares(t *testing.T) {
	pool, all := fullPool(1, 10)
	pool.Reserve(&Reservation{Owner: Owner{Name: "alice"}}, 48*kib)
	if got, want := reclaimed(pool, all), pool.limit-48*kib; got != want {
		t.Errorf("reclaimed %d of %d bytes, want %d", got, pool.limit, want)
	}
}

func TestReclaimFromManyOwners(t *testing.T) {
	pool, all := fullPool(100, 2)
	pool.Reserve(&Reservation{Owner: Owner{Name: "alice"}}, kib)
	if got := reclaimed(pool, all); got != ReclaimUnfairBytes {
		t.Errorf("reclaimed %d bytes, want %d", got, ReclaimUnfairBytes)
	}
	pool, all = fullPool(100, 1)
	pool.Reserve(&Reservation{Owner: Owner{Name: "alice"}}, 16*kib)
	if got := reclaimed(pool, all); got != 0 {
		t.Errorf("reclaimed %d bytes from owners with an equal share, want 0", got)
	}
}
