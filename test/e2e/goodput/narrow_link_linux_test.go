//go:build e2e

package goodput

import (
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
	"kaasd/test/harness/link"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

func narrowLink(t *testing.T, mbit float64) *link.Link {
	return link.New(t, link.Options{RoundTrip: 40 * time.Millisecond, Mbit: mbit})
}

func unlimitedFleet(library string) []fleet {
	f := producers(library, "none")
	f.size = 60
	return []fleet{f}
}

// With a user for each device, each is a light tenant. The table of links has one user.
func TestManyUsersOnANarrowLink(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	fleets := unlimitedFleet("sarama")
	fleets[0].manyUsers = true
	o := measure(t, runSingleNode(t, across(narrowLink(t, 9)), fleets), fleets)[0]
	if missing := o.missing(fleets[0].records()); missing+len(o.errors) > 0 {
		t.Errorf("got %d missing records and the errors %q, want none", missing, o.errors)
	}
}

func TestNearbyTeamBesideANarrowLink(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	p99 := map[string]time.Duration{}
	for _, b := range comparedBrokers {
		t.Run(b.name, func(t *testing.T) {
			fleets := unlimitedFleet("franz-go")
			to := b.start(t, across(narrowLink(t, 50)), fleets, b.settings...)
			stop := writeSteadily(t, to, "")
			o := measure(t, to, fleets)[0]
			latencies := stop(o.start, o.start.Add(o.took))
			p99[b.name] = latencies[len(latencies)*99/100]
			t.Logf("%s: p99 of %v, median of %v in %d writes", b.name, p99[b.name], latencies[len(latencies)/2], len(latencies))
			if missing := o.missing(fleets[0].records()); missing > 0 {
				t.Errorf("%d records of the fleet are missing, want none", missing)
			}
		})
	}
	if theirs, ran := p99["apache"]; ran && p99["kaasd"] >= theirs {
		t.Errorf("got a p99 of %v, want less than Kafka's %v", p99["kaasd"], theirs)
	}
}

// The client does not retry, so a close by the broker fails the test.
func TestOneRequestOnABadLink(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	for name, tt := range map[string]struct {
		mbit   float64
		outage time.Duration
	}{
		"100 kbit": {0.1, 0},
		"outage":   {1, 12 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			far := narrowLink(t, tt.mbit)
			b := harness.NewBroker(harness.Binary(t), t.TempDir())
			b.Address = link.FreeAddress()
			b.Run(t)
			harness.CreateTopic(t, []string{b.Address}, "t", 1, nil)
			c := harness.NewConn(dialBuffered(t, far, b.Address))
			batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, 200_000)).Batch()
			time.AfterFunc(500*time.Millisecond, func() { far.Outage(tt.outage) })
			harness.Must(t, c.Produce(harness.ProduceFrame(time.Minute, batch, "t", 0)))
		})
	}
}
