package quota

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/test/soak"
)

// levelEntities has one entity per level that matches user u with client ID c.
var levelEntities = []string{
	"user=u, client-id=c", "user=u, client-id", "user=u", "user, client-id=c", "user, client-id", "user", "client-id=c", "client-id",
}

// newKafkaLoad simulates user u with client ID c under a quota on entity.
func newKafkaLoad(t *testing.T, entity, key string, v float64, conns int) *load {
	t.Helper()
	e := newKafka()
	setQuota(t, e, entity, key, v)
	begin := e.clock.Start.Add(time.Hour)
	return &load{
		enforcer: e, begin: begin, now: begin, burst: 10,
		perConn: make([]int64, conns), muted: make([]bool, conns), unmuted: conns,
	}
}

// The bucket has a rate of 1000 B/s and a burst of 10 s. Inputs are ms:bytes, outputs
// are throttles in ms. The first throttle matches Kafka's, but debt does not expire with
// the window.
func TestKafkaVectors(t *testing.T) {
	for in, want := range map[string]string{
		"0:10000":                              "0",
		"0:10001":                              "1",
		"0:12000":                              "2000",
		"0:12000 2000:100":                     "2000 100",
		"0:12000 2500:100":                     "2000 0",
		"0:12000 10999:100":                    "2000 0",
		"0:12000 11000:100":                    "2000 0",
		"0:5000 999:6000":                      "0 1",
		"0:5000 1000:6000":                     "0 0",
		"0:1000 1000:1000 2000:1000 3000:9000": "0 0 0 0",
		"0:60000 10999:1":                      "50000 39002",
		"0:60000 11000:1":                      "50000 39001",
		"0:10000 0:1000 0:1000 0:1000 0:1000":  "0 1000 2000 3000 4000",
		"0:10000 10900:10000":                  "0 0",
		"0:10000 11000:10000":                  "0 0",
	} {
		t.Run(in, func(t *testing.T) {
			for _, entity := range levelEntities {
				l := newKafkaLoad(t, entity, kafka.ProducerByteRate, 1000, 0)
				c := l.enforcer.Client("u", "c")
				var got []string
				for step := range strings.FieldsSeq(in) {
					var at, n int
					if _, err := fmt.Sscanf(step, "%d:%d", &at, &n); err != nil {
						t.Fatal(err)
					}
					got = append(got, fmt.Sprint(c.Charge(model.Produce, n, l.now.Add(time.Duration(at)*time.Millisecond)).Millis()))
				}
				if strings.Join(got, " ") != want {
					t.Errorf("%s: got %v, want %s", entity, got, want)
				}
			}
		})
	}
}

// The debt is preserved in bytes. At 2,000 B/s, 27,500 bytes exceed the burst by 7,500.
func TestLiveChanges(t *testing.T) {
	l := newKafkaLoad(t, "client-id=c", kafka.ProducerByteRate, 2000, 0)
	c := l.enforcer.Client("u", "c")
	charge := func(n int, want int32) {
		t.Helper()
		if got := c.Charge(model.Produce, n, l.now).Millis(); got != want {
			t.Errorf("%d bytes: %d ms, want %d", n, got, want)
		}
	}
	rate := func(entity string, v float64) { setQuotaAt(t, l.enforcer, l.now, entity, kafka.ProducerByteRate, v) }
	charge(27500, 3750)
	rate("client-id=c", 3000)
	charge(0, 2500)
	rate("client-id=c", 500)
	charge(0, 15000)
	rate("client-id", 4000) // hidden
	charge(0, 15000)
	rate("client-id=c", 0) // the same bucket under another level: the debt is kept
	charge(0, 1875)
	rate("user", 1000) // a new, full bucket; the old one loses its debt
	charge(10_000, 0)
	rate("user", 0)
	charge(40_000, 0)
	rate("client-id", 0)
	charge(1<<30, 0) // no quota
	rate("user=u", 1000)
	charge(10_000, 0)
	charge(1, 1)
	if got := c.Charge(model.Produce, 1<<31-1, l.now).Millis(); got != math.MaxInt32 {
		t.Errorf("got %d ms", got)
	}
}

func TestNewBucketIsFullAtRequestArrival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newKafka()
		setQuota(t, e, "user", kafka.ProducerByteRate, 1000)
		time.Sleep(time.Minute)
		came := time.Now()
		time.Sleep(30 * time.Second)
		if got := e.Client("u", "c").Charge(model.Produce, 10_000, came); got.Muted() {
			t.Errorf("throttled for %d ms", got.Millis())
		}
	})
}

func TestKafkaProduceRate(t *testing.T) {
	soak.NeverRaced(t)
	for _, entity := range levelEntities {
		for _, rate := range []float64{64 * kB, 10 * mB} {
			for _, conns := range []int{1, 20, 100} {
				for _, size := range []int{kB, 100 * kB, mB} {
					if !soak.On && rate/float64(size) > 1000 && entity != "user=u" {
						continue // the slowest cases run at one level only
					}
					t.Run(fmt.Sprintf("%s/%g B-s/%d connections/%d bytes", entity, rate, conns, size), func(t *testing.T) {
						l := newKafkaLoad(t, entity, kafka.ProducerByteRate, rate, conns)
						l.produce(size, serviceTime(rate, conns, size))
						if got := measure(l, rate, size); math.Abs(got/rate-1) > 0.01 {
							t.Errorf("long-run rate %.0f B/s, want %.0f within 1 %%", got, rate)
						}
						checkAccounting(t, l, rate)
					})
				}
			}
		}
	}
}

