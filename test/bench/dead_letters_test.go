//go:build e2e

package bench

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// BenchmarkDeadLetters is BenchmarkShareConsumption for a group that rejects one record in a hundred.
// On each broker, rounds without a target, with letters and with copies alternate. 0.9.0 has only the first.
// Kafka gets a fifth of the records, so that its rounds take about as long.
//
// Measured with 0.10.0 on 2 cores of a Xeon at 2 GHz, Linux 7.3, in 25 rounds:
// the group keeps 0.77 of its rate with letters, and 0.69 with copies. A letter costs the broker
// 30 microseconds of CPU, or 63 with a copy, and waits for a sync. Kafka 4.4.0 keeps 0.70 and 0.41.
// It had 5 rounds in a run of its own, and warms up for only nine short ones.
func BenchmarkDeadLetters(b *testing.B) {
	records := 200_000
	if testing.Short() {
		records = 20_000
	}
	b.Run("kaasd", func(b *testing.B) {
		current := harness.RunBroker(b)
		released := harness.NewBroker(harness.Release(b, harness.Releases["0.9.0"]), b.TempDir())
		released.Run(b)
		before := newShareRun(b, released.Process, released.Address, records)
		before.rejects = true
		variants := newLetterRun(newShareRun(b, current.Process, current.Address, records)).variants()
		variants["0.9.0"] = letterVariant{before, before.round}
		reportRates(b, 1, variants)
	})
	b.Run("kafka", func(b *testing.B) {
		kafka := harness.RunKafka(b, harness.ServerJVM)
		reportRates(b, 3, newLetterRun(newShareRun(b, kafka.Process, kafka.Address, records/5)).variants())
	})
}

type letterVariant struct {
	run   *shareRun
	round func() float64
}

// reportRates runs one round of each variant per iteration, and reports their medians.
func reportRates(b *testing.B, warmups int, variants map[string]letterVariant) {
	for range warmups {
		for _, v := range variants {
			v.round()
		}
	}
	rates := map[string][]float64{}
	cpu := map[string][]float64{}
	for b.Loop() {
		for name, v := range variants {
			rates[name] = append(rates[name], v.round())
			cpu[name] = append(cpu[name], v.run.cpu[len(v.run.cpu)-1])
		}
	}
	b.ReportMetric(0, "ns/op")
	for name, values := range rates {
		b.Logf("%s: %.0f", name, values)
		b.ReportMetric(median(values), name+"-records/s")
		b.ReportMetric(median(cpu[name]), name+"-cpu-ns/record")
	}
}

const letterTopic = "dlq.jobs"

func rejectOneInAHundred(r *kgo.Record) {
	if r.Offset%100 == 0 {
		r.Ack(kgo.AckReject)
	} else {
		r.Ack(kgo.AckAccept)
	}
}

type letterRun struct {
	*shareRun
	admin *kadm.Client
}

func newLetterRun(r *shareRun) *letterRun {
	r.rejects = true
	admin := kadm.NewClient(r.producer)
	configs := map[string]*string{"errors.deadletterqueue.group.enable": new("true")}
	_, err := admin.CreateTopic(r.b.Context(), 1, 1, configs, letterTopic)
	check(r.b, err)
	return &letterRun{r, admin}
}

func (r *letterRun) variants() map[string]letterVariant {
	return map[string]letterVariant{
		"no-target": {r.shareRun, func() float64 { return r.roundWith("", false) }},
		"letters":   {r.shareRun, func() float64 { return r.roundWith(letterTopic, false) }},
		"copies":    {r.shareRun, func() float64 { return r.roundWith(letterTopic, true) }},
	}
}

// roundWith is round with a target. It checks that the letters were written.
func (r *letterRun) roundWith(target string, copies bool) float64 {
	harness.SetGroupConfigs(r.b, r.producer, "workers", "errors.deadletterqueue.topic.name="+target,
		fmt.Sprint("errors.deadletterqueue.copy.record.enable=", copies))
	if target == "" {
		return r.round()
	}
	want := r.letters() + int64(r.records/100)
	rate := r.round()
	check(r.b, r.broker.WaitUntil(func() bool { return r.letters() >= want }))
	return rate
}

func (r *letterRun) letters() int64 {
	ends, err := r.admin.ListEndOffsets(r.b.Context(), letterTopic)
	check(r.b, err)
	return ends[letterTopic][0].Offset
}
