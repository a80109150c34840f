package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
)

// Clients reconnect after the idle timeout without losing or duplicating records.
func TestIdleClientsReconnect(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.Network.IdleTimeout = 2 * time.Second }) // must exceed the gap between a new connection's requests
	client := newClient(t, b.Plain, kgo.DefaultProduceTopic("t"))
	consumer := newClient(t, b.Plain, kgo.ConsumeTopics("t"), kgo.FetchMaxWait(100*ms), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for i := range repetitions(2, 5) {
		if err := client.ProduceSync(t.Context(), kgo.StringRecord(fmt.Sprint(i))).FirstErr(); err != nil {
			t.Errorf("record %d: %v", i, err)
		}
		if got := pollValues(t, consumer, 1); len(got) != 1 || got[0] != fmt.Sprint(i) {
			t.Errorf("record %d: read %v", i, got)
		}
		consumer.PauseFetchTopics("t")
		eventually(t, "all connections are closed", func() bool { return scrape(t, b).sum("kaasd_connections") == 0 })
		consumer.ResumeFetchTopics("t")
	}
}

func TestWaitingFetchIsNotIdle(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.Network.IdleTimeout = 2 * time.Second })
	p := dial(t, b.Plain)
	p.newTopic("t")
	req := fetchRequest("t", 0)
	req.MaxWaitMs = 4500
	if got := p.fetchOne(12, req); got.ErrorCode != 0 || len(got.Records.Bytes) > 0 {
		t.Errorf("got %+v", got)
	}
	p.versions()
}
