package server

import (
	"context"
	"encoding/binary"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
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
		c.send(produceFrame("first")) // not pipelined, because its frame aliases the read buffer
		h.commit <- nil
		c.receive()
		go func() {
			for i := range 9 {
				c.Write(produceFrame(string(rune('a'+i)) + strings.Repeat(" ", smallFrame)))
			}
			c.Write(framed([]byte{0, 3}))
		}()
		synctest.Wait()
		if got := h.served.Load(); got != 7 {
			t.Errorf("got %d requests served, want 1 finished, 5 pipelined and 1 blocked", got)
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
	if got := h.released.Load(); got != 11 {
		t.Errorf("got %d payloads released, want 11", got)
	}
}

func TestSmallResponsesGetALongPipelineWithinTheirMemory(t *testing.T) {
	const each = 3 + sizeBytes + deliveryOverhead + smallFrame
	for memory, want := range map[int64]int{64 << 20: maxSmallPipelined, 200 * each * smallPipelinedFraction: 5 + 200*2/3} {
		h := newCommitHandler()
		o := testOptions()
		o.RequestMemory = memory
		bubble(t, o, h, func(t *testing.T, r *testServer) {
			h.commit = make(chan error)
			for range 2 { // the second connection finds the memory free again
				c := r.pipe()
				c.send(produceFrame("first"))
				h.commit <- nil
				c.receive()
				h.served.Store(0)
				const requests = maxSmallPipelined + 10
				go func() {
					for i := range requests {
						c.Write(produceFrame(string([]byte{byte(i)})))
					}
				}()
				synctest.Wait()
				if got := int(h.served.Load()) - 1; got != want {
					t.Errorf("with %d bytes: got %d pipelined responses, want %d", memory, got, want)
				}
				for i := range requests {
					h.commit <- nil
					if got := c.receive()[2]; got != byte(i) {
						t.Fatalf("response %d: got that of request %d", i, got)
					}
				}
			}
			synctest.Wait()
			if got := r.smallPipelined.Load(); got != 0 {
				t.Errorf("got %d bytes still borrowed, want 0", got)
			}
		})
	}
}

func TestLongPipelinesLeaveMemoryForAnotherConnection(t *testing.T) {
	h := newCommitHandler()
	o := testOptions()
	o.RequestMemory = 64 << 20
	bubble(t, o, h, func(t *testing.T, r *testServer) {
		h.commit = make(chan error)
		defer close(h.commit)
		var senders []func(requests int)
		for range 3 {
			c := r.pipe()
			c.send(produceFrame("first"))
			h.commit <- nil
			c.receive()
			senders = append(senders, func(requests int) {
				for range requests {
					c.Write(produceFrame("small"))
				}
			})
		}
		for _, backfill := range senders[:2] {
			go backfill(maxSmallPipelined)
			synctest.Wait()
		}
		h.served.Store(0)
		const light = 50
		go senders[2](light)
		synctest.Wait()
		if got := h.served.Load(); got != light {
			t.Errorf("got %d requests of the light producer served, want %d", got, light)
		}
	})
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
