//go:build e2e

package apps

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// An exactly-once Streams application joins its own customers with another namespace's orders. The
// broker is killed while it works. Only the application's tenant is charged for the reads.
func TestStreamsJoinsAnImportedTopic(t *testing.T) {
	t.Parallel()
	b, operator := runShared(t)
	web, ads := operator.createNamespace("web", ""), operator.createNamespace("ads", "--self-service")
	web.createTopic("sales", 1, nil)
	web.mustRun("", "acl add --user ads --operation read --topic sales")
	harness.Run(t, harness.Tool("ConfigCommand", "--bootstrap-server", ads.address, "--command-config", ads.login,
		"--alter", "--entity-type", "brokers", "--entity-default", "--add-config", "kaasd.tenant.ads.imports=[orders=web.sales]"))
	ads.createTopic("customers", 1, nil)
	ads.createTopic("totals", 1, nil)
	ads.produce(records("customers", "ann", "north")...)
	classPath := harness.Cache("kafka-streams-"+harness.KafkaVersion, "*")
	start(t, harness.Java(classPath, "testdata/RegionTotals.java", ads.address, t.TempDir(), ads.login))

	// The operator reads the results, so that all fetches of ads are the application's.
	operator.wantNext(operator.connect(kgo.ConsumeTopics("ads.shop-regions-changelog")), "north")
	totals := operator.connect(kgo.ConsumeTopics("ads.totals"))
	const orderBytes = 2000 // far more than the application reads of its own topics for an order
	sell := func(n int) {
		web.produce(records("sales", "ann", numbered(strings.Repeat("x", orderBytes), 1, n)...)...)
	}
	wantCharged := func(orders float64) {
		t.Helper()
		const fetched = `kaasd_tenant_bytes_total{direction="fetch",pool=%q,user=""}`
		metrics := b.Metrics(t)
		reader, owner := metrics[fmt.Sprintf(fetched, "ads")], metrics[fmt.Sprintf(fetched, "web")]
		if reader < orders*orderBytes || owner != 0 {
			t.Errorf("got %v fetched bytes of ads and %v of web, want at least %v and 0", reader, owner, orders*orderBytes)
		}
	}
	sell(500)
	operator.wantNext(totals, numbered("north=", 1, 500)...)
	wantCharged(500)

	sell(4000)
	operator.wantNext(totals, "north=501")
	b.KillAndRestart(t)
	sell(500)
	// A repeated order would raise the count above 5000 before this last one arrives.
	ads.produce(records("customers", "bob", "south")...)
	operator.wantNext(totals, numbered("north=", 502, 5000)...)
	operator.wantNext(operator.connect(kgo.ConsumeTopics("ads.shop-regions-changelog")), "north", "south")
	web.produce(records("sales", "bob", "last")...)
	operator.wantNext(totals, "south=1")
	wantCharged(500)

	offsets, err := ads.admin.FetchOffsets(t.Context(), "shop")
	must(t, err)
	if got, _ := offsets.Lookup("orders", 0); got.At < 5000 {
		t.Errorf("got the offset %d under the local name, want at least 5000", got.At)
	}
	web.wantTopics("sales")
	ads.wantTopics("customers", "orders", "totals", "shop-regions-changelog", "shop-totals-changelog", "shop-totals-repartition")
}