func TestKafkaFetchRate(t *testing.T) {
	soak.NeverRaced(t)
	for _, entity := range levelEntities {
		for _, rate := range []float64{64 * kB, mB, 10 * mB} {
			for _, conns := range []int{1, 5, 20} {
				t.Run(fmt.Sprintf("%s/%g B-s/%d connections", entity, rate, conns), func(t *testing.T) {
					l := newKafkaLoad(t, entity, kafka.ConsumerByteRate, rate, conns)
					l.lateness = time.Millisecond
					l.fetch(16*kB, mB, 100*time.Microsecond)
					if got := measure(l, rate, 16*kB); math.Abs(got/rate-1) > 0.01 {
						t.Errorf("long-run rate %.0f B/s, want %.0f within 1 %%", got, rate)
					}
					end := l.now.Add(30 * time.Second)
					clear(l.perConn)
					l.run(func() bool { return l.now.After(end) })
					if least, most := slices.Min(l.perConn), slices.Max(l.perConn); float64(most) > 1.3*float64(least)+float64(32*kB) {
						t.Errorf("shares from %d to %d bytes: %v", least, most, l.perConn)
					}
					if conns == 1 {
						checkAccounting(t, l, rate)
					}
				})
			}
		}
	}
}

func TestRateIsIndependentOfBurst(t *testing.T) {
	for _, w := range []model.Windows{{Num: 1, Size: time.Second, MutationNum: 1, MutationSize: time.Second}, {Num: 2, Size: time.Second, MutationNum: 1, MutationSize: time.Second}, {Num: 11, Size: 10 * time.Second, MutationNum: 1, MutationSize: time.Second}} {
		for _, k := range []model.Kind{model.Produce, model.Fetch} {
			for _, conns := range []int{1, 20} {
				t.Run(fmt.Sprintf("%v of %d x %v by %d", k, w.Num, w.Size, conns), func(t *testing.T) {
					l := newKafkaLoad(t, "user", keyOf[k], mB, conns)
					l.enforcer = New(model.Kafka(w), DefaultOptions(), zap.NewNop(), nil)
					l.burst = (time.Duration(max(w.Num-1, 1)) * w.Size).Seconds()
					setQuota(t, l.enforcer, "user", keyOf[k], mB)
					if k == model.Produce {
						l.produce(16*kB, 100*time.Microsecond)
					} else {
						l.fetch(16*kB, mB, 100*time.Microsecond)
					}
					if got := measure(l, mB, 16*kB); math.Abs(got/mB-1) > 0.01 {
						t.Errorf("long-run rate %.0f B/s, want %d within 1 %%", got, mB)
					}
					if k == model.Produce || conns == 1 { // several consumers lose some credit while their requests are served
						checkAccounting(t, l, mB)
					}
				})
			}
		}
	}
}

// With quota.window.num=1 the bucket must still store the credit from a late wakeup, or
// consumers of small batches fall below their rate.
func TestOneWindow(t *testing.T) {
	for _, conns := range []int{1, 5} {
		l := newKafkaLoad(t, "user", kafka.ConsumerByteRate, 200*kB, conns)
		l.enforcer = New(model.Kafka(model.Windows{Num: 1, Size: time.Second, MutationNum: 1, MutationSize: time.Second}), DefaultOptions(), zap.NewNop(), nil)
		l.burst, l.lateness = 1, time.Millisecond
		setQuota(t, l.enforcer, "user", kafka.ConsumerByteRate, 200*kB)
		l.fetch(kB, 5*mB, 200*time.Microsecond)
		if got := measure(l, 200*kB, kB) / (200 * kB); math.Abs(got-1) > 0.01 {
			t.Errorf("%d consumers get %.3f of their quota", conns, got)
		}
	}
}

func TestBatchLargerThanBurstIsServed(t *testing.T) {
	l := newKafkaLoad(t, "user", kafka.ConsumerByteRate, 100, 1)
	l.fetch(5000, mB, time.Millisecond)
	end := l.begin.Add(time.Hour)
	l.run(func() bool { return l.now.After(end) })
	if got := float64(l.charged) / 3600; got < 99 || got > 103 {
		t.Errorf("%.1f B/s, want 100", got)
	}
	if l.empties > l.responses {
		t.Errorf("%d empty responses, %d with data", l.empties, l.responses)
	}
}

// An idle period stores at most one burst. Once a large request is paid for, small ones
// pass.
func TestOneBurst(t *testing.T) {
	l := newKafkaLoad(t, "user=u", kafka.ProducerByteRate, mB, 0)
	c := l.enforcer.Client("u", "c")
	if got := c.Charge(model.Produce, 18*mB, l.now.Add(time.Minute)).Millis(); got != 8000 {
		t.Errorf("the burst: %d ms, want 8000", got)
	}
	for i := range 200 {
		at := l.now.Add(time.Minute + 8*time.Second + time.Duration(i)*100*time.Millisecond)
		if got := c.Charge(model.Produce, 10*kB, at); got.Muted() && i > 0 {
			t.Errorf("request %d: %d ms", i, got.Millis())
		}
	}
}

func TestKafkaReconnectingDoesNotEvadeQuota(t *testing.T) {
	l := newKafkaLoad(t, "user, client-id", kafka.ProducerByteRate, 1000, 0)
	charged := 0
	for l.now.Sub(l.begin) < 10*time.Minute {
		c := l.enforcer.Client("u", "c")
		if m := c.Join(model.Produce, 0, l.now); m != nil {
			l.now = l.now.Add(m.Remaining(l.now))
			m.Done()
		}
		c.Charge(model.Produce, 900, l.now)
		charged += 900
		l.now = l.now.Add(time.Millisecond)
	}
	took := l.now.Sub(l.begin).Seconds()
	if most := 1000*(10+took) + (bucket.MaxJoin+1)*900; float64(charged) > most || float64(charged) < 990*took {
		t.Errorf("%d bytes in %.0f s at 1000 a second", charged, took)
	}
}
