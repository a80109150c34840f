package integration

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
)

// longThrottle is a lower bound on the throttle that exceedQuota causes. It far exceeds
// waitTimeout, so such a mute cannot expire during a test.
const longThrottle = 15 * time.Minute

const anonymous = "ANONYMOUS"

// bothModels runs test once per quota model, in parallel.
func bothModels(t *testing.T, test func(t *testing.T, model func(*broker.Config))) {
	t.Helper()
	for _, model := range []func(*broker.Config){userModel, kafkaModel} {
		c := config.Default()
		model(&c)
		t.Run(c.Quota.Model, func(t *testing.T) {
			t.Parallel()
			test(t, model)
		})
	}
}

func userModel(c *broker.Config)  { c.Quota.Model = "user" }
func kafkaModel(c *broker.Config) { c.Quota.Model = "kafka" }

// exceedQuota produces 100 kB, which mutes the connection for over 16 minutes at a quota
// of 100 B/s. It returns the throttle time.
func (p *rawClient) exceedQuota(topic string) time.Duration {
	p.t.Helper()
	throttle := p.mustProduce(topic, batch(100_000))
	if throttle < longThrottle {
		p.t.Fatalf("100 kB at 100 B/s were throttled for %v", throttle)
	}
	return throttle
}

// startQuotaBroker starts a broker with topic "t" and produce and fetch quotas of 100
// B/s for the anonymous user.
func startQuotaBroker(t *testing.T, options ...func(*broker.Config)) (b *brokertest.Broker, admin *rawClient) {
	t.Helper()
	b = brokertest.Start(t, options...)
	admin = dial(t, b.Plain)
	admin.newTopic("t")
	admin.alter(anonymous, set(kafka.ProducerByteRate, 100), set(kafka.ConsumerByteRate, 100))
	return b, admin
}

func TestRaisingQuotaUnmutes(t *testing.T) {
	t.Parallel()
	bothModels(t, testRaisingQuotaUnmutes)
}

func testRaisingQuotaUnmutes(t *testing.T, model func(*broker.Config)) {
	b, admin := startQuotaBroker(t, model)
	p := dial(t, b.Plain)
	p.exceedQuota("t")
	awaitMuted(t, b, "produce", 1)
	p.send(0, &message.ApiVersionsRequest{})
	admin.alter(anonymous, set(kafka.ProducerByteRate, 100e6))
	p.read(&message.ApiVersionsResponse{})
	awaitMuted(t, b, "produce", 0)
}

// Removing a quota clears its debt. Setting it again starts with a full bucket.
func TestRemovingQuotaClearsDebt(t *testing.T) {
	t.Parallel()
	bothModels(t, testRemovingQuotaClearsDebt)
}

func testRemovingQuotaClearsDebt(t *testing.T, model func(*broker.Config)) {
	b, admin := startQuotaBroker(t, model)
	p, other := dial(t, b.Plain), dial(t, b.Plain)
	p.exceedQuota("t")
	awaitMuted(t, b, "produce", 1)
	p.send(9, produceRequest("t", -1, batch(10)))
	admin.alter(anonymous, unset(kafka.ProducerByteRate), unset(kafka.ConsumerByteRate))
	var resp message.ProduceResponse
	p.read(&resp)
	if resp.ThrottleTimeMs != 0 {
		t.Errorf("throttled for %d ms without a quota", resp.ThrottleTimeMs)
	}
	if got := other.mustProduce("t", batch(1_000_000)); got != 0 {
		t.Errorf("another connection is throttled for %v", got)
	}
	admin.alter(anonymous, set(kafka.ProducerByteRate, 10_000))
	if got := other.mustProduce("t", batch(9_000)); got != 0 {
		t.Errorf("a new bucket is not full: throttled for %v", got)
	}
}

// Lowering a quota leaves a running mute unchanged and applies to the next request.
func TestLoweringQuotaKeepsMute(t *testing.T) {
	t.Parallel()
	b, admin := startQuotaBroker(t)
	admin.alter(anonymous, unset(kafka.ProducerByteRate)) // so that the next one starts with a full bucket
	admin.alter(anonymous, set(kafka.ProducerByteRate, 100_000))
	p := dial(t, b.Plain)
	sent := time.Now()
	throttle := p.mustProduce("t", batch(125_000))
	if throttle < 200*ms || throttle > 300*ms {
		t.Fatalf("125 kB at 100 kB/s were throttled for %v", throttle)
	}
	admin.alter(anonymous, set(kafka.ProducerByteRate, 1))
	p.versions()
	if took := time.Since(sent); took < throttle-ms { // the reported throttle is rounded up
		t.Errorf("the mute of %v ended after %v", throttle, took)
	}
	if got := p.mustProduce("t", batch(10)); got < time.Second {
		t.Errorf("throttled for %v at 1 B/s with a debt of kilobytes", got)
	}
}

