//go:build e2e

package goodput

import (
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/test/e2e/numbered"
	"kaasd/test/harness"
	"kaasd/test/soak"
)

// startInterval separates the starts of fleets. On two cores, the TLS handshakes of all clients at once time out.
const startInterval = 4 * time.Second

// These libraries have the shortest timeouts, so their producers give up and reconnect all the time.
func TestGoodputOfImpatientProducers(t *testing.T) {
	var fleets []fleet
	for _, library := range []string{"kafka-go", "franz-go"} {
		fleets = append(fleets, producers(library, "quota"), producers(library, "tenant"))
	}
	check(t, fleets, measure(t, runSingleNode(t, nearby, fleets), fleets))
}

// LIBRARIES="java sarama" selects libraries.
func libraries() []string {
	if selected := strings.Fields(os.Getenv("LIBRARIES")); len(selected) > 0 {
		return selected
	}
	return numbered.Libraries
}

func TestGoodputOfAllLibraries(t *testing.T) {
	soak.Only(t)
	both := []string{"produce", "fetch"}
	for _, tt := range []struct {
		name, limit string
		start       starter
		directions  []string
	}{
		{"quota", "quota", runSingleNode, both},
		{"tenant", "tenant", runSingleNode, both},
		// Together, these two saturate two cores.
		{"cluster-produce", "tenant", runClusterWithTLS, []string{"produce"}},
		{"cluster-fetch", "tenant", runClusterWithTLS, []string{"fetch"}},
		{"kafka", "quota", runKafka, both},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var fleets []fleet
			for _, library := range libraries() {
				for _, direction := range tt.directions {
					fleets = append(fleets, fleet{library: library, direction: direction, limit: tt.limit})
				}
			}
			if tt.name == "cluster-fetch" {
				slowJoinersFirst(fleets)
			}
			outcomes := measure(t, tt.start(t, nearby, fleets), fleets)
			if tt.name != "kafka" { // its figures are for the benchmarks
				check(t, fleets, outcomes)
			}
		})
	}
}

// slowJoinersFirst moves KafkaJS and aiokafka to the front. Each makes all TLS handshakes of its group in one thread.
// Once the other fleets fill two cores, that can use up the margin of its time.
func slowJoinersFirst(fleets []fleet) {
	priority := map[string]int{"kafkajs": 2, "aiokafka": 1}
	slices.SortStableFunc(fleets, func(a, b fleet) int { return priority[b.library] - priority[a.library] })
}

// measure runs all fleets at once, and logs their outcomes.
func measure(t *testing.T, to target, fleets []fleet) []*outcome {
	if slices.ContainsFunc(fleets, func(f fleet) bool { return !f.produces() }) {
		writeBacklog(t, to)
	}
	for _, f := range fleets {
		if f.produces() {
			harness.CreateTopic(t, []string{to.plain}, f.name(), f.partitions(), nil)
		}
	}
	outcomes := make([]*outcome, len(fleets))
	var loading sync.WaitGroup
	loading.Add(len(fleets))
	var running errgroup.Group
	for i, f := range fleets {
		running.Go(func() (err error) {
			outcomes[i], err = f.run(to, &loading, time.Duration(i)*startInterval)
			return err
		})
	}
	if err := running.Wait(); err != nil {
		defer t.Fatal(err) // after the figures of the other fleets
	}
	for i, f := range fleets {
		o := outcomes[i]
		if o == nil {
			continue
		}
		if f.produces() {
			o.addStored(t, to, f.name())
		}
		t.Logf("%-26s %4.0f s %5d missing %5d copies %4d errors %q",
			f.name(), o.took.Seconds(), o.missing(f.records()), o.copies, len(o.errors), o.errors[:min(len(o.errors), 1)])
	}
	return outcomes
}

func check(t *testing.T, fleets []fleet, outcomes []*outcome) {
	for i, f := range fleets {
		o := outcomes[i]
		if missing := o.missing(f.records()); missing > 0 {
			t.Errorf("%s: %d of %d records are missing, want none", f.name(), missing, f.records())
		}
		if most := f.records() * 3 / 100; f.produces() && o.copies > most {
			t.Errorf("%s: %d copies are stored, want at most %d", f.name(), o.copies, most)
		}
		// The last quarter of the records can be acknowledged before it is paid for.
		least, most := f.needed()/2, f.needed()*5/4
		if f.beside != nil {
			least = 0
		}
		if o.took < least || o.took > most {
			t.Errorf("%s: took %v, want %v to %v", f.name(), o.took, least, most)
		}
	}
}
