package server

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/ctxtime"
	"kaasd/internal/limit/turns"
	"kaasd/internal/server/mempool"
)

// produceFrame returns a frame with the Produce API key.
func produceFrame(body string) []byte { return framed(append([]byte{0, 0}, body...)) }

// commitHandler makes each Produce response wait for a value from commit.
type commitHandler struct {
	handler
	commit   chan error
	served   atomic.Int32
	released atomic.Int32
}

func newCommitHandler() *commitHandler {
	h := &commitHandler{}
	h.serve = func(_ context.Context, r *Request) (Response, error) {
		h.served.Add(1)
		a := reply(append([]byte(nil), r.Frame...))
		a.Payload.(*bytesPayload).released = &h.released
		if binary.BigEndian.Uint16(r.Frame) != 0 {
			return a, nil
		}
		a.Alone = false
		a.Wait = func(ctx context.Context) error {
			select {
			case err := <-h.commit:
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return a, nil
	}
	return h
}

func TestPipelinedResponsesKeepTheOrder(t *testing.T) {
	h := newCommitHandler()
	bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
		h.commit = make(chan error)
		c := r.pipe()
		go func() {
			for i := range 9 {
				c.Write(produceFrame(string(rune('a'+i)) + strings.Repeat(" ", smallFrame)))
			}
			c.Write(framed([]byte{0, 3}))
		}()
		synctest.Wait()
		if got := h.served.Load(); got != 9 {
			t.Errorf("got %d requests served, want all 9 of Produce", got)
		}
		for i := range 9 {
			h.commit <- nil
			if got, want := string(c.receive()[2:3]), string(rune('a'+i)); got != want {
				t.Fatalf("response %d: got %q, want %q", i, got, want)
			}
		}
		if got := c.receive(); got[1] != 3 {
			t.Errorf("got %x, want the other request's response", got)
		}
	})
	if got := h.released.Load(); got != 10 {
		t.Errorf("got %d payloads released, want 10", got)
	}
}

// slowDisk commits in rounds of a fixed length. A request joins the next round to begin.
type slowDisk struct {
	handler
	flush   time.Duration
	oneWay  bool
	served  atomic.Int32
	flushes int
	lastEnd time.Time // of the last round that a request has joined
	mu      sync.Mutex
}

func newSlowDisk(flush time.Duration) *slowDisk {
	d := &slowDisk{flush: flush}
	d.serve = func(_ context.Context, r *Request) (Response, error) {
		d.served.Add(1)
		due := d.join()
		resp := Response{
			Ready: func() bool { return !time.Now().Before(due) },
			Wait:  func(ctx context.Context) error { ctxtime.Sleep(ctx, time.Until(due)); return nil },
		}
		if !d.oneWay {
			resp.Payload = &bytesPayload{bytes: framed(r.Frame[2:3])}
		}
		return resp, nil
	}
	return d
}

func (d *slowDisk) join() (due time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch now := time.Now(); {
	case !now.Before(d.lastEnd):
		d.lastEnd = now.Add(d.flush)
		d.flushes++
	case d.lastEnd.Sub(now) <= d.flush:
		d.lastEnd = d.lastEnd.Add(d.flush)
		d.flushes++
	}
	return d.lastEnd
}

// sendNumbered sends n Produce requests of about size bytes in the background.
func (c *client) sendNumbered(n, size int) {
	go func() {
		for i := range n {
			c.Write(produceFrame(string([]byte{byte(i)}) + strings.Repeat(" ", size)))
		}
	}()
}

