//go:build e2e

package bench

import (
	"slices"
	"testing"
)

// compare runs one round on each broker per iteration, and reports both medians and
// their ratio.
func compare(b *testing.B, unit string, kaasd, kafka func() float64) {
	var ours, theirs []float64
	for b.Loop() {
		ours, theirs = append(ours, kaasd()), append(theirs, kafka())
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(ours), "kaasd-"+unit)
	b.ReportMetric(median(theirs), "kafka-"+unit)
	b.ReportMetric(median(ours)/median(theirs), "kaasd/kafka")
}

func median(values []float64) float64 {
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
