package turns

import (
	"math/rand/v2"
	"testing"
)

// backfill keeps the connections of one tenant busy. Each sends its next request right after its turn.
type backfill struct {
	FlowQueue
	size   map[*Flow]int64
	served map[*Flow]int64
}

func newBackfill(sizes ...int64) *backfill {
	b := &backfill{size: map[*Flow]int64{}, served: map[*Flow]int64{}}
	for _, size := range sizes {
		flow := new(Flow)
		b.size[flow] = size
		b.Push(flow, size)
	}
	return b
}

func repeat(n int, size int64) (sizes []int64) {
	for range n {
		sizes = append(sizes, size)
	}
	return sizes
}

// step gives one turn, and returns the bytes that it has let through.
func (b *backfill) step() int64 {
	t := b.Next()
	flow, bytes := t.conn.flow, t.Bytes()
	if size, busy := b.size[flow]; busy {
		for b.Pass(flow, size) {
			bytes += size
		}
		b.Push(flow, size)
		b.served[flow] += bytes
	}
	return bytes
}

func (b *backfill) run(bytes int64) {
	for bytes > 0 {
		bytes -= b.step()
	}
}

// send returns the bytes of others for which a request waits.
func (b *backfill) send(flow *Flow, size int64) (waited int64) {
	if b.Pass(flow, size) {
		return 0
	}
	for t := b.Push(flow, size); t.waits(); {
		waited += b.step()
	}
	return waited - size
}

func TestBusyConnectionsGetEqualBytes(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var sizes []int64
		for range 2 + random.IntN(20) {
			sizes = append(sizes, 1e6>>random.IntN(8))
		}
		b := newBackfill(sizes...)
		const each = 50e6
		for range 100 {
			b.run(each / 100 * int64(len(sizes)))
			b.Cancel(b.Push(new(Flow), 1e6))
			b.send(new(Flow), 1+random.Int64N(1e6))
		}
		var total int64
		for _, bytes := range b.served {
			total += bytes
		}
		for flow, size := range b.size {
			if part := float64(b.served[flow]) * float64(len(sizes)) / float64(total); part < 0.95 || part > 1.05 {
				t.Errorf("seed %d: a connection with requests of %d bytes got %.3f of an equal part", seed, size, part)
			}
		}
	}
}

func TestConnectionBelowItsEqualPartPasses(t *testing.T) {
	for _, size := range []int64{16_000, 1e6} {
		b := newBackfill(repeat(200, size)...)
		var light Flow
		for i := range 500 { // 5 kB for each connection, of which the light one uses four
			b.run(1e6)
			for range 10 {
				if b.Pass(&light, 400) {
					continue
				}
				if i >= 10 { // it has had time to earn credit
					t.Fatalf("beside requests of %d bytes: a request waits after %d MB", size, i)
				}
				b.send(&light, 400)
			}
		}
	}
}

func TestTurnsAfterARepaymentStillEarnCredit(t *testing.T) {
	b := newBackfill(repeat(200, 1e6)...)
	b.Repay(200e6)
	var light Flow
	b.Pass(&light, 1)
	b.run(10e6)
	if !b.Pass(&light, 40_000) {
		t.Error("10 MB for 200 connections have not earned 40 kB")
	}
}

func TestLargeRequestWaitsForOneRoundOfSmallOnes(t *testing.T) {
	b := newBackfill(repeat(200, 16_000)...)
	b.run(10e6)
	var flow Flow
	if waited := b.send(&flow, 1e6); waited > 2*200*16_000 {
		t.Errorf("the request waited for %d bytes, want at most two rounds", waited)
	}
	b.run(200 * 2.1e6) // it pays, and saves up again
	b.send(&flow, 1e6)
	if !b.Pass(&flow, 100) {
		t.Error("a rare large request has delayed the next small one")
	}
}

func TestWhatPassesIsBounded(t *testing.T) {
	b := newBackfill(1e6)
	flows := make([]Flow, 1000)
	for i := range flows {
		if b.Pass(&flows[i], 1) {
			t.Fatal("a new connection has passed")
		}
	}
	b.run(10e6)
	var passed int64
	for _, size := range []int64{16_000, 300} {
		before := passed
		for i := range flows {
			if b.Pass(&flows[i], size) {
				passed += size
			}
		}
		if passed == before || passed > 1<<20 {
			t.Errorf("%d bytes have passed after requests of %d bytes, want more than %d and at most 1 MiB", passed, size, before)
		}
	}
}

func TestConnectionThatWaitsLosesItsCredit(t *testing.T) {
	var q FlowQueue
	var flow Flow
	q.Charge(&flow, 1)
	q.Charge(new(Flow), 10e6)
	before := q.Pass(&flow, 1000)
	q.Push(&flow, 300_000)
	q.Next()
	if after := q.Pass(&flow, 1000); !before || after {
		t.Errorf("got pass=%t before its wait and %t after it, want true and false", before, after)
	}
}
