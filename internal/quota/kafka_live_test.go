package quota

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// User u with client ID c is muted for 10 s by the default user quota. Each case then
// changes one entity.
func TestKafkaMutes(t *testing.T) {
	for _, c := range []struct {
		name, entity string
		v            float64
		want         time.Duration // the change comes after 2 s, with 8 s to go
	}{
		{"the default is removed", "user", 0, 2 * time.Second},
		{"the default is raised", "user", 4000, 4 * time.Second},
		{"the default is lowered", "user", 10, 10 * time.Second},
		{"the user gets a higher quota", "user=u", 8000, 3 * time.Second},
		{"a default for all pairs is set", "user, client-id", 10, 2 * time.Second},
		{"a default for the user's clients is set", "user=u, client-id", 10, 2 * time.Second},
		{"the pair gets its own bucket", "user=u, client-id=c", 1e9, 2 * time.Second},
		{"another client ID of the user gets a quota", "user=u, client-id=d", 1e9, 10 * time.Second},
		{"the default user gets a quota for this client ID", "user, client-id=c", 10, 2 * time.Second},
		{"the default user gets a quota for another client ID", "user, client-id=d", 10, 10 * time.Second},
		{"a lower level", "client-id=c", 1e9, 10 * time.Second},
		{"another user", "user=v", 1e9, 10 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newKafka()
				setQuota(t, e, "user", kafka.ProducerByteRate, 1000)
				begin := time.Now()
				client := e.Client("u", "c")
				m := client.Mute(client.Charge(model.Produce, 20_000, begin))
				go func() {
					<-time.After(2 * time.Second)
					setQuota(t, e, c.entity, kafka.ProducerByteRate, c.v)
				}()
				awaitMute(t.Context(), m)
				if got := time.Since(begin); got < c.want || got > c.want+time.Microsecond {
					t.Errorf("muted for %v, want %v", got, c.want)
				}
				<-time.After(20 * time.Second)
			})
		})
	}
}

// Among the users of a shared client ID bucket, only those that move to another bucket
// are unmuted early.
func TestKafkaMutesOfAClientID(t *testing.T) {
	for entity, early := range map[string]bool{
		"user=u": true, "user=u, client-id": true, "user=u, client-id=c": true,
		"user=w": false, "user=u, client-id=d": false, "client-id=d": false,
	} {
		synctest.Test(t, func(t *testing.T) {
			e := newKafka()
			setQuota(t, e, "client-id=c", kafka.ProducerByteRate, 1000)
			setQuota(t, e, "client-id=c", kafka.RequestPercentage, 1)
			begin := time.Now()
			muted := func(user string, charge func(*Client) bucket.Throttle, want time.Duration) {
				client := e.Client(user, "c")
				m := client.Mute(charge(client))
				go func() {
					awaitMute(t.Context(), m)
					if got := time.Since(begin); got < want || got > want+time.Microsecond {
						t.Errorf("%s is set: %s is muted for %v, want %v", entity, user, got, want)
					}
				}()
			}
			want := 20 * time.Second
			if early {
				want = 500 * ms
			}
			muted("u", func(c *Client) bucket.Throttle { return c.Charge(model.Produce, 30_000, begin) }, want)
			muted("v", func(c *Client) bucket.Throttle { return c.Charge(model.Produce, 1, begin) }, 20*time.Second+ms)
			muted("u", func(c *Client) bucket.Throttle { return c.Work(time.Second, begin) }, time.Second) // another key
			<-time.After(500 * ms)
			setQuota(t, e, entity, kafka.ProducerByteRate, 1e9)
			<-time.After(30 * time.Second)
		})
	}
}

// A request quota mutes for one window. A raise shortens that only if the whole 11 s
// debt then takes less.
func TestWorkMute(t *testing.T) {
	for percents, want := range map[float64]time.Duration{
		50: time.Second, 10: time.Second, 500: time.Second, 5000: 308 * ms /* 200 ms + 10.8 s / 100 */, 0: 200 * ms,
	} {
		synctest.Test(t, func(t *testing.T) {
			e := newKafka()
			setQuota(t, e, "user", kafka.RequestPercentage, 50)
			begin := time.Now()
			client := e.Client("u", "c")
			m := client.Mute(client.Work(time.Minute, begin))
			go func() {
				<-time.After(200 * ms)
				setQuota(t, e, "user", kafka.RequestPercentage, percents)
			}()
			awaitMute(t.Context(), m)
			if got := time.Since(begin); got < want || got > want+time.Microsecond {
				t.Errorf("%g percent: muted for %v, want %v", percents, got, want)
			}
			<-time.After(20 * time.Second)
		})
	}
}

func TestRemovalWakesAllMutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newKafka()
		setQuota(t, e, "user", kafka.ProducerByteRate, 10)
		begin := time.Now()
		var all sync.WaitGroup
		for i := range 1000 {
			client := e.Client(fmt.Sprint("u", i%100), fmt.Sprint(i))
			m := client.Mute(client.Charge(model.Produce, 10_000, begin))
			all.Go(func() { awaitMute(t.Context(), m) })
		}
		<-time.After(time.Second)
		setQuota(t, e, "user", kafka.ProducerByteRate, 0)
		all.Wait()
		if got := time.Since(begin); got != time.Second {
			t.Errorf("the last one woke after %v", got)
		}
		if got := e.meters[model.Produce].MutedCount(); got != 0 {
			t.Errorf("%d connections are muted", got)
		}
	})
}

// Runs all operations concurrently for the race detector, then compares the limits with
// the reference model.
func TestConcurrentOperations(t *testing.T) {
	e, reg := newKafkaWithMetrics(withMaxEntities(5))
	newFakeStore(e)
	ref := newReference(false)
	now := time.Now().Add(time.Minute)
	handles := map[[2]string]*Client{}
	for _, u := range []string{"a", "b", "c"} {
		for _, c := range []string{"x", "y", ""} {
			handles[[2]string{u, c}] = e.Client(u, c)
		}
	}
	var all sync.WaitGroup
	for _, c := range handles {
		all.Go(func() {
			for i := range 500 {
				at := now.Add(time.Duration(i) * ms)
				if m := c.Mute(bucket.Larger(c.Charge(model.Produce, 100, at), c.Work(ms, at))); m != nil {
					m.Remaining(at)
					m.Done()
				}
				if g := c.Take(model.Fetch, 100, at); !g.Throttle.Muted() {
					g.Settle(50, at)
				}
				c.Mutate(1, i%2 == 0, at)
				if m := c.Join(model.Produce, 0, at); m != nil {
					m.Done()
				}
				e.Admit("L", netip.AddrFrom4([4]byte{byte(i)}), at)
				e.Client("a", fmt.Sprint(i)).Charge(model.Produce, 1, at)
			}
		})
	}
	all.Go(func() {
		for i := range 50 {
			scrape(t, reg)
			e.Status(now, report.StatusFilter{})
			e.Resolve("a", "x")
			e.sample(e.ticksOf(now.Add(time.Duration(i)*time.Second)), true)
			e.sweep(e.ticksOf(now))
			_, _ = e.Describe(model.Filter{})
			_, _ = e.ResolveAddress("1.2.3.4")
			e.SetConnectionRates(float64(i), map[string]float64{"L": 1e6})
		}
	})
	r := rand.New(rand.NewPCG(3, 3))
	for i := range 100 {
		changeSome(t, e, ref, r)
		if i%10 == 0 {
			changeBase(e, ref, r)
		}
	}
	all.Wait()
	checkReference(t, e, ref, handles)
}
