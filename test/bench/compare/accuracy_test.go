//go:build e2e

package compare

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"
)

const (
	quotaRate    = 10e6 // bytes per second
	quotaSamples = 11
)

func (br *broker) setQuota(b *testing.B, rate float64, more ...kadm.AlterClientQuotaOp) {
	altered, err := br.admin.AlterClientQuotas(b.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &br.clientID}},
		Ops:    append([]kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: rate}, {Key: "consumer_byte_rate", Value: rate}}, more...),
	}})
	check(b, err)
	check(b, altered[0].Err)
}

// flow is the throttled traffic of one broker in one direction.
type flow struct {
	broker, direction string
	bytes             atomic.Int64
	rates             []float64
}

// measureAccuracy saturates a produce and a fetch quota on kaasd and Kafka at the same
// time, and returns the rates as table rows. It skips the initial burst.
func measureAccuracy(b *testing.B, env *environment) (rows [][]string) {
	w := workload{name: "accuracy", partitions: 4, fillBatch: 64 * kib, quotas: true}
	var flows []*flow
	var g errgroup.Group
	var stop atomic.Bool
	defer stop.Store(true)
	for _, name := range env.brokers {
		t := &target{broker: env.start(b, name, w), workload: w}
		flows = append(flows, t.saturateQuotas(b, &g, &stop)...)
	}
	time.Sleep(min(*quotaWindow, 12*time.Second)) // Kafka averages over 11 s
	for _, f := range flows {
		f.bytes.Store(0)
	}
	for range quotaSamples {
		start := time.Now()
		time.Sleep(*quotaWindow / quotaSamples)
		for _, f := range flows {
			f.rates = append(f.rates, float64(f.bytes.Swap(0))/time.Since(start).Seconds())
		}
	}
	stop.Store(true)
	check(b, g.Wait())
	for _, f := range flows {
		mean := 0.0
		for _, rate := range f.rates {
			mean += rate / quotaSamples
		}
		rows = append(rows, []string{f.direction, f.broker, fmt.Sprintf("%+.2f%%", 100*(mean/quotaRate-1)),
			fmt.Sprintf("%.1f to %.1f", slices.Min(f.rates)/1e6, slices.Max(f.rates)/1e6)})
	}
	return rows
}

// saturateQuotas starts a producer and a consumer for each partition.
func (t *target) saturateQuotas(b *testing.B, g *errgroup.Group, stop *atomic.Bool) []*flow {
	t.createTopic(b)
	t.setQuota(b, quotaRate)
	produced, fetched := &flow{broker: t.name, direction: "produce"}, &flow{broker: t.name, direction: "fetch"}
	for p, frame := range t.produceFrames(newBatch(t.workload.fillBatch)) {
		producer, err := t.dial(*quotaWindow + time.Hour)
		check(b, err)
		consumer, err := t.dial(*quotaWindow + time.Hour)
		check(b, err)
		g.Go(func() error {
			defer producer.Close()
			return producer.produce(1, func(n int) []byte {
				if n == 1 { // there is a batch to fetch
					g.Go(func() error {
						defer consumer.Close()
						return consumer.fetch(t, p, &fetched.bytes, func() bool { return !stop.Load() })
					})
				}
				if stop.Load() {
					return nil
				}
				produced.bytes.Add(int64(len(frame)))
				return frame
			})
		})
	}
	return []*flow{produced, fetched}
}
