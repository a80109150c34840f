package integration

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/quota/bucket"
)

const abandonedRequests = "kaasd_tenant_abandoned_requests_total"

// The requests exceed a socket's receive buffer, so the broker cannot see the disconnects while they wait.
func TestLimitIsNotSpentOnProducersThatHaveLeft(t *testing.T) {
	t.Parallel()
	const pool = "pools: [{name: p, users: [ANONYMOUS]}]\n"
	var cases sync.WaitGroup // they mostly sleep
	defer cases.Wait()
	for name, tt := range map[string]struct {
		model         func(*broker.Config)
		policy, cause string
		laterTopic    bool // the connection meets the limit after its request has been read
	}{
		"user model":   {userModel, pool + "quotas: [{user: ANONYMOUS, produce: %s}]", "quota", false},
		"kafka model":  {kafkaModel, pool + "quotas: [{user: ANONYMOUS, produce: %s}]", "quota", false},
		"tenant":       {userModel, "pools: [{name: p, users: [ANONYMOUS], produce: %s}]", "tenant", false},
		"broker total": {userModel, pool + "broker: {produce: %s}", "broker", false},
		"topic rule":   {userModel, pool + "topics: [{name: logs, produce: %s}]", "topic", false},
		"later topic":  {userModel, pool + "topics: [{name: logs, produce: %s}]", "topic", true},
	} {
		test := func(t *testing.T) {
			path := t.TempDir() + "/policy.yaml"
			setRate := func(rate string) { replaceFile(t, path, "version: 1\n"+fmt.Sprintf(tt.policy, rate)) }
			setRate("10B")
			b := brokertest.Start(t, tt.model, func(c *broker.Config) { c.Quota.PolicyFile = path })
			admin := dial(t, b.Plain)
			admin.newTopic("logs")
			admin.newTopic("free")
			const served = bucket.MaxJoin + 1
			var muted *rawClient
			for range served {
				muted = dial(t, b.Plain)
				muted.mustProduce("logs", batch(5000))
			}
			held, pipelining, withoutAcks := dial(t, b.Plain), dial(t, b.Plain), dial(t, b.Plain)
			pipelining.flexibleVersions() // names its software
			if tt.laterTopic {
				for _, p := range []*rawClient{held, pipelining, withoutAcks} {
					p.mustProduce("free", batch(1))
				}
			}
			large := batch(400_000)
			for _, p := range []*rawClient{muted, held, pipelining, pipelining} {
				p.send(9, produceRequest("logs", 1, large))
			}
			withoutAcks.send(9, produceRequest("logs", 0, large))
			awaitMuted(t, b, "produce", served+3)
			noErrors(t, muted.Close(), held.Close(), pipelining.Close(), withoutAcks.Close())
			time.Sleep(1500 * ms)
			setRate("1GB")

			eventually(t, "their connections end", func() bool { return scrape(t, b).sum("kaasd_connections") == served })
			if got := endOffset(admin, "logs") - served; got != 1 {
				t.Errorf("%d of their requests are stored, want only the one with acks=0", got)
			}
			metrics := scrape(t, b)
			if got := metrics.sum(abandonedRequests, "pool", "p", "waited_for", tt.cause); got != 4 {
				t.Errorf("got %g abandoned requests, want 4", got)
			}
			if got := metrics.sum("kaasd_quota_shared_bytes_total", "name", "p"); got > 500_000 {
				t.Errorf("%g bytes were charged, want one large request", got)
			}
		}
		cases.Go(func() { t.Run(name, test) })
	}
}
