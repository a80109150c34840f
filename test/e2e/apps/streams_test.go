//go:build e2e

package apps

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// The application and the broker are killed while orders are being counted. A new
// instance without local state restores both RocksDB stores and continues the count.
func TestStreamsRestoresFromCompactedChangelog(t *testing.T) {
	t.Parallel()
	b, c := runKaasd(t)
	for _, topic := range []string{"customers", "orders", "totals"} {
		c.createTopic(topic, 1, nil)
	}
	startApp := func() *harness.Process {
		return start(t, harness.Java(harness.Cache("kafka-streams-"+harness.KafkaVersion, "*"), "testdata/RegionTotals.java", b.Address, t.TempDir()))
	}
	order := func(customer string, n int) { c.produce(records("orders", customer, numbered("order", 1, n)...)...) }
	totals := c.connect(kgo.ConsumeTopics("totals"))

	c.produce(append(records("customers", "ann", "north"), records("customers", "bob", "south")...)...)
	app := startApp()
	c.wantNext(c.connect(kgo.ConsumeTopics("shop-regions-changelog")), "north", "south")
	order("ann", 100)
	c.wantNext(totals, numbered("north=", 1, 100)...)
	must(t, app.WaitUntil(func() bool { // until only the last count is left
		changelog := c.connect(kgo.ConsumeTopics("shop-totals-changelog"))
		defer changelog.Close()
		return c.poll(changelog, 1)[0].Offset >= 99
	}))

	order("bob", 5000)
	c.wantNext(totals, "south=1")
	app.Kill()
	b.KillAndRestart(t)
	startApp()
	order("ann", 1)
	c.wantNext(totals, append(numbered("south=", 2, 5000), "north=101")...)
}