// All connections of a user share a bucket, including new ones. Produce debt does not
// throttle fetches.
func TestConnectionsShareTheDebt(t *testing.T) {
	t.Parallel()
	bothModels(t, testConnectionsShareTheDebt)
}

func testConnectionsShareTheDebt(t *testing.T, model func(*broker.Config)) {
	b, admin := startQuotaBroker(t, model)
	first, second := dial(t, b.Plain), dial(t, b.Plain)
	second.versions()
	debt := first.exceedQuota("t")
	if got := second.mustProduce("t", batch(10)); got < longThrottle {
		t.Errorf("the second connection was throttled for %v, the first for %v", got, debt)
	}
	_ = first.Close()
	_ = second.Close()
	third := dial(t, b.Plain)
	fetched := call[message.FetchResponse](third, 11, fetchRequest("none", 0))
	if fetched.ThrottleTimeMs != 0 {
		t.Errorf("produce debt throttled a fetch for %d ms", fetched.ThrottleTimeMs)
	}
	if got := third.mustProduce("t", batch(10)); got < longThrottle {
		t.Errorf("a new connection was throttled for %v", got)
	}
	admin.alter("another-user", set(kafka.ProducerByteRate, 100e6))
	awaitMuted(t, b, "produce", 1) // closed connections no longer count
	eventually(t, "the closed connections are noticed", func() bool {
		return scrape(t, b).sum("kaasd_connections", "listener", "PLAINTEXT") == 2
	})
}

// While the bucket is in debt, Fetch returns no topics. The session stays valid and no
// record is skipped.
func TestThrottledFetchIsEmpty(t *testing.T) {
	t.Parallel()
	bothModels(t, testThrottledFetchIsEmpty)
}

