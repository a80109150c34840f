//go:build e2e

package numbered

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"kaasd/test/harness"
)

const newProducers = "new-producers"

// StartNewProducers keeps starting Java producers on a topic of their own, so that some make their
// first write to a partition in any move. The result stops them, and checks that each has stored all
// of its records once and in order.
func StartNewProducers(t testing.TB, servers []string, interval time.Duration) (verify func(*testing.T)) {
	t.Helper()
	const partitions = 12
	harness.CreateTopic(t, servers, newProducers, partitions, nil)
	c := Start(t, Options{
		Library: newProducers, Servers: servers, Topic: newProducers, Partitions: partitions, Rate: 50,
		Settings: []string{fmt.Sprint(interval.Milliseconds())},
	})
	harness.Must(t, c.WaitForOutput(" 1-0 ")) // the second has begun
	return func(t *testing.T) {
		Fleet{c}.StopProducing(t)
		report := c.Report(t)
		stored := Stored(t, servers, c.Topic)
		if len(report.Errors) > 0 || len(report.Acked) != report.Sent || len(stored) != report.Sent {
			t.Fatalf("got %d acknowledged and %d stored records, want %d; errors: %.1000s",
				len(report.Acked), len(stored), report.Sent, fmt.Sprint(report.Errors))
		}
		type stream struct{ producer, partition int32 }
		next := map[stream]int{}
		slices.SortFunc(report.Acked, func(a, b Record) int { return cmp.Compare(a.Offset, b.Offset) })
		for _, r := range report.Acked {
			s := stream{partition: r.Partition}
			var number int
			_, err := fmt.Sscanf(r.Value, "%d-%d", &s.producer, &number)
			harness.Must(t, err)
			if stored[r.Position] != r.Value || number < next[s] {
				t.Fatalf("got %s at %+v, want %s and a number from %d", stored[r.Position], r.Position, r.Value, next[s])
			}
			next[s] = number + 1
		}
		t.Logf("%d producers stored %d records", len(next)/partitions, len(stored))
	}
}
