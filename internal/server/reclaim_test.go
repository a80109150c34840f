package server

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/server/mempool"
)

// parkingHandler parks every request until it is canceled.
type parkingHandler struct {
	name          atomic.Value
	alice, others atomic.Int32 // canceled requests
}

func (p *parkingHandler) handler() *handler {
	return &handler{name: func() string { return p.name.Load().(string) }, serve: func(ctx context.Context, r *Request) (Response, error) {
		alices := string(r.Frame[2:7]) == "alice"
		parked, resume := r.Park(ctx)
		defer resume()
		<-parked.Done()
		if alices {
			p.alice.Add(1)
		} else {
			p.others.Add(1)
		}
		return reply(nil), nil
	}}
}

// Frame size and reservation of each parked request.
const (
	parkedSize  = 4 << 10
	parkedBytes = parkedSize * (decodedWeight - 1)
)

// park sends requests as the named user.
func (p *parkingHandler) park(r *testServer, name string, number int) {
	p.name.Store(name)
	frame := append(append([]byte{0, 1}, name...), make([]byte, parkedSize)...)[:parkedSize]
	for range number {
		c := r.pipe()
		go c.Write(framed(frame))
		go io.Copy(io.Discard, c)
	}
	synctest.Wait()
}

// Within one owner, only the overflow slot is reclaimed before ReclaimAge.
func TestReclaimWithinOneOwnerIsGradual(t *testing.T) {
	var p parkingHandler
	bubble(t, testOptions(), p.handler(), func(t *testing.T, r *testServer) {
		p.park(r, "mallory", 400)
		if _, waiting := r.pools.authenticatedUsage(); waiting == 0 {
			t.Fatal("no request is waiting for memory")
		}
		time.Sleep(mempool.ReclaimAge)
		synctest.Wait()
		before := p.others.Load()
		if passes := int32(mempool.ReclaimAge / reclaimInterval); before > passes {
			t.Errorf("%d requests canceled within %v, want at most one in each of %d passes", before, mempool.ReclaimAge, passes)
		}
		time.Sleep(4 * reclaimInterval)
		synctest.Wait()
		each := int32(mempool.ReclaimOldBytes/parkedBytes + 1)
		if n := p.others.Load() - before; n < 3*each || n > 4*(each+1) {
			t.Errorf("%d requests canceled in four passes, want %d per pass plus the overflow slot", n, each)
		}
	})
}

func TestReclaimBalancesOwners(t *testing.T) {
	var p parkingHandler
	bubble(t, testOptions(), p.handler(), func(t *testing.T, r *testServer) {
		all := int(r.pools.other.Stats().Limit / parkedBytes)
		p.park(r, "mallory", 2*all)
		p.park(r, "alice", 2*all)
		time.Sleep(reclaimInterval)
		synctest.Wait()
		each := mempool.ReclaimUnfairBytes/parkedBytes + 1
		if n := int(p.others.Load()); n < each-1 || n > each+1 {
			t.Errorf("%d requests canceled in the first pass, want %d plus the overflow slot", n, each)
		}
		time.Sleep(mempool.ReclaimAge - 2*reclaimInterval)
		synctest.Wait()
		passes := int(mempool.ReclaimAge / reclaimInterval)
		if n, alices := int(p.others.Load()), int(p.alice.Load()); n < all/2-each || n > all/2+passes*each/2 || alices > passes*each/2 {
			t.Errorf("canceled %d of the first owner's %d requests and %d of the second's, want half and few", n, all, alices)
		}
	})
}

// Continuous long polls must not starve a large request of the same owner.
func TestReclaimFreesOverflowSlot(t *testing.T) {
	h := &handler{serve: func(ctx context.Context, r *Request) (Response, error) {
		if r.Frame[1] == byte(kafka.KeyFetch) {
			parked, resume := r.Park(ctx)
			defer resume()
			select {
			case <-parked.Done():
			case <-time.After(30 * time.Second):
			}
		}
		return reply(nil), nil
	}}
	bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
		fetch := framed(append([]byte{0, byte(kafka.KeyFetch)}, make([]byte, parkedSize-2)...))
		for range 500 {
			c := r.pipe()
			go func() {
				for {
					if _, err := c.Write(fetch); err != nil {
						return
					}
					if _, err := readFrame(c); err != nil {
						return
					}
				}
			}()
		}
		time.Sleep(5 * time.Second)
		began := time.Now()
		c := r.pipe()
		go c.Write(framed(append([]byte{0, byte(kafka.KeyMetadata)}, make([]byte, 200<<10)...)))
		if _, err := readFrame(c); err != nil || time.Since(began) > 2*mempool.ReclaimAge {
			t.Errorf("a request of 200 KiB took %v: %v", time.Since(began), err)
		}
	})
}
