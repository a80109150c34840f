//go:build e2e

package goodput

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"golang.org/x/sync/errgroup"

	"kaasd/test/harness"
	"kaasd/test/harness/link"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

// devices need 5 s each on their own links. The memory for Produce holds a dozen of their requests, and kafka-go
// gives up after 10 s.
func devices(library string) fleet {
	return fleet{library: library, direction: "upload", limit: "none", size: 200}
}

func checkStoredOnce(t *testing.T, to target, f fleet) {
	o := measure(t, to, []fleet{f})[0]
	if missing := o.missing(f.records()); missing+o.copies+len(o.errors) > 0 {
		t.Errorf("got %d missing records, %d copies and %d errors, want none", missing, o.copies, len(o.errors))
	}
	// Most timeouts store no copy, so only the time shows them. The links and one retry take 17 s.
	if most := 40 * time.Second; o.took > most {
		t.Errorf("the devices took %v, want at most %v", o.took, most)
	}
}

// The table of links has neither a user for each device, nor a cluster.
func TestDevicesWithSeparateLinks(t *testing.T) {
	soak.Only(t)
	manyUsers := devices("kafka-go")
	manyUsers.manyUsers = true
	for _, tt := range []struct {
		name  string
		fleet fleet
		start starter
	}{
		{"200-users", manyUsers, runSingleNode},
		{"cluster", devices("kafka-go"), runClusterWithTLS},
	} {
		t.Run(tt.name, func(t *testing.T) {
			checkStoredOnce(t, tt.start(t, nearby, []fleet{tt.fleet}), tt.fleet)
		})
	}
}

// leaveDistantFleet lets 100 producers of another tenant write 2 MB each across a link. They stay connected.
func leaveDistantFleet(t *testing.T, to target, far *link.Link, f fleet) {
	harness.CreateTopic(t, []string{to.plain}, f.name(), 1, nil)
	var writing errgroup.Group
	for range 100 {
		client := dialAcross(t, far, to, f, kgo.DefaultProduceTopic(f.name()))
		record := func() *kgo.Record { return &kgo.Record{Value: numberedValue(0, 900_000)} }
		writing.Go(func() error { return client.ProduceSync(t.Context(), record(), record()).FirstErr() })
	}
	harness.Must(t, writing.Wait())
}

// dialAcross returns a client that logs in as the user of f.
func dialAcross(t *testing.T, far *link.Link, to target, f fleet, options ...kgo.Opt) *kgo.Client {
	dial := func(_ context.Context, _, address string) (net.Conn, error) { return far.Dial(address) }
	login := plain.Auth{User: f.user(), Pass: f.user()}.AsMechanism()
	return newClient(t, target{plain: to.login}, append(options, kgo.Dialer(dial), kgo.SASL(login))...)
}

func TestDevicesAfterADistantFleet(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	far := link.New(t, link.Options{RoundTrip: 80 * time.Millisecond})
	f, earlier := devices("kafka-go"), producers("earlier", "none")
	// The devices need all of this, by the rule in docs/proxies.md, so the earlier fleet must give up its buffers.
	to := runSingleNode(t, across(far), []fleet{f, earlier}, "--memory-limit=550MiB")
	leaveDistantFleet(t, to, far, earlier)
	checkStoredOnce(t, to, f)
}
