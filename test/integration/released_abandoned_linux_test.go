package integration

import (
	"fmt"
	"path/filepath"
	"testing"

	"kaasd/test/released"
	"kaasd/test/soak"
)

// TestReleasedAbandonedInterfaces covers what appears only once a producer has left a request behind.
func TestReleasedAbandonedInterfaces(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	released.Check(t, "abandoned", "0.9.0", func(t *testing.T, in *released.Interface) {
		c := newCommandProbe(t, in)
		settings := fixtureSettings()
		settings["credentials.file"] = filepath.Join(probeFiles(t, in.Release), "credentials.json")
		n := c.start(settings)
		dial(t, n.plain).newTopic("logs")
		round := 0
		in.Repeat(func() {
			round++
			p := dial(t, n.plain)
			p.clientID = fmt.Sprint("impatient-", round)
			c.mustRun("", "quota", "set", "--client-id", p.clientID, "produce=1KiB", "--bootstrap-server", n.plain)
			p.mustProduce("logs", batch(100_000))
			p.send(9, produceRequest("logs", 1, batch(1)))
			noErrors(t, p.Close())
			in.AddMetrics(in.AddRoute(n.http, "GET", "/metrics"))
		})
	})
}
