package handlers

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// metric returns the value of a series, the sample count of a histogram, or -1 if the
// series does not exist.
func (r *fixture) metric(name string, labels ...string) float64 {
	r.t.Helper()
	families, err := r.registry.Gather()
	if err != nil {
		r.t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.GetMetric() {
			var have []string
			for _, l := range m.GetLabel() {
				have = append(have, l.GetName()+"="+l.GetValue())
			}
			if !slices.Equal(have, labels) {
				continue
			}
			if h := m.GetHistogram(); h != nil {
				return float64(h.GetSampleCount())
			}
			return m.GetGauge().GetValue() + m.GetCounter().GetValue()
		}
	}
	return -1
}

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
				runWithRequestQuota(t, func(t *testing.T, r *fixture) {
					id := r.topic("orders", 1).ID
					p := r.connect(plainListener)
					p.produce(13, "", id, sized(c.bytes))
					key, req := kafka.KeyFetch, codec.Message(fetchFrom("", id, 0, 0))
					if kind == "produce" {
						key, req = kafka.KeyProduce, produceTo("", id, 0, 1, sized(c.bytes))
					}
					r.set(entry("user=ANONYMOUS", kafka.ProducerByteRate, float64(rate), kafka.ConsumerByteRate, float64(rate)))
					p.readTime = overBurst // no time passes, so both throttles start together
					got := p.send(key, 13, req)
					charged := got.request
					if kind == "fetch" {
						charged = got.size
					}
					byBytes, _ := throttleFor(float64(charged-10*rate), rate)
					want, winner, loser := byBytes, kind, "request"
					if overBurstThrottle > byBytes {
						want, winner, loser = overBurstThrottle, "request", kind
					}
					if (winner == "request") != c.byWork {
						t.Fatalf("bad test case: the byte throttle is %v", byBytes)
					}
					if ms := throttleOf(got.message); !about(got.muted(), want) || !about(time.Duration(ms)*time.Millisecond, want) {
						t.Errorf("%d ms, muted for %v, want %v", ms, got.muted(), want)
					}
					for quota, want := range map[string]float64{winner: 1, loser: 0} {
						if n := r.metric("kaasd_quota_throttle_seconds", "quota="+quota); n != want {
							t.Errorf("%v throttles of %s, want %v", n, quota, want)
						}
						if n := r.metric("kaasd_quota_muted_connections", "quota="+quota); n != want {
							t.Errorf("%v connections muted by %s, want %v", n, quota, want)
						}
					}
					got.Mute.Done()
					if n := r.metric("kaasd_quota_muted_connections", "quota="+winner); n != 0 {
						t.Errorf("%v connections stay muted", n)
					}
					// Both quotas are in debt, although only one throttle is reported.
					for _, quota := range []string{winner, loser} {
						if n := r.metric("kaasd_quota_checks_total", "level="+levelOf(quota), "outcome=throttled", "quota="+quota); n != 1 {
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
