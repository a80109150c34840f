package quota

import (
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

func TestConnectionsShareOneRate(t *testing.T) {
	for _, conns := range []int{1, 5, 20, 100} {
		for _, k := range []model.Kind{model.Produce, model.Fetch} {
			t.Run(fmt.Sprintf("%v by %d", k, conns), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					const rate = 10 * mB
					e := newEnforcer()
					e.SetCredentials(map[string]model.Limits{"ANONYMOUS": {kafka.ProducerByteRate: rate, kafka.ConsumerByteRate: rate}}, nil)
					got := throughput(e, k, conns, rate)
					if math.Abs(got/rate-1) > 0.01 {
						t.Errorf("rate %.0f B/s, want %d within 1 %%", got, rate)
					}
				})
			})
		}
	}
}

// throughput returns the combined byte rate during the second minute. It stops early if
// the connections are not throttled.
func throughput(e *Enforcer, k model.Kind, conns int, rate int64) float64 {
	var charged, whole atomic.Int64
	var all sync.WaitGroup
	begin := time.Now()
	for range conns {
		all.Go(func() {
			c := e.Client("ANONYMOUS", "c")
			for since := time.Duration(0); since < 2*time.Minute && whole.Load() < 200*rate; since = time.Since(begin) {
				n, throttle := oneRequest(c, k)
				whole.Add(int64(n))
				if since > time.Minute {
					charged.Add(int64(n))
				}
				if throttle.Muted() {
					awaitMute(context.Background(), c.Mute(throttle))
				} else {
					<-time.After(10 * time.Microsecond)
				}
			}
		})
	}
	all.Wait()
	return float64(charged.Load()) / 60
}

func oneRequest(c *Client, k model.Kind) (int, bucket.Throttle) {
	const size = 64 * kB
	if k == model.Produce {
		return size, c.Charge(k, size, time.Now())
	}
	g := c.Take(k, mB, time.Now())
	if g.Throttle.Muted() {
		return 0, g.Throttle
	}
	n := max(g.Bytes/size, 1) * size
	return n, g.Settle(n, time.Now())
}

func TestConcurrentCharges(t *testing.T) {
	const conns, charges, size = 8, 2000, 500
	e, reg := newWithMetrics(DefaultOptions())
	e.SetCredentials(map[string]model.Limits{"u": {kafka.ProducerByteRate: mB, kafka.ConsumerByteRate: mB}}, nil)
	now := time.Now().Add(time.Minute)
	var all sync.WaitGroup
	for i := range conns {
		all.Go(func() {
			c := e.Client("u", fmt.Sprint(i))
			for range charges {
				c.Charge(model.Produce, size, now)
				if g := c.Take(model.Fetch, size, now); !g.Throttle.Muted() {
					g.Settle(0, now)
				}
			}
		})
	}
	for i := range 20 {
		alter(e, user("other"), set(kafka.ProducerByteRate, float64(i+1)))
		scrape(t, reg)
		e.Status(now, report.StatusFilter{})
		sweepAll(e, now)
	}
	all.Wait()
	b := e.accounts.get(kafka.UserEntity("u")).buckets[model.Produce]
	if got, want := b.Debt(e.ticksOf(now)), float64(conns*charges*size-mB); math.Abs(got-want) > 1 {
		t.Errorf("%.0f bytes owed, want %.0f", got, want)
	}
	if got := b.Totals(); got.Units != conns*charges*size || got.Checks != conns*charges {
		t.Errorf("counted %+v", got)
	}
	f := e.accounts.get(kafka.UserEntity("u")).buckets[model.Fetch]
	if owed := f.EmptyAt() - e.ticksOf(now); owed > -bucket.Second+bucket.Millisecond {
		t.Errorf("after all refunds the bucket lacks %v", bucket.ToDuration(owed+bucket.Second))
	}
}
