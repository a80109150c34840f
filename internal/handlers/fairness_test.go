package handlers_test

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/test/soak"
)

// Identical consumers of one user get shares within 20% of each other, and together
// reach the quota.
func TestFairness(t *testing.T) {
	soak.RacedInSoak(t)
	const consumers = 20
	for _, c := range []struct {
		rate    float64 // bytes per second
		batch   int     // bytes
		request int32   // bytes
	}{
		{1e6, 1000, 1 << 20}, {1e6, 16_000, 64 << 10}, {1e6, 100_000, 1 << 20}, {10e6, 16_000, 1 << 20}, {10e6, 1_000_000, 1 << 20}, {100e6, 100_000, 1 << 20},
	} {
		t.Run(fmt.Sprintf("%.0f MB per s, batch size %d, max bytes %d", c.rate/1e6, c.batch, c.request), func(t *testing.T) {
			t.Parallel()
			span := 30 * time.Second
			if c.rate > 10e6 && !soak.On { // 30 s would copy 3 GB
				span = 3 * time.Second
			}
			synctest.Test(t, func(t *testing.T) {
				r := NewFixture(t)
				id := r.Topic("orders", 1).ID
				Fill(t, r, id, 1+int(c.request)/c.batch, c.batch)
				r.Limit(0, c.rate)
				req := FetchFrom("", id, 0, 0)
				req.MaxBytes, req.Topics[0].Partitions[0].PartitionMaxBytes = c.request, c.request
				shares := consume(t, r, req, consumers, span)
				least, most, sum := shares[0], shares[0], 0
				for _, share := range shares {
					least, most, sum = min(least, share), max(most, share), sum+share
				}
				if float64(least) < 0.8*float64(most) {
					t.Errorf("shares from %d to %d bytes: %v", least, most, shares)
				}
				want := c.rate * span.Seconds()
				if got := float64(sum); got < 0.99*want || got > 1.01*want+c.rate+consumers*float64(c.batch) {
					t.Errorf("got %.0f bytes in total, want about %.0f", got, want)
				}
			})
		})
	}
}

// consume runs concurrent fetch loops for span and returns the bytes charged to each.
func consume(t *testing.T, r *Fixture, req *message.FetchRequest, clients int, span time.Duration) []int {
	t.Helper()
	var running sync.WaitGroup
	shares := make([]int, clients)
	end := time.Now().Add(span)
	for i := range shares {
		running.Go(func() {
			p := r.Connect(PlainListener)
			for time.Now().Before(end) {
				got := p.Send(kafka.KeyFetch, 13, req)
				if len(got.Message.(*message.FetchResponse).Responses) > 0 {
					shares[i] += got.Size
				}
				time.Sleep(got.Muted() + 10*time.Microsecond) // a round trip
			}
		})
	}
	running.Wait()
	return shares
}