func testThrottledFetchIsEmpty(t *testing.T, model func(*broker.Config)) {
	b, admin := startQuotaBroker(t, model)
	p, other := dial(t, b.Plain), dial(t, b.Plain)
	first := fetchRequest("t", 0)
	first.SessionEpoch, first.MaxWaitMs = 0, 0
	opened := call[message.FetchResponse](p, 12, first)
	if opened.SessionID == 0 || opened.ErrorCode != 0 || opened.ThrottleTimeMs != 0 {
		t.Fatalf("got session %d, error %s, throttle %d", opened.SessionID, opened.ErrorCode, opened.ThrottleTimeMs)
	}
	admin.alter(anonymous, unset(kafka.ProducerByteRate))
	want := appendMany(t, admin, "t", 5, 20_000)

	// The first batch exceeds the balance. It is returned whole and puts the bucket in
	// debt.
	resp := call[message.FetchResponse](other, 11, fetchRequest("t", 0))
	if n := len(batches(t, resp.Responses[0].Partitions[0].Records.Bytes)); n != 1 || resp.ThrottleTimeMs < 60_000 {
		t.Fatalf("got %d batches and a throttle of %d ms", n, resp.ThrottleTimeMs)
	}

	incremental := &message.FetchRequest{ReplicaID: -1, MaxBytes: 50 << 20, MinBytes: 1, MaxWaitMs: 30_000, SessionID: opened.SessionID, SessionEpoch: 1}
	empty := call[message.FetchResponse](p, 12, incremental)
	if empty.SessionID != opened.SessionID || empty.ErrorCode != 0 || len(empty.Responses) != 0 || empty.ThrottleTimeMs < 60_000 {
		t.Fatalf("in debt: session %d of %d, error %s, %d topics, throttle %d ms", empty.SessionID, opened.SessionID, empty.ErrorCode, len(empty.Responses), empty.ThrottleTimeMs)
	}
	awaitMuted(t, b, "fetch", 2)
	admin.alter(anonymous, set(kafka.ConsumerByteRate, 100e6))
	var got []int64
	for incremental.SessionEpoch = 2; len(got) < len(want); incremental.SessionEpoch++ {
		resp := call[message.FetchResponse](p, 12, incremental)
		if resp.SessionID != opened.SessionID || resp.ErrorCode != 0 {
			t.Fatalf("session %d, error %s", resp.SessionID, resp.ErrorCode)
		}
		for _, b := range batches(t, resp.Responses[0].Partitions[0].Records.Bytes) {
			got = append(got, b.BaseOffset())
		}
		incremental.Topics = fetchRequest("t", int64(len(got))).Topics // advance the fetch offset
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestThrottledFirstFetchHasNoSession(t *testing.T) {
	t.Parallel()
	bothModels(t, testThrottledFirstFetchHasNoSession)
}

func testThrottledFirstFetchHasNoSession(t *testing.T, model func(*broker.Config)) {
	b, admin := startQuotaBroker(t, model)
	admin.alter(anonymous, unset(kafka.ProducerByteRate))
	appendMany(t, admin, "t", 1, 20_000)
	if resp := call[message.FetchResponse](dial(t, b.Plain), 11, fetchRequest("t", 0)); resp.ThrottleTimeMs == 0 {
		t.Fatal("the large batch was not throttled")
	}
	first := fetchRequest("t", 0)
	first.SessionEpoch = 0
	resp := call[message.FetchResponse](dial(t, b.Plain), 12, first)
	if resp.SessionID != 0 || resp.ErrorCode != 0 || len(resp.Responses) != 0 || resp.ThrottleTimeMs == 0 {
		t.Errorf("got %+v", resp)
	}
}

// In every version, the broker responds to a throttled Produce immediately and delays
// the next pipelined request.
func TestEveryProduceVersionIsMuted(t *testing.T) {
	t.Parallel()
	bothModels(t, testEveryProduceVersionIsMuted)
}

func testEveryProduceVersionIsMuted(t *testing.T, model func(*broker.Config)) {
	b, admin := startQuotaBroker(t, model)
	id := topicID(admin, "t")
	for version := int16(3); version <= 13; version++ {
		t.Run(fmt.Sprint(version), func(t *testing.T) {
			p := dial(t, b.Plain)
			req := produceRequest("t", 1, batch(100_000))
			req.TopicData[0].TopicID = id
			p.send(version, req)
			p.send(version, req)
			var first, second message.ProduceResponse
			p.read(&first)
			if first.ThrottleTimeMs < int32(longThrottle.Milliseconds()) || first.Responses[0].PartitionResponses[0].ErrorCode != 0 {
				t.Errorf("got %+v", first)
			}
			awaitMuted(t, b, "produce", 1)
			admin.alter(anonymous, unset(kafka.ProducerByteRate))
			p.read(&second)
			if second.ThrottleTimeMs != 0 || second.Responses[0].PartitionResponses[0].BaseOffset != first.Responses[0].PartitionResponses[0].BaseOffset+1 {
				t.Errorf("got %+v", second)
			}
			admin.alter(anonymous, set(kafka.ProducerByteRate, 100))
		})
	}
}

func TestAcksZeroProduceIsMuted(t *testing.T) {
	t.Parallel()
	bothModels(t, testAcksZeroProduceIsMuted)
}

func testAcksZeroProduceIsMuted(t *testing.T, model func(*broker.Config)) {
	b, admin := startQuotaBroker(t, model)
	p := dial(t, b.Plain)
	for range 3 {
		p.send(9, produceRequest("t", 0, batch(50_000)))
		p.expectNoResponse()
	}
	p.send(0, &message.ApiVersionsRequest{})
	awaitMuted(t, b, "produce", 1)
	if got := endOffset(admin, "t"); got != 1 {
		t.Errorf("%d batches were appended before the mute, want 1", got)
	}
	admin.alter(anonymous, unset(kafka.ProducerByteRate))
	p.read(&message.ApiVersionsResponse{})
	if got := endOffset(admin, "t"); got != 3 {
		t.Errorf("log end offset = %d, want 3", got)
	}
}

// A Produce request is charged regardless of its client ID and its result.
func TestEveryRequestIsCharged(t *testing.T) {
	t.Parallel()
	bothModels(t, testEveryRequestIsCharged)
}

func testEveryRequestIsCharged(t *testing.T, model func(*broker.Config)) {
	b, admin := startQuotaBroker(t, model)
	for _, c := range []struct {
		name  string
		topic string
		setup func(*rawClient)
		code  kafka.Code
	}{
		{"no client id", "t", func(p *rawClient) { p.nullClientID, p.clientID = true, "" }, kafka.NoError},
		{"empty client id", "t", func(p *rawClient) { p.clientID = "" }, kafka.NoError},
		{"client id in UTF-8", "t", func(p *rawClient) { p.clientID = "\u00fc" }, kafka.NoError},
		{"client id that is not UTF-8", "t", func(p *rawClient) { p.clientID = "\xff\xfea\"\n" }, kafka.NoError},
		{"long client id", "t", func(p *rawClient) { p.clientID = string(make([]byte, 300)) }, kafka.NoError},
		{"unknown topic", "none", func(*rawClient) {}, kafka.UnknownTopicOrPartition},
	} {
		t.Run(c.name, func(t *testing.T) {
			admin.alter(anonymous, unset(kafka.ProducerByteRate))
			admin.alter(anonymous, set(kafka.ProducerByteRate, 100))
			p := dial(t, b.Plain)
			c.setup(p)
			result, throttle := p.produce(c.topic, batch(100_000))
			if result.ErrorCode != c.code || throttle < longThrottle {
				t.Errorf("got %s and a throttle of %v", result.ErrorCode, throttle)
			}
		})
	}
}

// The throttle time covers the whole debt, up to the range of throttle_time_ms.
func TestThrottleIsCappedAtMaxInt32(t *testing.T) {
	t.Parallel()
	bothModels(t, testThrottleIsCappedAtMaxInt32)
}

func testThrottleIsCappedAtMaxInt32(t *testing.T, model func(*broker.Config)) {
	b, admin := startQuotaBroker(t, model)
	admin.alter(anonymous, set(kafka.ProducerByteRate, 1))
	var last time.Duration
	for range 4 {
		last = dial(t, b.Plain).mustProduce("t", batch(1_000_000))
	}
	if last != math.MaxInt32*ms {
		t.Errorf("4 MB at 1 B/s were throttled for %v", last)
	}
}

// Across all connections, charged bytes never exceed burst + rate * time, measured until
// the last throttle expires.
func TestRateHoldsAcrossConnections(t *testing.T) {
	t.Parallel()
	bothModels(t, testRateHoldsAcrossConnections)
}

func testRateHoldsAcrossConnections(t *testing.T, model func(*broker.Config)) {
	const rate = 2_000_000
	b, admin := startQuotaBroker(t, model, func(c *broker.Config) { c.Quota.Windows.Num = 2 }) // a burst of one second
	admin.alter(anonymous, set(kafka.ProducerByteRate, rate))
	type tally struct {
		charged int
		end     time.Time // when the last throttle has passed
	}
	start, sums := time.Now(), make(chan tally)
	for range 5 {
		p := dial(t, b.Plain)
		go func() {
			var sum tally
			for range 10 {
				sum.charged += p.send(9, produceRequest("t", 1, batch(100_000)))
				var resp message.ProduceResponse
				p.read(&resp)
				sum.end = time.Now().Add(time.Duration(resp.ThrottleTimeMs) * ms)
			}
			sums <- sum
		}()
	}
	all := tally{end: start}
	for range 5 {
		one := <-sums
		all.charged += one.charged
		if one.end.After(all.end) {
			all.end = one.end
		}
	}
	if most := rate + rate*all.end.Sub(start).Seconds(); float64(all.charged) > most {
		t.Errorf("%d bytes were charged in %v, want at most %.0f", all.charged, all.end.Sub(start), most)
	}
	if got := scrape(t, b).sum("kaasd_quota_entity_bytes_total", "quota", "produce", "user", anonymous); got != float64(all.charged) {
		t.Errorf("kaasd_quota_entity_bytes_total = %v, want %d", got, all.charged)
	}
}

// Throttling loses no records, even for clients from before KIP-219.
func TestThrottledClientsLoseNothing(t *testing.T) {
	t.Parallel()
	for _, c := range clientVersions() {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			b := brokertest.Start(t)
			dial(t, b.Plain).alter(anonymous, set(kafka.ProducerByteRate, 80_000), set(kafka.ConsumerByteRate, 80_000))
			client := newClient(t, b.Plain, c.options...)
			produceN(t, client, "lossless", 150, 1000)
			consumeN(t, b.Plain, "lossless", 150, c.options...)
			if got := scrape(t, b).sum("kaasd_quota_entity_throttled_requests_total", "user", anonymous); got == 0 {
				t.Error("nothing was throttled")
			}
		})
	}
}
