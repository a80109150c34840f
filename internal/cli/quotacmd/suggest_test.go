package quotacmd

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/config"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/policy"
)

func TestSuggestedPolicyAllowsTheMeasuredTraffic(t *testing.T) {
	for burst, wantExcess := range map[string]bool{suggestedBurst: false, "1s": true} {
		synctest.Test(t, func(t *testing.T) {
			cfg := config.Default().Quota
			e := quota.New(cfg.Rules(), cfg.Options, zap.NewNop(), nil)
			go e.Run(t.Context())
			// Each flush comes from another pod.
			pods := 0
			flushEvery20Seconds := func(flushes int) {
				for range flushes {
					pods++
					c := e.Client(kafka.Anonymous.Name, fmt.Sprint("shop-7d9f8b6c5-", pods))
					c.Charge(model.Produce, 3e6, time.Now())
					c.Close()
					time.Sleep(20 * time.Second)
				}
			}
			flushEvery20Seconds(18)

			var text bytes.Buffer
			newSuggestion(summaryOf(e), suggestOptions{headroom: 1.5}).writeYAML(&text)
			p, err := policy.Parse("suggested", []byte(strings.ReplaceAll(text.String(), "burst: "+suggestedBurst, "burst: "+burst)), nil)
			if err != nil {
				t.Fatal(err)
			}
			e.SetPolicy(p)
			flushEvery20Seconds(12)
			got := e.PolicyStatus(time.Now()).Pools[0].Produce
			if len(p.Pools) != 1 || got.Bytes != 36e6 || (got.ExcessBytes > 0) != wantExcess {
				t.Errorf("burst %s: %d of %d bytes are excess under\n%s", burst, got.ExcessBytes, got.Bytes, &text)
			}
		})
	}
}

func TestSuggestedQuotaOfAUserThrottlesNothing(t *testing.T) {
	for _, c := range []struct {
		model    string
		bytes    int
		interval time.Duration
		want     float64
	}{
		{"user", 1_500_000, time.Minute, 58 << 10},
		{"kafka", 1_500_000, time.Minute, 58 << 10},
		{"user", 100_000, time.Second, 147 << 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg := config.Default().Quota
			cfg.Model = c.model
			e := quota.New(cfg.Rules(), cfg.Options, zap.NewNop(), nil)
			go e.Run(t.Context())
			client := e.Client("billing", "app")
			defer client.Close()
			throttled := false
			send := func() {
				for range 10 * time.Minute / c.interval {
					throttled = client.Charge(model.Produce, c.bytes, time.Now()).Muted() || throttled
					time.Sleep(c.interval)
				}
			}
			time.Sleep(time.Second / 4) // between two samples
			send()

			var text bytes.Buffer
			newSuggestion(summaryOf(e), suggestOptions{headroom: 1.5}).writeYAML(&text)
			p, err := policy.Parse("suggested", bytes.ReplaceAll(text.Bytes(), []byte("observe"), []byte("enforce")), cfg.Rules().CheckQuota)
			if err != nil {
				t.Fatalf("%v in:\n%s", err, &text)
			}
			e.SetPolicy(p)
			send()
			if got := p.Quotas[kafka.UserEntity("billing")][kafka.ProducerByteRate]; throttled || got != c.want {
				t.Errorf("%+v: got %v and throttled=%t, want no throttle", c, got, throttled)
			}
		})
	}
}

func TestSuggestedPoolsGoFromNarrowToWide(t *testing.T) {
	var all peaks.Summary
	for _, name := range []string{"*", "*-reader", "shop", "shop-*", "shop-eu-*"} {
		all.Applications = append(all.Applications, peaks.Peak{Name: name, ProduceDemand: peaks.Demand{Rate: 1}})
	}
	var got []string
	for _, p := range newSuggestion(all, suggestOptions{headroom: 1}).Pools {
		got = append(got, p.Name+" "+p.ClientIDs[0])
	}
	if diff := cmp.Diff([]string{"shop shop", "shop-eu shop-eu-*", "shop-* shop-*"}, got); diff != "" {
		t.Error(diff)
	}
}

func summaryOf(e *quota.Enforcer) peaks.Summary {
	return e.Summarize(&peaks.Month{Now: time.Now(), Snapshots: []*peaks.Snapshot{e.PeakSnapshot(peaks.Selection{All: true})}})
}
