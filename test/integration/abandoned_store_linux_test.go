//go:build !nocluster

package integration

import (
	"sync"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

func TestDiskIsNotSpentOnProducerThatHasLeft(t *testing.T) {
	t.Parallel()
	disk := stalledFS{vfs.Memory(), make(chan struct{})}
	b := brokertest.Start(t, func(c *broker.Config) {
		c.DataDir, c.Storage.FS = "/data", disk
		c.MemoryLimit = 60 << 20
	})
	dial(t, b.Plain).newTopic("stalled")
	abandonAtStore(t, b, "disk", disk.resumed)
}

func TestBucketIsNotSpentOnProducerThatHasLeft(t *testing.T) {
	soak.Only(t) // on a slow machine, the stall becomes an outage, in which nobody waits
	c := brokertest.StartCluster(t, 1, func(c *broker.Config) { c.MemoryLimit = 128 << 20 })
	dial(t, c.Broker(1).Plain).newTopic("stalled")
	resumed := make(chan struct{})
	c.Links(1).Bucket.SetHook(func(call objecttest.Call) fault.Fault {
		if call.Method == objecttest.Put {
			<-resumed
		}
		return fault.Fault{}
	})
	abandonAtStore(t, c.Broker(1), "uploads", resumed)
}

// abandonAtStore adds producers until one waits for a stalled store. That one leaves before the store resumes.
func abandonAtStore(t *testing.T, b *brokertest.Broker, store string, resumed chan struct{}) {
	resume := sync.OnceFunc(func() { close(resumed) })
	defer resume()
	waited := func() float64 { return scrape(t, b).sum("kaasd_tenant_wait_seconds_total", "resource", store) }
	served := func() float64 { return scrape(t, b).sum("kaasd_requests_total", "api", "Produce") }
	request := produceRequest("stalled", 1, batch(900_000))
	request.TimeoutMs = 60_000
	var last *rawClient
	sent := 0.0
	for served() == sent {
		before := waited()
		last = dial(t, b.Plain)
		last.send(9, request)
		sent++
		eventually(t, "the request is served or waits", func() bool { return served() == sent || waited() > before+1.5 })
	}
	noErrors(t, last.Close())
	resume()
	eventually(t, "the request is discarded", func() bool { return scrape(t, b).sum(abandonedRequests, "waited_for", store) == 1 })
	reader := dial(t, b.Plain)
	eventually(t, "only the others are stored", func() bool { return float64(endOffset(reader, "stalled")) == sent-1 })
}
