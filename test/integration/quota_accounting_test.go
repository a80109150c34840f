package integration

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// charged returns the bytes charged to the anonymous user's quota.
func charged(t *testing.T, b *brokertest.Broker, quota string) float64 {
	t.Helper()
	return scrape(t, b).sum("kaasd_quota_entity_bytes_total", "quota", quota, "user", anonymous)
}

// A fetch is charged for its response header and body. Waiting fetches and empty
// throttled responses are free.
func TestFetchIsChargedResponseSize(t *testing.T) {
	t.Parallel()
	b, admin := startQuotaBroker(t)
	admin.alter(anonymous, unset(kafka.ProducerByteRate))
	admin.newTopic("idle")
	appendMany(t, admin, "t", 1, 20_000)
	waiting := dial(t, b.Plain)
	wait := fetchRequest("idle", 0)
	wait.MaxWaitMs = 600_000
	waiting.send(12, wait)

	p := dial(t, b.Plain)
	p.writeRaw(p.frame(11, fetchRequest("t", 0)))
	result := p.readFrame()
	if got := charged(t, b, "fetch"); got != float64(len(result)) {
		t.Errorf("charged %v bytes, want the response size %d", got, len(result))
	}
	other := dial(t, b.Plain)
	if resp := call[message.FetchResponse](other, 11, fetchRequest("t", 0)); resp.ThrottleTimeMs == 0 || len(resp.Responses) != 0 {
		t.Fatalf("in debt: %+v", resp)
	}
	if got := charged(t, b, "fetch"); got != float64(len(result)) {
		t.Errorf("the empty response was charged: total %v bytes", got)
	}
}

func TestWaitingFetchReservesNoTokens(t *testing.T) {
	t.Parallel()
	b, admin := startQuotaBroker(t)
	admin.alter(anonymous, unset(kafka.ProducerByteRate), unset(kafka.ConsumerByteRate))
	admin.newTopic("idle")
	appendMany(t, admin, "t", 1, 5000)
	admin.alter(anonymous, set(kafka.ConsumerByteRate, 10_000))
	for range 5 {
		wait := fetchRequest("idle", 0)
		wait.MaxWaitMs = 600_000
		dial(t, b.Plain).send(12, wait)
	}
	resp := call[message.FetchResponse](dial(t, b.Plain), 11, fetchRequest("t", 0))
	if resp.ThrottleTimeMs != 0 || len(resp.Responses) != 1 || len(batches(t, resp.Responses[0].Partitions[0].Records.Bytes)) != 1 {
		t.Errorf("got %d topics and a throttle of %d ms, want one unthrottled batch", len(resp.Responses), resp.ThrottleTimeMs)
	}
}

func TestUserModelDoesNotEnforceRequestPercentage(t *testing.T) {
	t.Parallel()
	b, admin := startQuotaBroker(t)
	admin.alter(anonymous, unset(kafka.ProducerByteRate), unset(kafka.ConsumerByteRate), set(kafka.RequestPercentage, 1e-7))
	p := dial(t, b.Plain)
	for range 20 {
		if got := p.mustProduce("t", batch(100_000)); got != 0 {
			t.Fatalf("throttle = %v, want 0", got)
		}
	}
	if resp := call[message.FetchResponse](p, 12, fetchRequest("t", 0)); resp.ThrottleTimeMs != 0 {
		t.Errorf("a fetch is throttled for %d ms", resp.ThrottleTimeMs)
	}
}

func TestMutedConnectionsAreNotIdle(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.Network.IdleTimeout = 2 * time.Second })
	setUp := dial(t, b.Plain)
	setUp.newTopic("t")
	setUp.alter(anonymous, set(kafka.ProducerByteRate, 100))
	muted := dial(t, b.Plain)
	muted.exceedQuota("t")
	for range 2 { // wait for two idle timeouts
		dial(t, b.Plain).expectClosed()
	}
	muted.send(0, &message.ApiVersionsRequest{})
	dial(t, b.Plain).alter(anonymous, unset(kafka.ProducerByteRate))
	muted.read(&message.ApiVersionsResponse{})
}

// A consumer makes progress when each batch is larger than the token bucket.
func TestLargeBatchesDoNotStarve(t *testing.T) {
	t.Parallel()
	b, admin := startQuotaBroker(t)
	admin.alter(anonymous, unset(kafka.ProducerByteRate), unset(kafka.ConsumerByteRate))
	client := newClient(t, b.Plain, kgo.ProducerBatchCompression(kgo.NoCompression()))
	produceN(t, client, "large", 3, 400_000)
	admin.alter(anonymous, set(kafka.ConsumerByteRate, 300_000))
	start := time.Now()
	consumeN(t, b.Plain, "large", 3)
	if took := time.Since(start); took < 1500*ms {
		t.Errorf("1.2 MB at 300 kB/s were read in %v", took)
	}
}

// Each entry logs the principal, client address and entity, with the old and new values
// or the error.
func TestAlterationsAreLogged(t *testing.T) {
	t.Parallel()
	core, lines := observer.New(zapcore.InfoLevel)
	b := brokertest.StartLogged(t, zap.New(core), withCredentials(t, credentials(t, alice)), allowEveryone)
	p := dialAs(t, b.SASL, "alice", "a-secret")
	p.alter("bob", set(kafka.ProducerByteRate, 1000))
	p.alter("bob", set(kafka.ProducerByteRate, 2000), set(kafka.RequestPercentage, 12.5))
	p.alterAll(1, false, entry("bob", set("bogus", 1)), entry("carol", set(kafka.ConsumerByteRate, 7)))
	p.alter("bob", unset(kafka.ProducerByteRate))
	before := lines.Len()
	p.alterAll(1, true, entry("bob", set(kafka.ProducerByteRate, 9)))
	if lines.Len() > before+1 {
		t.Errorf("a validate-only request logged %d lines, want at most 1", lines.Len()-before)
	}
	var logged []string
	for _, l := range lines.All() {
		text, err := json.Marshal(l.ContextMap())
		if err != nil {
			t.Fatal(err)
		}
		logged = append(logged, l.Message+" "+string(text))
	}
	peer := p.LocalAddr().String()
	for _, words := range [][]string{
		{"quota", "alice", peer, "bob", "1000"},
		{"quota", "alice", peer, "bob", "1000", "2000", "12.5"},
		{"quota", "alice", peer, "bob", "bogus"},
		{"quota", "alice", peer, "carol", "7"},
	} {
		found := false
		for _, line := range logged {
			found = found || containsAll(line, words)
		}
		if !found {
			t.Errorf("no log line contains %q:\n%s", words, strings.Join(logged, "\n"))
		}
	}
}

func containsAll(text string, words []string) bool {
	for _, w := range words {
		if !strings.Contains(text, w) {
			return false
		}
	}
	return true
}