func TestRequestsInFlightShareFlushes(t *testing.T) {
	for name, tt := range map[string]struct {
		requests, size int
		oneWay         bool
		wantServed     int32 // before the first flush ends
		wantFlushes    int
	}{
		"small":  {requests: 5000, size: 10, wantServed: 5000, wantFlushes: 2},
		"5 kB":   {requests: 200, size: 5000, wantServed: 200, wantFlushes: 2},
		"acks=0": {requests: 200, size: 5000, oneWay: true, wantServed: 200, wantFlushes: 2},
		"64 KiB": {requests: 100, size: 64 << 10, wantServed: 64 + 1, wantFlushes: 4},
		"2 MiB":  {requests: 8, size: 2 << 20, wantServed: usualInFlight + 1, wantFlushes: 4},
	} {
		t.Run(name, func(t *testing.T) {
			d := newSlowDisk(10 * time.Millisecond)
			d.oneWay = tt.oneWay
			bubble(t, testOptions(), d, func(t *testing.T, r *testServer) {
				c := r.pipe()
				c.sendNumbered(tt.requests, tt.size)
				synctest.Wait()
				if got := d.served.Load(); got != tt.wantServed {
					t.Errorf("got %d requests served during the first flush, want %d", got, tt.wantServed)
				}
				for i := 0; i < tt.requests && !tt.oneWay; i++ {
					if got := c.receive()[0]; got != byte(i) {
						t.Fatalf("response %d: got that of request %d", i, got)
					}
				}
				time.Sleep(time.Second)
				if d.flushes > tt.wantFlushes {
					t.Errorf("got %d flushes, want at most %d", d.flushes, tt.wantFlushes)
				}
			})
		})
	}
}

func TestReadyResponsesShareAWrite(t *testing.T) {
	bubble(t, testOptions(), newSlowDisk(time.Second), func(t *testing.T, r *testServer) {
		c := r.pipe()
		c.sendNumbered(101, 10)
		c.receive() // the first has a flush of its own
		// A pipe has no vectored write, so the last one comes by itself.
		if got, _ := c.Read(make([]byte, 1000)); got != 99*(sizeBytes+1) {
			t.Errorf("got %d bytes in one write, want 99 responses", got)
		}
	})
}

// A write keeps the memory of its responses until it ends, so a slow reader must get them in parts.
func TestReadyResponsesLeaveThePipelineInParts(t *testing.T) {
	const responses = 3 * gatherBytes / (sizeBytes + 1)
	bubble(t, testOptions(), newSlowDisk(time.Second), func(t *testing.T, r *testServer) {
		c := r.pipe()
		c.sendNumbered(responses, 10)
		for range responses / 2 {
			c.receive()
		}
		synctest.Wait()
		if got := r.connections()[0].pipeline.length; got > responses*2/3 {
			t.Errorf("got %d of %d responses in the pipeline after half were read", got, responses)
		}
	})
}

func TestReadyResponseStillRunsItsWait(t *testing.T) {
	h := &handler{serve: func(_ context.Context, r *Request) (Response, error) {
		fails, due := string(r.Frame[2:]) == "fails", time.Now().Add(time.Second)
		return Response{Payload: constant(framed(nil)), Ready: func() bool { return true }, Wait: func(context.Context) error {
			time.Sleep(time.Until(due))
			if fails {
				return errors.New("the log is broken")
			}
			return nil
		}}, nil
	}}
	bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
		c := r.pipe()
		c.send(produceFrame("first"))
		c.send(produceFrame("fails"))
		c.receive()
		c.expectClosed()
	})
}

func TestPipelineGetsHalfOfTheMemory(t *testing.T) {
	const budget = 1 << 20
	m, response := newPipelineMemory(budget*pipelinedFraction), Response{WaitBytes: 1024 - responseOverhead}
	var share pipelineShare
	m.open(&share, turns.Tenant{})
	got := 0
	for m.take(&share, response.memory()) {
		got++
	}
	if want := budget / 2 / 1024; got != want {
		t.Errorf("got %d responses of 1 KiB, want %d", got, want)
	}
}

