package server

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/server/mempool"
)

// longPollHandler responds to Produce immediately and parks other requests for an hour,
// after dropping their frames if drop is set.
func longPollHandler(drop bool) *handler {
	return &handler{serve: func(ctx context.Context, r *Request) (Response, error) {
		if isProduce(r.Frame) {
			return reply([]byte("produced")), nil
		}
		if drop {
			r.DropFrame()
			r.DropFrame()
		}
		parked, resume := r.Park(ctx)
		defer resume()
		select {
		case <-parked.Done():
			return reply([]byte("ended")), ctx.Err()
		case <-time.After(time.Hour):
			return reply([]byte("waited")), nil
		}
	}}
}

// longPoll sends a request that parks and returns a channel for its response.
func (r *testServer) longPoll(size int) <-chan string {
	c, response := r.pipe(), make(chan string, 1)
	go c.Write(framed(append([]byte{0, 1}, make([]byte, size-2)...)))
	go func() {
		body, _ := readFrame(c)
		response <- string(body)
	}()
	return response
}

// Only requests that hold memory are canceled, and only if the pool has waiters.
func TestParkedRequestsAreReclaimed(t *testing.T) {
	for name, parked := range map[string]struct{ number, size int }{"large": {6, 5 << 20}, "one growth step": {300, 225 << 10}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, testOptions(), longPollHandler(false), func(t *testing.T, r *testServer) {
				small, alone := r.longPoll(headBytes), r.longPoll(200<<10)
				time.Sleep(time.Minute)
				if len(alone) > 0 {
					t.Fatal("a request was canceled although the pool has no waiters")
				}
				for range parked.number {
					r.longPoll(parked.size)
				}
				synctest.Wait()
				began := time.Now()
				c := r.pipe()
				c.send(framed(make([]byte, 600<<10)))
				c.receive()
				if took := time.Since(began); took > time.Duration(parked.number)*reclaimInterval || took > 2*time.Second {
					t.Errorf("Produce with %d parked requests of %d bytes took %v", parked.number, parked.size, took)
				}
				if got := <-alone; got != "ended" {
					t.Errorf("request with memory: got %s, want ended", got)
				}
				if got := <-small; got != "waited" || time.Since(began) < 58*time.Minute {
					t.Errorf("request without memory: got %s after %v, want it to wait an hour", got, time.Since(began))
				}
			})
		})
	}
}

func TestDropFrameReleasesMemoryOnce(t *testing.T) {
	for _, size := range []int{100, 4 << 10, 200 << 10, 600 << 10} {
		bubble(t, testOptions(), longPollHandler(true), func(t *testing.T, r *testServer) {
			c := r.pipe()
			c.send(framed(append([]byte{0, 1}, make([]byte, size)...)))
			synctest.Wait()
			if used, _ := r.pools.authenticatedUsage(); used != 0 {
				t.Errorf("a frame of %d bytes: %d bytes are held after it was dropped", size, used)
			}
			if got := string(c.receive()); got != "waited" {
				t.Errorf("a frame of %d bytes: %s", size, got)
			}
			first, second := mempool.NewBuffer(size), mempool.NewBuffer(size)
			if first == second {
				t.Errorf("frame of %d bytes: buffer freed twice", size)
			}
			c.send(produceFrame("next"))
			if got := string(c.receive()); got != "produced" {
				t.Errorf("after a frame of %d bytes: %s", size, got)
			}
		})
	}
}

func TestDroppedBuffersAreReusedSafely(t *testing.T) {
	h := &handler{serve: func(ctx context.Context, r *Request) (Response, error) {
		body := bytes.Clone(r.Frame)
		r.DropFrame()
		time.Sleep(time.Second)
		return reply(body), nil
	}}
	bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
		var all sync.WaitGroup
		for i := range byte(20) {
			c := r.pipe()
			all.Go(func() {
				for range 3 {
					body := bytes.Repeat([]byte{i}, 10<<10)
					c.send(framed(body))
					if !bytes.Equal(c.receive(), body) {
						t.Errorf("connection %d got another connection's response", i)
					}
				}
			})
		}
		all.Wait()
	})
}
