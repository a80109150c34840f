package integration

import (
	"context"
	"encoding/binary"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// acknowledged maps the offsets of acknowledged records to their values.
type acknowledged struct {
	mu      sync.Mutex
	records map[int64]uint64
}

func (a *acknowledged) add(offset int64, number uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.records[offset] = number
}

func (a *acknowledged) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.records)
}

// produceUntilError produces numbered records one at a time until one fails.
func (a *acknowledged) produceUntilError(ctx context.Context, client *kgo.Client, first uint64) {
	for n := first; ; n++ {
		r := &kgo.Record{Topic: "t", Value: binary.BigEndian.AppendUint64(nil, n)}
		if err := client.ProduceSync(ctx, r).FirstErr(); err != nil {
			return
		}
		a.add(r.Offset, n)
	}
}

// On shutdown the broker reports not ready, keeps serving for the shutdown delay and
// loses no acknowledged record.
func TestShutdownUnderLoad(t *testing.T) {
	t.Parallel()
	dataDir := withTempDataDir(t)
	b := brokertest.Start(t, dataDir, func(c *broker.Config) { c.ShutdownDelay = 3 * time.Second })
	dial(t, b.Plain).newTopic("t")
	acks := &acknowledged{records: map[int64]uint64{}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var producers sync.WaitGroup
	for i := range uint64(4) {
		client := newClient(t, b.Plain, kgo.AllowIdempotentProduceCancellation())
		producers.Go(func() { acks.produceUntilError(ctx, client, i<<32) })
	}
	eventually(t, "records are acknowledged", func() bool { return acks.count() > 100 })
	if status, _ := httpGet(t, b, "/readyz"); status != http.StatusOK {
		t.Errorf("/readyz before shutdown = %d, want 200", status)
	}

	stopped := make(chan struct{})
	go func() {
		b.Stop()
		close(stopped)
	}()
	eventually(t, "/readyz is 503", func() bool { status, _ := httpGet(t, b, "/readyz"); return status == http.StatusServiceUnavailable })
	before := acks.count()
	eventually(t, "more records are acknowledged", func() bool { return acks.count() > before+10 })
	if status, _ := httpGet(t, b, "/livez"); status != http.StatusOK {
		t.Errorf("/livez is %d while the broker drains", status)
	}
	if got := scrape(t, b).sum("kaasd_ready"); got != 0 {
		t.Errorf("kaasd_ready = %v, want 0", got)
	}
	<-stopped
	cancel()
	producers.Wait()
	if conn, err := net.Dial("tcp", b.Plain); err == nil {
		_ = conn.Close()
		t.Error("the port is still open")
	}

	p := dial(t, brokertest.Start(t, dataDir).Plain)
	stored := storedNumbers(t, p)
	for offset, number := range acks.records {
		if stored[offset] != number {
			t.Errorf("offset %d holds %x, %x was acknowledged", offset, stored[offset], number)
		}
	}
}

// storedNumbers returns the record values of topic "t" by offset.
func storedNumbers(t *testing.T, p *rawClient) map[int64]uint64 {
	t.Helper()
	stored := map[int64]uint64{}
	for next, end := int64(0), endOffset(p, "t"); next < end; {
		resp := call[message.FetchResponse](p, 12, fetchRequest("t", next))
		for _, b := range batches(t, resp.Responses[0].Partitions[0].Records.Bytes) {
			for r, err := range b.Records() {
				if err != nil {
					t.Fatal(err)
				}
				stored[r.Offset] = binary.BigEndian.Uint64(r.Value)
			}
			next = b.NextOffset()
		}
	}
	return stored
}

// Muted connections, idle connections and waiting fetches do not delay shutdown.
func TestShutdownInterruptsWaits(t *testing.T) {
	t.Parallel()
	bothModels(t, testShutdownInterruptsWaits)
}

func testShutdownInterruptsWaits(t *testing.T, model func(*broker.Config)) {
	b, admin := startQuotaBroker(t, model)
	admin.alter(anonymous, unset(kafka.ConsumerByteRate))
	muted, waiting, idle := dial(t, b.Plain), dial(t, b.Plain), dial(t, b.Plain)
	idle.versions()
	waiting.newTopic("idle")
	fetch := fetchRequest("idle", 0)
	fetch.MaxWaitMs = 600_000
	waiting.send(12, fetch)
	muted.exceedQuota("t")
	muted.send(9, produceRequest("t", 1, batch(10)))
	awaitMuted(t, b, "produce", 1)
	b.Stop() // fails the test if shutdown.timeout expires
	muted.expectClosed()
	idle.expectClosed()
	var resp message.FetchResponse
	waiting.read(&resp) // shutdown completes the fetch
	if resp.ErrorCode != kafka.NoError {
		t.Errorf("waiting fetch: got %s, want NONE", resp.ErrorCode)
	}
	waiting.expectClosed()
}

func TestShutdownClosesStalledReaders(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	p := dial(t, b.Plain)
	p.newTopic("t", message.CreateTopicsConfig{Name: "max.message.bytes", Value: new("10000000")})
	large := batch(9_000_000)
	for range 4 {
		p.mustProduce("t", large)
	}
	stalled := dial(t, b.Plain)
	if err := stalled.Conn.(*net.TCPConn).SetReadBuffer(4096); err != nil {
		t.Fatal(err)
	}
	stalled.send(12, fetchRequest("t", 0))
	eventually(t, "the broker is sending the response", func() bool {
		return scrape(t, b).sum("kaasd_sent_bytes_total", "topic", "t") > 9_000_000
	})
	b.Stop()
}
