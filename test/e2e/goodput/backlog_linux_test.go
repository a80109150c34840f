//go:build e2e

package goodput

import (
	"fmt"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

// Each of these fleets can lose records to a rule for another kind of link, whatever a seed of the table chooses.
func TestKnownBacklogsArrive(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	fleet := func(linkName string, mbit float64, library string, memory int64, size, backlog int) trial {
		x := trial{tableRow{linkName, library, "none", memory, plaintext, quiet}, links[linkName], size, backlog}
		if mbit > 0 {
			x.path.Mbit = mbit
			x.link = fmt.Sprint(linkName, mbit)
		}
		return x
	}
	devices := fleet("1Mbit", 0, "kafka-go", 512, 200, 60)
	besideFastFleet := devices
	besideFastFleet.neighbor = fast
	runTogether(t, []trial{
		fleet("host", 0, "sarama", 256, 60, 200), // only on a kernel from before 2024
		fleet("shared", 20, "kafka-go", 1024, 80, 60),
		fleet("shared", 50, "kafka-go", 1024, 200, 60),
		fleet("shared", 20, "franz-go", 1024, 80, 95),
		devices,
		besideFastFleet,
		fleet("250kbit", 0, "sarama", 256, 87, 84),
	}, func(t *testing.T, x trial, m machine) {
		got := m.run(t, x, harness.Binary(t))
		got.checkBroker(t)
		if got.missing > 0 {
			t.Errorf("%d of %d records are missing, want none", got.missing, got.records())
		}
	})
}
