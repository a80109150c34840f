package server

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// workRecorder records the I/O time reported to a session.
type workRecorder struct {
	handler
	mu         sync.Mutex
	read, sent []time.Duration
}

func newWorkRecorder(serve func(context.Context, *Request) (Response, error)) *workRecorder {
	l := &workRecorder{}
	l.handler.serve = func(ctx context.Context, r *Request) (Response, error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.read = append(l.read, r.Read)
		return serve(ctx, r)
	}
	l.handler.sent = func(work time.Duration) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.sent = append(l.sent, work)
	}
	return l
}

// expect checks and resets the recorded times.
func (l *workRecorder) expect(t *testing.T, read, sent []time.Duration) {
	t.Helper()
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Equal(l.read, read) || !slices.Equal(l.sent, sent) {
		t.Errorf("got read times %v and write times %v, want %v and %v", l.read, l.sent, read, sent)
	}
	l.read, l.sent = nil, nil
}

func TestReadTimeIsCapped(t *testing.T) {
	l := newWorkRecorder(echo)
	bubble(t, testOptions(), l, func(t *testing.T, r *testServer) {
		c := r.pipe()
		frame := framed(make([]byte, 100))
		once := []time.Duration{maxWork(readWork, len(frame))}
		none := []time.Duration{0}

		c.send(frame) // no fake time passes
		c.receive()
		l.expect(t, none, none)

		time.Sleep(time.Minute)
		c.send(frame)
		c.receive()
		l.expect(t, once, none) // idle time is not charged

		time.Sleep(time.Minute)
		c.send(slices.Concat(frame, frame))
		c.receive()
		c.receive()
		l.expect(t, []time.Duration{maxWork(readWork, 2*len(frame)), 0}, []time.Duration{0, 0})

		for _, b := range frame {
			time.Sleep(50 * time.Millisecond)
			c.send([]byte{b})
		}
		c.receive()
		l.expect(t, []time.Duration{time.Duration(len(frame)) * maxWork(readWork, 1)}, none)
	})
}

// A frame that takes 51 s to arrive is charged only for its reads.
func TestLargeFrameReadTimeIsCapped(t *testing.T) {
	l := newWorkRecorder(func(context.Context, *Request) (Response, error) { return Response{}, nil })
	bubble(t, testOptions(), l, func(t *testing.T, r *testServer) {
		c := r.pipe()
		frame := framed(make([]byte, 1<<20))
		for part := range slices.Chunk(frame, 20<<10) {
			c.send(part)
			time.Sleep(time.Second)
		}
		synctest.Wait()
		minimum, most := maxWork(52*readWork, len(frame)), maxWork(60*readWork, len(frame))
		if len(l.read) != 1 || l.read[0] < minimum || l.read[0] > most {
			t.Errorf("got %v, want one between %v and %v", l.read, minimum, most)
		}
		if len(l.sent) != 0 {
			t.Errorf("got %v for a request without a response", l.sent)
		}
	})
}

// Waiting for a slow reader is not charged.
func TestWriteTimeIsCapped(t *testing.T) {
	l := newWorkRecorder(func(context.Context, *Request) (Response, error) {
		return Response{Payload: parts{make([]byte, 8<<10)}, Alone: true}, nil
	})
	bubble(t, testOptions(), l, func(t *testing.T, r *testServer) {
		c := r.pipe()
		size := parts{make([]byte, 8<<10)}.Size()
		c.send(framed(nil))
		for left := size; left > 0; {
			time.Sleep(time.Second)
			n, err := c.Read(make([]byte, min(left, 1000)))
			if err != nil {
				t.Fatal(err)
			}
			left -= n
		}
		l.expect(t, []time.Duration{0}, []time.Duration{maxWork(writeWork, size)})
	})
}

func TestSentIsCalledForPipelinedResponses(t *testing.T) {
	h := newCommitHandler()
	var mu sync.Mutex
	sent, early := 0, 0
	h.sent = func(time.Duration) {
		mu.Lock()
		defer mu.Unlock()
		if sent++; h.ended.Load() == 0 {
			early++
		}
	}
	bubble(t, testOptions(), h, func(t *testing.T, r *testServer) {
		h.commit = make(chan error)
		c := r.pipe()
		for i := range 4 {
			c.send(produceFrame("x"))
			if i == 0 {
				h.commit <- nil
				c.receive()
			}
		}
		for range 2 {
			h.commit <- nil
			c.receive()
		}
		c.Close() // the last write fails
		h.commit <- nil
		synctest.Wait()
		if sent != 4 || early != 4 || h.ended.Load() != 1 {
			t.Errorf("got %d Sent calls, %d of them before End, want 4", sent, early)
		}
	})
}