func TestStalledDiskLeavesPipelineMemoryForLightClients(t *testing.T) {
	const budget, each = 2 << 20, responseOverhead + 2*(sizeBytes+1)
	d := newSlowDisk(5 * time.Second)
	o := testOptions()
	o.RequestMemory = budget * pipelinedFraction
	bubble(t, o, d, func(t *testing.T, r *testServer) {
		var clients []*client
		served := func(tenant string, connections, requests int) int {
			d.nextOwner.Store(&mempool.Owner{Tenant: tenant})
			d.served.Store(0)
			for range connections {
				c := r.pipe()
				clients = append(clients, c)
				c.sendNumbered(requests, 5000)
			}
			synctest.Wait()
			return int(d.served.Load())
		}
		backfill := served("crowd", 1, 2000)
		if got := served("crowd", 1, 50); got != 50 {
			t.Errorf("beside its tenant's backfill: got %d requests of a light producer served, want 50", got)
		}
		const crowd = 200
		// Each connection also has a request that it does not pipeline.
		if got, want := backfill+50+served("crowd", crowd, 20), budget*2/3/each+crowd+2; got > want {
			t.Errorf("got %d requests of one tenant served, want at most %d", got, want)
		}
		if got := served("quiet", 1, 200); got != 200 {
			t.Errorf("beside another tenant's crowd: got %d requests served, want 200", got)
		}
		if got := r.pools.produce.Stats().Used; got > (crowd+1)*each {
			t.Errorf("got %d bytes of request memory held, want only those of %d responses", got, crowd+1)
		}
		for _, c := range clients {
			c.Close()
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if m := r.pipelined; m.free != budget || len(m.tenants) != 0 {
			t.Errorf("afterwards: got %d bytes free and %d tenants, want %d and 0", m.free, len(m.tenants), budget)
		}
	})
}

func TestMinPipelinedNeedsNoMemory(t *testing.T) {
	d := newSlowDisk(time.Second)
	o := testOptions()
	o.MinPipelined = 64
	bubble(t, o, d, func(t *testing.T, r *testServer) {
		r.pipelined.free = 0
		r.pipe().sendNumbered(100, 10)
		synctest.Wait()
		if got := d.served.Load(); got != 64+1 {
			t.Errorf("got %d requests served, want 64 pipelined and 1 blocked", got)
		}
	})
}

func TestOnlyOverlappingRequestsArePipelined(t *testing.T) {
	var r *testServer
	pipelined, commit := make(chan bool), make(chan struct{})
	r = start(t, testOptions(), &handler{serve: func(context.Context, *Request) (Response, error) {
		var done atomic.Bool
		return Response{Payload: constant(framed(nil)), Ready: done.Load, Wait: func(context.Context) error {
			pipelined <- r.connections()[0].pipeline.pending()
			<-commit
			done.Store(true)
			return nil
		}}, nil
	}})
	c := r.dial()
	finish := func() {
		commit <- struct{}{}
		c.receive()
		for r.connections()[0].pipeline.pending() {
			runtime.Gosched()
		}
	}
	c.send(produceFrame("lone"))
	if <-pipelined {
		t.Error("the first request left its goroutine")
	}
	c.send(produceFrame("overlaps"))
	for !r.connections()[0].raw.HasInput() {
		runtime.Gosched()
	}
	commit <- struct{}{}
	c.receive()
	for i := 1; i <= loneRequests+1; i++ {
		if got, want := <-pipelined, i < loneRequests; got != want {
			t.Errorf("request %d after an overlap: got pipelined = %t, want %t", i, got, want)
		}
		finish()
		if i <= loneRequests {
			c.send(produceFrame("lone"))
		}
	}
}

func TestOverlappingRequestsStayPipelined(t *testing.T) {
	served, commit := make(chan struct{}), make(chan struct{})
	r := start(t, testOptions(), &handler{serve: func(context.Context, *Request) (Response, error) {
		served <- struct{}{}
		return Response{Payload: constant(framed(nil)), Wait: func(context.Context) error {
			<-commit
			return nil
		}}, nil
	}})
	defer close(commit)
	c := r.dial()
	send := func(requests int) {
		t.Helper()
		c.send(bytes.Repeat(produceFrame("overlaps"), requests))
		for range requests {
			awaitServed(t, served)
		}
	}
	send(2) // in one packet
	for range loneRequests {
		send(1)
	}
	for range 2 + loneRequests {
		commit <- struct{}{}
		c.receive()
	}
	for r.connections()[0].pipeline.pending() {
		runtime.Gosched()
	}
	send(1)
	send(1)
}

func awaitServed(t *testing.T, served <-chan struct{}) {
	t.Helper()
	select {
	case <-served:
	case <-time.After(30 * time.Second):
		t.Fatal("a request waits for the commit of an earlier one")
	}
}

// kafka-go sends a partition's batches on any of its connections, so one that stays unread is overtaken.
func TestRequestWithoutResponseDelaysNoLaterOne(t *testing.T) {
	served, commit := make(chan struct{}, 2), make(chan struct{})
	r := start(t, testOptions(), &handler{serve: func(context.Context, *Request) (Response, error) {
		served <- struct{}{}
		return Response{Wait: func(context.Context) error {
			<-commit
			return nil
		}}, nil
	}})
	defer close(commit)
	c := r.dial()
	for range 2 {
		c.send(produceFrame("acks=0"))
		awaitServed(t, served)
	}
}

func TestOtherRequestsWaitForPipelinedResponses(t *testing.T) {
	h := newCommitHandler()
	bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
		h.commit = make(chan error)
		c := r.pipe()
		c.send(produceFrame("first"))
		h.commit <- nil
		c.receive()
		c.send(produceFrame("second"))
		c.send(framed([]byte{0, 3}))
		synctest.Wait()
		if got := h.served.Load(); got != 2 {
			t.Errorf("got %d served, want 2", got)
		}
		h.commit <- nil
		c.receive()
		if got := c.receive(); got[1] != 3 {
			t.Errorf("got %x", got)
		}
	})
}

