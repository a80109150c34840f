//go:build e2e

package goodput

import (
	"time"

	"kaasd/test/harness/link"
)

// fixedRows are part of the table with every seed. Each has lost records, or much time, to a rule for another kind of
// link, or keeps a rule. The comments in internal/server name them.
var fixedRows = []trial{
	fixed("old-kernel", "sarama", 60, 200, links["host"], 256).within(60), // fails only on one from before 2024
	fixed("office", "kafka-go", 80, 60, oneLink(20), 1024).within(90),
	fixed("campus", "kafka-go", 200, 60, oneLink(50), 1024).within(90),
	fixed("office-franz-go", "franz-go", 80, 95, oneLink(20), 1024).within(150),
	// This takes 75 s, unless the full link drops a client's packet 9 or 10 times. Its TCP then tries again after 144 or 264 s.
	fixed("patient-crowd", "sarama", 500, 20, oneLink(16), 128).patient().within(290),

	fixed("devices", "kafka-go", 200, 60, ownLinks(1), 512).within(40),
	fixed("devices-beside-fast", "kafka-go", 200, 60, ownLinks(1), 512).beside(fast).within(60),
	fixed("modems", "sarama", 87, 84, ownLinks(0.25), 256).within(90),
	fixed("overloaded-modems", "franz-go", 200, 95, ownLinks(0.25), 256).losing(), // a request takes 30 s of 20
	fixed("overloaded-devices", "kafka-go", 125, 200, ownLinks(1), 256).within(180),
	fixed("modems-beside-steady", "sarama", 87, 84, ownLinks(0.25), 256).beside(steady).within(90),
	fixed("crowd-beside-sibling", "sarama", 300, 20, ownLinks(0.1), 256).beside(sibling).within(90),

	fixed("restarts", "sarama", 300, 20, ownLinks(0.1), 160).restarting(200).within(90),
	fixed("restarts-with-tls", "sarama", 300, 20, ownLinks(0.1), 256).restarting(200).withTLS().within(90),
	fixed("patient-restarts", "kafka-go", 300, 20, ownLinks(0.064), 147).patient().restarting(120).within(120),
	fixed("600-patient-restarts", "kafka-go", 600, 20, ownLinks(0.064), 256).patient().restarting(150).within(120),
}

// fixed returns a row of clients that each send a backlog of records, without a limit or TLS.
func fixed(label, library string, clients, backlog int, path link.Options, memory int64) trial {
	row := tableRow{library: library, limit: "none", memory: memory, listener: plaintext, neighbor: quiet}
	return trial{tableRow: row, label: label, path: path, size: clients, backlog: backlog}
}

func oneLink(mbit float64) link.Options {
	return link.Options{RoundTrip: 40 * time.Millisecond, Mbit: mbit, Congestion: "cubic"}
}

func ownLinks(mbit float64) link.Options {
	path := oneLink(mbit)
	path.Separate = true
	return path
}

func (x trial) within(seconds time.Duration) trial {
	x.longest = seconds * time.Second
	return x
}

func (x trial) losing() trial {
	x.hopeless = true
	return x
}

func (x trial) patient() trial {
	x.timeout = 5 * time.Minute
	return x
}

func (x trial) withTLS() trial {
	x.listener = secure
	return x
}

func (x trial) beside(neighbor string) trial {
	x.neighbor = neighbor
	return x
}

func (x trial) restarting(devices int) trial {
	x.restarts = devices
	return x
}
