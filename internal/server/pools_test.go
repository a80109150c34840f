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

// authenticatedUsage sums the pools of authenticated connections.
func (p pools) authenticatedUsage() (used int64, waiting int) {
	produce, fetch, other := p.produce.Stats(), p.fetch.Stats(), p.other.Stats()
	return produce.Used + fetch.Used + other.Used, produce.Waiting + fetch.Waiting + other.Waiting
}

// reservedBytes includes the overflow slot.
func reservedBytes(p *mempool.Pool) int64 {
	s := p.Stats()
	return s.Used + s.Overflow
}

func TestPoolSizes(t *testing.T) {
	for limit, want := range map[int64][3]int64{1 << 20: {256 << 10, 512 << 10, 256 << 10}, 64 << 20: {8 << 20, 40 << 20, 16 << 20}} {
		p := newPools(limit, 0)
		if got := [3]int64{p.unauthenticated.Stats().Limit, p.produce.Stats().Limit, p.other.Stats().Limit}; got != want {
			t.Errorf("limit %d: got %d for the unauthenticated, produce and other pools, want %d", limit, got, want)
		}
	}
}

func TestUnauthenticatedPoolIsIsolated(t *testing.T) {
	var unauthenticated atomic.Bool
	var ended atomic.Int32 // parked requests
	h := &handler{unauthenticated: unauthenticated.Load}
	h.serve = func(ctx context.Context, r *Request) (Response, error) {
		if r.Frame[2] == 'p' {
			parked, resume := r.Park(ctx)
			defer resume()
			<-parked.Done()
			ended.Add(1)
		}
		return reply([]byte("done")), nil
	}
	bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
		parked, stalled := r.pipe(), r.pipe()
		parked.send(framed(append([]byte("\x00\x01p"), make([]byte, 200<<10)...)))
		stalled.send(framed(make([]byte, 600<<10))[:1000])
		synctest.Wait()
		began := time.Now()
		unauthenticated.Store(true)
		for range 60 {
			go r.pipe().Write(framed(make([]byte, 512<<10))[:300<<10])
		}
		synctest.Wait()
		if waiting := r.pools.unauthenticated.Stats().Waiting; waiting == 0 {
			t.Error("no unauthenticated request is waiting for memory")
		}
		unauthenticated.Store(false)
		c := r.pipe()
		c.send(framed(make([]byte, 600<<10)))
		c.receive()
		if took := time.Since(began); took != 0 {
			t.Errorf("an authenticated request took %v, want no delay", took)
		}
		stalled.expectClosed()
		if took := time.Since(began); took != sessionPace.window {
			t.Errorf("a stalled frame in a pool without waiters was closed after %v, want %v", took, sessionPace.window)
		}
		if used, _ := r.pools.authenticatedUsage(); ended.Load() > 0 || used != decodedWeight*256<<10 {
			t.Errorf("%d parked requests canceled and %d bytes used, want the parked request untouched", ended.Load(), used)
		}
	})
}

// Another user waits for at most one stalled response per growth step of its frame.
func TestUnreadResponsesDoNotStarveOtherUsers(t *testing.T) {
	const (
		growthSteps = 3                                       // to 16, 64 and 128 KiB
		stall       = contendedWriteTimeout + reclaimInterval // until the first pass after the timeout
	)
	var name atomic.Value
	name.Store("mallory")
	h := &handler{serve: echo, name: func() string { return name.Load().(string) }}
	bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
		request := func(size int) []byte {
			return framed(append([]byte{0, byte(kafka.KeyMetadata)}, make([]byte, size)...))
		}
		for range 300 {
			go r.pipe().Write(request(255 << 10))
		}
		synctest.Wait()
		if waiting := r.pools.other.Stats().Waiting; waiting < 100 {
			t.Fatalf("got %d waiters, want at least 100", waiting)
		}
		name.Store("alice")
		began := time.Now()
		c := r.pipe()
		c.send(request(100 << 10))
		c.receive()
		if took := time.Since(began); took > growthSteps*stall {
			t.Errorf("another user's request took %v, want at most %v", took, growthSteps*stall)
		}
	})
}

func TestPartialSmallFramesReserveNothing(t *testing.T) {
	bubble(t, testOptions(), &handler{serve: echo}, func(t *testing.T, r *testServer) {
		request := framed(append([]byte{0, byte(kafka.KeyMetadata)}, make([]byte, smallFrame-2)...))
		for range 400 {
			r.pipe().send(request[:1000])
		}
		synctest.Wait()
		if used, waiting := r.pools.authenticatedUsage(); used != 0 || waiting != 0 {
			t.Errorf("partial frames hold %d bytes with %d waiters, want none", used, waiting)
		}
		began := time.Now()
		c := r.pipe()
		c.send(request)
		c.receive()
		if took := time.Since(began); took != 0 {
			t.Errorf("a complete request took %v, want no delay", took)
		}
	})
}

