package request_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

// Only the longer throttle is reported, mutes the connection and is counted.
func TestTwoQuotasOnOneRequest(t *testing.T) {
	const rate = 1000 // bytes per second: a bucket of 10,000
	for _, c := range []struct {
		name   string
		bytes  int
		byWork bool // the request quota has the longer throttle
	}{{"request throttle is longer", 10_200, true}, {"byte throttle is longer", 12_000, false}} {
		for _, kind := range []string{"produce", "fetch"} {
			t.Run(kind+": "+c.name, func(t *testing.T) {
				runWithRequestQuota(t, func(t *testing.T, r *Fixture) {
					id := r.Topic("orders", 1).ID
					p := r.Connect(PlainListener)
					p.Produce(13, "", id, Sized(c.bytes))
					key, req := kafka.KeyFetch, codec.Message(FetchFrom("", id, 0, 0))
					if kind == "produce" {
						key, req = kafka.KeyProduce, ProduceTo("", id, 0, 1, Sized(c.bytes))
					}
					r.Set(Entry("user=ANONYMOUS", kafka.ProducerByteRate, float64(rate), kafka.ConsumerByteRate, float64(rate)))
					p.ReadTime = overBurst // no time passes, so both throttles start together
					got := p.Send(key, 13, req)
					charged := got.Request
					if kind == "fetch" {
						charged = got.Size
					}
					byBytes, _ := ThrottleFor(float64(charged-10*rate), rate)
					want, winner, loser := byBytes, kind, "request"
					if overBurstThrottle > byBytes {
						want, winner, loser = overBurstThrottle, "request", kind
					}
					if (winner == "request") != c.byWork {
						t.Fatalf("bad test case: the byte throttle is %v", byBytes)
					}
					if ms := throttleOf(got.Message); !About(got.Muted(), want) || !About(time.Duration(ms)*time.Millisecond, want) {
						t.Errorf("%d ms, muted for %v, want %v", ms, got.Muted(), want)
					}
					for quota, want := range map[string]float64{winner: 1, loser: 0} {
						if n := r.Metric("kaasd_quota_throttle_seconds", "quota="+quota); n != want {
							t.Errorf("%v throttles of %s, want %v", n, quota, want)
						}
						if n := r.Metric("kaasd_quota_muted_connections", "quota="+quota); n != want {
							t.Errorf("%v connections muted by %s, want %v", n, quota, want)
						}
					}
					got.Mute.Done()
					if n := r.Metric("kaasd_quota_muted_connections", "quota="+winner); n != 0 {
						t.Errorf("%v connections stay muted", n)
					}
					// Both quotas are in debt, although only one throttle is reported.
					for _, quota := range []string{winner, loser} {
						if n := r.Metric("kaasd_quota_checks_total", "level="+levelOf(quota), "outcome=throttled", "quota="+quota); n != 1 {
							t.Errorf("%v requests found %s in debt", n, quota)
						}
					}
				})
			})
		}
	}
}

// levelOf returns the level label of a quota in TestTwoQuotasOnOneRequest.
func levelOf(quota string) string {
	if quota == "request" {
		return "user-default"
	}
	return "user"
}

func throttleOf(m any) int32 {
	switch m := m.(type) {
	case *message.ProduceResponse:
		return m.ThrottleTimeMs
	case *message.FetchResponse:
		return m.ThrottleTimeMs
	}
	panic(fmt.Sprintf("%T", m))
}

func TestFailedFetchRefundsQuota(t *testing.T) {
	for name, end := range map[string]func() error{
		"an error": func() error { return errors.New("injected failure") },
		"a panic":  func() error { panic("injected failure") },
	} {
		t.Run(name, func(t *testing.T) {
			ForEachModel(t, func(t *testing.T, r *Fixture, id kafka.TopicID, window float64) {
				Fill(t, r, id, 1, 4000)
				r.Limit(0, 10_000/window)
				route := r.Route(kafka.KeyFetch)
				handle := route.Handler()
				route.SetHandler(func(c *request.Call, body []byte) (codec.Message, error) {
					if _, err := handle(c, body); err != nil || !c.HasGrant() {
						t.Errorf("nothing is granted: %v", err)
					}
					return nil, end()
				})
				for range 100 { // each fetch reserves part of the bucket
					if _, err := r.Connect(PlainListener).Try(kafka.KeyFetch, 13, FetchFrom("", id, 0, 0)); err == nil {
						t.Error("fetch succeeded, want an error")
					}
				}
				route.SetHandler(handle)
				if got := r.Connect(PlainListener).Send(kafka.KeyFetch, 13, FetchFrom("", id, 0, 0)); got.Mute != nil {
					t.Errorf("muted for %v", got.Muted())
				}
			})
		})
	}
}
