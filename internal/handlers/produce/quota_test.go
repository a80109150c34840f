package produce_test

import (
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/policy"
	"kaasd/internal/server"
)

// Header and body are charged, even for a failed request, and all connections of a user
// share the debt.
func TestProduceIsThrottled(t *testing.T) {
	for v := int16(3); v <= 13; v++ {
		ForEachModel(t, func(t *testing.T, r *Fixture, id kafka.TopicID, window float64) {
			const burst = 10_000
			rate := burst / window
			r.Limit(rate, 0)
			p := r.Connect(PlainListener)
			first := p.Send(kafka.KeyProduce, v, ProduceTo("orders", id, 0, 1, Sized(9000)))
			if got := first.Message.(*message.ProduceResponse).ThrottleTimeMs; got != 0 || first.Mute != nil {
				t.Errorf("v%d: within the burst: %d ms", v, got)
			}
			second := p.Send(kafka.KeyProduce, v, ProduceTo("other", kafka.TopicID{1}, 0, 1, Sized(9000)))
			wait, ms := ThrottleFor(float64(first.Request+second.Request-burst), rate)
			if got := second.Message.(*message.ProduceResponse).ThrottleTimeMs; got != ms || !Near(second.Muted(), wait) {
				t.Errorf("v%d: %d ms, muted for %v, want %d and %v, the failed one included", v, got, second.Muted(), ms, wait)
			}
			third := r.Connect(PlainListener).Send(kafka.KeyProduce, v, ProduceTo("orders", id, 0, 1, Sized(100)))
			if wait, _ := ThrottleFor(float64(first.Request+second.Request+third.Request-burst), rate); !Near(third.Muted(), wait) {
				t.Errorf("v%d: another connection is muted for %v, want %v", v, third.Muted(), wait)
			}
		})
	}
}

func TestAcksZeroIsMuted(t *testing.T) {
	ForEachModel(t, func(t *testing.T, r *Fixture, id kafka.TopicID, window float64) {
		r.Limit(1000/window, 0)
		got := r.Connect(PlainListener).Send(kafka.KeyProduce, 9, ProduceTo("orders", id, 0, 0, Sized(5000)))
		if wait, _ := ThrottleFor(float64(got.Request-1000), 1000/window); got.Message != nil || !Near(got.Muted(), wait) || got.Close {
			t.Errorf("muted for %v, want %v", got.Muted(), wait)
		}
	})
}

func TestExtremeThrottleTimes(t *testing.T) {
	t.Run("less than a millisecond", func(t *testing.T) {
		ForEachModel(t, func(t *testing.T, r *Fixture, id kafka.TopicID, window float64) {
			r.Limit(10_000_000/window, 0)
			p := r.Connect(PlainListener)
			for range 11 {
				if got := p.Send(kafka.KeyProduce, 9, ProduceTo("orders", id, 0, 1, Sized(909_000))); got.Mute != nil {
					t.Errorf("muted for %v", got.Muted())
				}
			}
		})
	})
	t.Run("one byte per second", func(t *testing.T) {
		ForEachModel(t, func(t *testing.T, r *Fixture, id kafka.TopicID, window float64) {
			r.Limit(1, 0)
			p, before := r.Connect(PlainListener), int32(0)
			for range 4 {
				got := p.Send(kafka.KeyProduce, 9, ProduceTo("orders", id, 0, 1, Sized(900_000))).Message.(*message.ProduceResponse).ThrottleTimeMs
				if got <= 0 || got < before {
					t.Errorf("%d ms after %d", got, before)
				}
				before = got
			}
			if before != math.MaxInt32 {
				t.Errorf("the last is %d ms, want %d", before, math.MaxInt32)
			}
		})
	})
}

func TestTopicRuleHoldsForShortLivedProducers(t *testing.T) {
	for _, c := range []struct {
		version int16
		first   bool // Admit sees the limited topic
	}{{7, true}, {9, true}, {13, true}, {13, false}} {
		synctest.Test(t, func(t *testing.T) {
			r := NewFixture(t)
			r.Quotas.SetPolicy(&policy.Policy{Topics: []policy.Topic{{Name: "logs", Produce: 2000}}})
			logs, orders, start := r.Topic("logs", 1), r.Topic("orders", 1), time.Now()
			for i := range 60 {
				p := r.Connect(PlainListener)
				p.ClientID = fmt.Sprint("producer-", i)
				req := ProduceTo("logs", logs.ID, 0, 1, Sized(3000))
				if !c.first {
					req.TopicData = append(ProduceTo("orders", orders.ID, 0, 1, Sized(100)).TopicData, req.TopicData...)
				}
				frame, wait := p.Admit(kafka.KeyProduce, c.version, req)
				if i == 59 && c.first != (wait > 0) {
					t.Errorf("%+v: held for %v before the request was read", c, wait)
				}
				time.Sleep(wait)
				if _, err := p.Session.Serve(p.Ctx, &server.Request{Frame: frame, Received: time.Now()}); err != nil {
					t.Fatal(err)
				}
			}
			if took := time.Since(start); took < 85*time.Second {
				t.Errorf("%+v: 180 kB took %v at 2 kB/s", c, took)
			}
		})
	}
}

func TestPoolRequestChargesAcksZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		everyone := policy.Selector{Users: []policy.Pattern{"*"}}
		r.Quotas.SetPolicy(&policy.Policy{Pools: []policy.Pool{{Name: "p", Selector: everyone, Weight: 1, Request: 10}}})
		p := r.Connect(PlainListener)
		p.ReadTime = time.Second
		got := p.Send(kafka.KeyProduce, 13, ProduceTo("", r.Topic("orders", 1).ID, 0, 0, Sized(100)))
		if got.Mute == nil || !Near(got.Mute.Remaining(time.Now()), 9*time.Second) {
			t.Errorf("got %+v, want a mute of 9s", got.Mute)
		}
	})
}
