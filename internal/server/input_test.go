package server

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"testing"
)

// produceBody returns random bytes that begin with the key of Produce.
func produceBody(rng *rand.Rand, size int) []byte {
	body := make([]byte, size)
	for i := 2; i < size; i++ {
		body[i] = byte(rng.Uint32())
	}
	return body
}

func TestFramesStayWholeInABorrowedBuffer(t *testing.T) {
	r := start(t, testOptions(), &handler{serve: echo})
	sizes := []int{2, 100, headBytes, headBytes + 1, 1000, 1000, 2000, smallFrame - sizeBytes, smallFrame, smallFrame + 1, 9000}
	for seed := range uint64(20) {
		rng, c := rand.New(rand.NewPCG(seed, 0)), r.dial()
		for range 30 {
			var bodies [][]byte
			var stream []byte
			for range 1 + rng.IntN(5) {
				body := produceBody(rng, sizes[rng.IntN(len(sizes))])
				bodies = append(bodies, body)
				stream = append(stream, framed(body)...)
			}
			for part := range slices.Chunk(stream, 1+rng.IntN(2*len(stream))) {
				c.send(part)
			}
			for i, want := range bodies {
				if got := c.receive(); !bytes.Equal(got, want) {
					t.Fatalf("seed %d: frame %d has changed: got %d bytes, want %d", seed, i, len(got), len(want))
				}
			}
		}
	}
}

func TestOnlySmallProduceRequestsBorrowAndTheyKeepNoBuffer(t *testing.T) {
	type state struct{ hasBorrowed, stillHolds bool }
	states := make(chan state, 1)
	servers := make(chan *testServer, 1)
	r := start(t, testOptions(), &handler{serve: func(ctx context.Context, req *Request) (Response, error) {
		in := &(<-servers).connections()[0].in // this goroutine owns it
		states <- state{in.reader != nil, in.borrowed != nil}
		return echo(ctx, req)
	}})
	c, rng := r.dial(), rand.New(rand.NewPCG(0, 0))
	for i, size := range []int{100, 9000, 1000, 1000, 100} {
		servers <- r
		c.send(framed(produceBody(rng, size)))
		c.receive()
		if got, want := <-states, (state{hasBorrowed: i > 2}); got != want {
			t.Errorf("request %d: got %+v, want %+v", i, got, want)
		}
	}
}