func TestFailedCommitClosesTheConnection(t *testing.T) {
	h := newCommitHandler()
	bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
		h.commit = make(chan error)
		c := r.pipe()
		c.send(produceFrame("first"))
		h.commit <- nil
		c.receive()
		for range 3 {
			c.send(produceFrame("next"))
		}
		h.commit <- errors.New("the log is broken")
		c.expectClosed()
		synctest.Wait()
		if got := h.released.Load(); got != 4 {
			t.Errorf("got %d payloads released, want 4", got)
		}
		if used, _ := r.pools.authenticatedUsage(); used != 0 {
			t.Errorf("got %d bytes still reserved, want 0", used)
		}
	})
}

func TestMuteStartsAfterPipelinedResponse(t *testing.T) {
	h := newCommitHandler()
	commit := h.serve
	bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
		h.commit = make(chan error)
		m := newMute(time.Minute)
		h.serve = func(ctx context.Context, r *Request) (Response, error) {
			a, err := commit(ctx, r)
			if string(r.Frame[2:]) == "mute" {
				a.Mute = m
			}
			return a, err
		}
		c := r.pipe()
		c.send(produceFrame("first"))
		h.commit <- nil
		c.receive()
		c.send(produceFrame("second"))
		c.send(produceFrame("mute"))
		for _, want := range []string{"second", "mute"} {
			h.commit <- nil
			if got := string(c.receive()[2:]); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		began := time.Now()
		c.send(framed([]byte{0, 3}))
		if took := time.Since(began); took != time.Minute {
			t.Errorf("read again after %v", took)
		}
		c.receive()
	})
}

func TestLoneClientIsPeekedAtRarelyUnlessItsWaitsAreLong(t *testing.T) {
	for took, want := range map[time.Duration]int{time.Millisecond: loneRequests + 800/peekInterval, shortWait: loneRequests + 800} {
		var p pipeline
		peeks := 0
		for range loneRequests + 800 {
			if p.isPeekDue(took) {
				peeks++
			}
		}
		if peeks != want {
			t.Errorf("with waits of %v: got %d peeks, want %d", took, peeks, want)
		}
	}
}

func TestClientThatBeginsToOverlapIsNoticedAfterOneLongWait(t *testing.T) {
	var r *testServer
	type state struct {
		loneWaits int
		pipelined bool
	}
	states, commit := make(chan state), make(chan struct{})
	r = start(t, testOptions(), &handler{serve: func(context.Context, *Request) (Response, error) {
		p := &r.connections()[0].pipeline
		var done atomic.Bool
		loneWaits := p.loneWaits // this goroutine owns it
		return Response{Payload: constant(framed(nil)), Ready: done.Load, Wait: func(context.Context) error {
			states <- state{loneWaits, p.pending()}
			<-commit
			done.Store(true)
			return nil
		}}, nil
	}})
	c := r.dial()
	finish := func() {
		commit <- struct{}{}
		c.receive()
	}
	// After these, the count alone does not make the next wait peek.
	const lone = loneRequests + peekInterval
	for i := range lone + 1 {
		c.send(produceFrame("lone"))
		if got, want := <-states, (state{loneWaits: i}); got != want {
			t.Fatalf("request %d: got %+v, want %+v", i, got, want)
		}
		if i < lone {
			finish()
		}
	}
	c.send(produceFrame("overlaps"))
	for !r.connections()[0].raw.HasInput() {
		runtime.Gosched()
	}
	time.Sleep(shortWait)
	finish()
	if got, want := <-states, (state{pipelined: true}); got != want {
		t.Errorf("after a long wait with an overlap: got %+v, want %+v", got, want)
	}
	finish()
}