// A frame that stalls after getting memory releases it and is served once complete.
func TestSmallFrameWaitsForMemoryUnread(t *testing.T) {
	request := framed(append([]byte{0, byte(kafka.KeyMetadata)}, make([]byte, smallFrame-2)...))
	var free chan struct{}
	h := &handler{serve: func(ctx context.Context, r *Request) (Response, error) {
		if r.Frame[2] == 'f' {
			<-free
		}
		return reply([]byte("done")), nil
	}}
	bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
		free = make(chan struct{})
		for range r.pools.other.Stats().Limit/(smallFrame*(decodedWeight-1)) + 2 { // plus the overflow slot and one waiter
			c := r.pipe()
			go c.Write(framed(append([]byte{0, byte(kafka.KeyMetadata), 'f'}, make([]byte, smallFrame-3)...)))
			go io.Copy(io.Discard, c)
		}
		synctest.Wait()
		if waiting := r.pools.other.Stats().Waiting; waiting == 0 {
			t.Error("no request is waiting for memory")
		}
		whole, stalled := r.pipe(), r.pipe()
		var written atomic.Bool
		go func() {
			whole.Write(request)
			written.Store(true)
		}()
		go stalled.Write(request[:1000])
		time.Sleep(time.Second)
		synctest.Wait()
		if written.Load() {
			t.Error("a frame was read before there was memory for it")
		}
		close(free)
		synctest.Wait()
		if got := string(whole.receive()); got != "done" {
			t.Errorf("got %q", got)
		}
		if reservedBytes(r.pools.other) == 0 {
			t.Error("the stalled frame has no reservation")
		}
		time.Sleep(contendedSmallTimeout)
		synctest.Wait()
		if held := reservedBytes(r.pools.other); held != 0 {
			t.Errorf("the stalled frame holds %d bytes after %v, want 0", held, contendedSmallTimeout)
		}
		go stalled.Write(request[1000:])
		if got := string(stalled.receive()); got != "done" {
			t.Errorf("got %q after completing the frame, want done", got)
		}
	})
}

func TestUncountedFramesIgnoreMemoryPressure(t *testing.T) {
	for _, key := range []kafka.APIKey{kafka.KeyProduce, kafka.KeySASLAuthenticate} {
		bubble(t, testOptions(), &handler{serve: echo}, func(t *testing.T, r *testServer) {
			frame := framed(append([]byte{0, byte(key)}, make([]byte, 2000)...))
			m := r.pools.of(&session{handler: &handler{}}, frame[sizeBytes:])
			for m.Stats().Waiting == 0 {
				m.Reserve(&mempool.Reservation{}, m.Stats().Limit/4)
			}
			c := r.pipe()
			go func() {
				c.Write(frame[:1000])
				time.Sleep(10 * contendedSmallTimeout)
				c.Write(frame[1000:])
			}()
			if _, err := readFrame(c); err != nil {
				t.Errorf("key %d: %v", key, err)
			}
		})
	}
}

func TestKeepShrinksReservation(t *testing.T) {
	h := &handler{serve: func(ctx context.Context, r *Request) (Response, error) {
		r.Keep(10 << 10)
		parked, resume := r.Park(ctx)
		defer resume()
		<-parked.Done()
		return reply(nil), nil
	}}
	for size, want := range map[int]int64{headBytes: 0, 4 << 10: 10 << 10, 200 << 10: 10 << 10} {
		bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
			go r.pipe().Write(framed(append([]byte{0, byte(kafka.KeyFetch)}, make([]byte, size-2)...)))
			synctest.Wait()
			if used, _ := r.pools.authenticatedUsage(); used != want {
				t.Errorf("frame of %d bytes: %d bytes reserved, want %d", size, used, want)
			}
		})
	}
}

func TestWaitingFetchesDelayOnlyFetches(t *testing.T) {
	const kept, consumers = 32 << 10, 200
	for _, key := range []kafka.APIKey{kafka.KeyFetch, kafka.KeyShareFetch} {
		var responses atomic.Int64
		h := &handler{serve: func(ctx context.Context, r *Request) (Response, error) {
			if keyOf(r.Frame) == key {
				r.Keep(kept)
				parked, resume := r.Park(ctx)
				defer resume()
				<-parked.Done()
				responses.Add(1)
			}
			return reply(nil), nil
		}}
		o := testOptions()
		o.RequestMemory, o.FetchMemory = 1<<20, 2<<20
		bubble(t, o, h, func(t *testing.T, r *testServer) {
			request := func(key kafka.APIKey) []byte { return framed(append([]byte{0, byte(key)}, make([]byte, 3000)...)) }
			poll := func(n int) {
				for range n {
					c := r.pipe()
					go func() {
						for err := error(nil); err == nil; _, err = readFrame(c) {
							c.Write(request(key))
						}
					}()
					synctest.Wait()
				}
				time.Sleep(10 * time.Second)
			}
			warnings := func() int { return r.warnings.FilterMessage(fetchWaitWarning).Len() }
			poll(60)
			if responses.Load() != 0 || warnings() != 0 {
				t.Errorf("key %d: within the budget, got %d early responses and %d warnings, want none", key, responses.Load(), warnings())
			}
			poll(consumers - 60)
			if got := responses.Load(); got == 0 || got > 10*consumers || warnings() != 1 {
				t.Errorf("key %d: beyond the budget, got %d responses in 10 s and %d warnings, want at most one a second for each consumer, and one warning",
					key, got, warnings())
			}
			start, c := time.Now(), r.pipe()
			go c.Write(request(kafka.KeyOffsetCommit))
			if _, err := readFrame(c); err != nil || time.Since(start) > 0 {
				t.Errorf("key %d: a commit got %v after %v, want a response at once", key, err, time.Since(start))
			}
		})
	}
}
