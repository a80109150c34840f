package server

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/server/mempool"
)

func TestOnlyTheExcessOfOverdueSuspectsIsClosed(t *testing.T) {
	const waiting, large = 20, 200_000
	for _, tt := range []struct {
		name, request string
		size          int
		timeout       bool  // of an earlier request
		buffers       int64 // that the budget covers
		wait          time.Duration
		want          int
	}{
		{"too many for too long", "", large, true, 12, overdueWait + time.Second, 12},
		{"not yet overdue", "", large, true, 12, overdueWait - time.Second, waiting},
		{"a patient fleet", "", large, false, 12, 3 * overdueWait, waiting},
		{"requests that hide no FIN", "", 100_000, true, 12, 3 * overdueWait, waiting},
		{"no budget", "", large, true, 0, 3 * overdueWait, waiting},
		{"acks=0, which nobody would repeat", "one-way", large, true, 12, 3 * overdueWait, waiting},
	} {
		o := testOptions()
		o.RequestMemory = 2 << 20
		o.SocketMemory = tt.buffers * waitingBuffer
		var release chan struct{}
		h := &handler{name: func() string { return "fleet" }, serve: func(context.Context, *Request) (Response, error) {
			<-release
			return reply(nil), nil
		}}
		bubble(t, o, h, func(t *testing.T, r *testServer) {
			release = make(chan struct{})
			defer close(release)
			pool := r.pools.produce
			sendUntil := func(waiters int) {
				for pool.Stats().Waiting < waiters {
					c := r.pipe()
					go c.Write(padded("\x00\x00"+tt.request, tt.size))
					go io.Copy(io.Discard, c)
					time.Sleep(time.Millisecond)
				}
			}
			sendUntil(1)
			if tt.timeout {
				left := &mempool.Reservation{Owner: mempool.Owner{Name: "fleet"}}
				pool.Reserve(left, large)
				pool.Abandoned(left)
				gone := make(chan struct{})
				close(gone)
				pool.Wait(t.Context(), gone, left)
				pool.Release(left)
			}
			earlier := r.open()
			sendUntil(1 + waiting)
			time.Sleep(tt.wait)
			synctest.Wait()
			if got := r.open() - earlier; got != tt.want {
				t.Errorf("%s: %d of %d requests still wait, want %d", tt.name, got, waiting, tt.want)
			}
		})
	}
}
