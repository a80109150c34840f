package remote

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
	"kaasd/test/soak"
)

// budgetLoad is a number of topics of one tenant, each of which gets the same traffic.
type budgetLoad struct {
	tenant         string
	topics         int
	size           int
	bytesPerSecond float64
}

func TestQuietTopicKeepsItsCopies(t *testing.T) {
	soak.NeverRaced(t)
	const rate, seconds = 350_000, 20
	for name, tc := range map[string]struct {
		loads              []budgetLoad
		minShare, maxShare float64 // of the rate, for the copies of the loads
	}{
		"below the rate":                  {[]budgetLoad{{"other", 1, 1000, rate / 2}}, 0.45, 0.6},
		"busy topic of its own tenant":    {[]budgetLoad{{"quiet", 1, 1000, 3 * rate}}, 0, 0.05},
		"large batches of its own tenant": {[]budgetLoad{{"quiet", 1, 500_000, 20 * rate}}, 0, 0},
		"half-busy topics of its own":     {[]budgetLoad{{"quiet", 3, 200, rate / 2}}, 0.9, 1.05},
		"100 half-busy topics of another": {[]budgetLoad{{"other", 100, 8000, rate / 2}}, 0.9, 1.05},
		"100 small topics of its own":     {[]budgetLoad{{"quiet", 100, 200, rate / 50}}, 0.9, 1.05},
		"two busy tenants":                {[]budgetLoad{{"a", 5, 200, rate / 3}, {"b", 2, 16_000, rate / 2}}, 0.9, 1.05},
	} {
		t.Run(name, func(t *testing.T) {
			b, rng, now := newCopyBudget(), rand.New(rand.NewPCG(1, 2)), time.Now()
			offer := func(topic kafka.TopicID, owner string, size int) Fallback {
				b.count(stream{topic: topic}, size, now)
				return b.take(stream{topic: topic}, tenant.Name{Pool: owner}, size, rate, now)
			}
			copied := 0
			for ms := range seconds * 1000 {
				now = now.Add(time.Millisecond)
				for i, load := range tc.loads {
					for topic := range load.topics {
						sends := rng.Float64() < load.bytesPerSecond/float64(load.size)/1000
						for n := 0; sends && n < max(1, int(load.bytesPerSecond)/load.size/1000); n++ {
							if offer(kafka.TopicID{1, byte(i), byte(topic)}, load.tenant, load.size) == "" {
								copied += load.size + copyOverhead
							}
						}
					}
				}
				if ms%200 != 0 {
					continue
				}
				if reason := offer(kafka.TopicID{2}, "quiet", 270); reason != "" {
					t.Fatalf("after %d ms, the quiet topic got no copy: %s", ms, reason)
				}
			}
			if share := float64(copied) / seconds / rate; share < tc.minShare || share > tc.maxShare {
				t.Errorf("the others copied %.2f of the rate, want %v to %v", share, tc.minShare, tc.maxShare)
			}
		})
	}
}

func TestBudgetHoldsTheRateAndForgetsIdleWriters(t *testing.T) {
	const rate, size = 100_000, 936
	b, now := newCopyBudget(), time.Now()
	offer := func(i int) bool {
		topic := stream{topic: kafka.TopicID{byte(i), byte(i >> 8)}}
		b.count(topic, size, now)
		return b.take(topic, tenant.Name{User: fmt.Sprint(i)}, size, rate, now) == ""
	}
	copies := 0
	for i := range 1000 {
		if offer(i) {
			copies++
		}
	}
	if want := rate / (size + copyOverhead); copies != want {
		t.Errorf("1,000 quiet tenants got %d copies at once, want %d", copies, want)
	}
	now = now.Add(forgetAfter)
	offer(0)
	if len(b.streams) != 1 || len(b.tenants) != 1 {
		t.Errorf("the budget remembers %d topics and %d tenants, want 1 of each", len(b.streams), len(b.tenants))
	}
}
