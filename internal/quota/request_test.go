package quota

import (
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/test/soak"
)

const ms = time.Millisecond

// A throttle for request time lasts at most one window, and the debt is capped.
func TestWork(t *testing.T) {
	e := newKafka()
	now := e.clock.Start.Add(time.Minute)
	if e.HasRequestQuotas() {
		t.Error("there are request quotas before one is set")
	}
	setQuotaAt(t, e, now, "user=u", kafka.RequestPercentage, 1) // 10 ms per second, burst of 100 ms
	if !e.HasRequestQuotas() {
		t.Error("there is no request quota")
	}
	c := e.Client("u", "c")
	work := func(d time.Duration, want int32) {
		t.Helper()
		if got := c.Work(d, now); got.Millis() != want || got.Muted() != (want > 0) {
			t.Errorf("%v: got %d ms, want %d", d, got.Millis(), want)
		}
	}
	work(100*ms, 0)
	work(5*time.Microsecond, 0) // half a millisecond owed
	work(2*ms, 201)
	work(500*ms, 1000)
	work(time.Hour, 1000) // the debt is capped at 11 s
	now = now.Add(10 * time.Second)
	work(0, 1000)
	now = now.Add(500 * ms)
	work(0, 500)
	now = now.Add(500 * ms)
	work(0, 0)
	work(-time.Second, 0)
	setQuotaAt(t, e, now, "user=u", kafka.RequestPercentage, 0)
	work(time.Hour, 0)
	if e.HasRequestQuotas() {
		t.Error("there are request quotas after the last one is removed")
	}
}

// Uses the values of Kafka's test. Kafka throttles the 67.1 ms spike, but it fits in the
// token bucket.
func TestRequestTimeSpike(t *testing.T) {
	e := newKafka()
	begin := e.clock.Start.Add(time.Minute)
	setQuota(t, e, "user=u, client-id=c", kafka.RequestPercentage, 1)
	c := e.Client("u", "c")
	for i := range 10 {
		if got := c.Work(4*ms, begin.Add(time.Duration(i)*time.Second)); got.Muted() {
			t.Errorf("second %d: %d ms", i, got.Millis())
		}
	}
	if got := c.Work(67100*time.Microsecond, begin.Add(10500*ms)); got.Muted() {
		t.Errorf("67.1 ms: %d ms", got.Millis())
	}
	for range 3 {
		if got := c.Work(500*ms, begin.Add(11*time.Second)); got.Millis() != 1000 {
			t.Errorf("a spike: %d ms", got.Millis())
		}
	}
}

func TestRequestTimeLongRunRate(t *testing.T) {
	soak.NeverRaced(t)
	for _, entity := range levelEntities {
		t.Run(entity, func(t *testing.T) {
			l := newKafkaLoad(t, entity, kafka.RequestPercentage, 20, 10)
			for conn := range l.perConn {
				c := l.enforcer.Client("u", "c")
				var request func()
				request = func() {
					th := c.Work(5*ms, l.now)
					l.record(conn, int(5*ms), th)
					l.scheduleNext(conn, c, th, 100*time.Microsecond, request)
				}
				l.after(time.Duration(conn), request)
			}
			if got := measure(l, 20*model.Percent, int(5*ms)) / (20 * model.Percent); got < 0.99 || got > 1.01 {
				t.Errorf("%.4f of the quota, want it within 1 %%", got)
			}
		})
	}
}

// Both quotas count the check, but only the longer throttle is announced.
func TestLarger(t *testing.T) {
	e := newKafka()
	now := e.clock.Start.Add(time.Minute)
	for key, v := range map[string]float64{kafka.ProducerByteRate: 1000, kafka.RequestPercentage: 100, kafka.ControllerMutationRate: 1000} {
		setQuotaAt(t, e, now, "user=u", key, v)
	}
	c := e.Client("u", "c")
	bytes, work := c.Charge(model.Produce, 12000, now), c.Work(10*time.Second+500*ms, now)
	partitions, _ := c.Mutate(11500, false, now)
	if got := bucket.Larger(bytes, work); got != bytes {
		t.Errorf("got %d ms", got.Millis())
	}
	if got := bucket.Larger(partitions, work); got != work {
		t.Error("on a tie, want the request quota's throttle")
	}
	if got := bucket.Larger(bucket.Throttle{}, work); got != work {
		t.Error("the zero throttle won over a nonzero one")
	}
	if bucket.Larger(bucket.Throttle{}, bucket.Throttle{}).Muted() {
		t.Error("the larger of two zero throttles mutes")
	}
	c.Mute(bucket.Larger(bytes, work)).Done()
	a := e.accounts.get(kafka.UserEntity("u"))
	for k, want := range map[model.Kind]int64{model.Produce: 1, model.Request: 0, model.Mutation: 0} {
		got := a.buckets[k].Totals()
		if got.Exceeded != 1 || got.Throttled != want || got.Checks != 1 {
			t.Errorf("%v: %+v, want one exceeded check and %d announced throttles", k, got, want)
		}
	}
}
