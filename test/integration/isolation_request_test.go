//go:build !nocluster

package integration

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/soak"
)

func TestCompressedFloodThrottlesOnlyItsPool(t *testing.T) {
	soak.RacedInSoak(t)
	t.Parallel()
	f := startTwoTenants(t, 1, "pools: [{name: a, users: [alice], request: 1%}]")
	f.createTopic(alice, "flood")
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	value := bytes.Repeat([]byte("repeated"), 100_000)
	for range 8 {
		client := f.client(alice, kgo.DefaultProduceTopic("flood"), kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite(),
			kgo.ProducerBatchCompression(kgo.ZstdCompression()))
		wg.Go(func() {
			for ctx.Err() == nil {
				client.ProduceSync(ctx, kgo.SliceRecord(value))
				time.Sleep(20 * ms)
			}
		})
	}
	throttled := func() float64 {
		return scrape(t, f.single).sum("kaasd_quota_shared_throttled_requests_total", "name", "a", "direction", "request")
	}
	for deadline := time.Now().Add(time.Minute); throttled() < 8; time.Sleep(50 * ms) {
		if time.Now().After(deadline) {
			t.Fatal("the pool's request limit does not throttle it")
		}
	}
	f.expectBobUnharmed()
	if got := scrape(t, f.single).sum("kaasd_client_throttled_seconds_total", "user", bob.name); got != 0 {
		t.Errorf("bob was throttled for %g s, want 0", got)
	}
	// A shutdown would store all requests that are still waiting, however many have piled up.
	if _, err := kadm.NewClient(f.client(bob)).DeleteTopic(t.Context(), "flood"); err != nil {
		t.Fatal(err)
	}
}
