package fetch_test

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/policy"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/tenant"
)

// brodFetch returns the default request of brod, which sends version 10.
func brodFetch(topic string) *message.FetchRequest {
	req := FetchFrom(topic, kafka.TopicID{}, 0, 0)
	req.MinBytes = 0
	req.MaxWaitMs = 10_000
	return req
}

// kafkaExFetch returns the default request of KafkaEx 1.1.0, which sends version 11.
func kafkaExFetch(topic string) *message.FetchRequest {
	req := FetchFrom(topic, kafka.TopicID{}, 0, 0)
	req.MaxWaitMs = 10
	req.Topics[0].Partitions[0].LogStartOffset = 0
	return req
}

// fetchOutcome is what a client can tell from a response.
type fetchOutcome struct {
	topics     int
	hasRecords bool
	throttleMs int32
	muted      bool
	took       time.Duration
}

func expectFetch(p *Peer, what string, version int16, req *message.FetchRequest, want fetchOutcome) {
	p.T.Helper()
	start := time.Now()
	reply := p.Send(kafka.KeyFetch, version, req)
	resp := reply.Message.(*message.FetchResponse)
	got := fetchOutcome{len(resp.Responses), len(deliveredIn(resp)) > 0, resp.ThrottleTimeMs, reply.Mute != nil, time.Since(start)}
	if got != want {
		p.T.Errorf("%s: got %+v, want %+v", what, got, want)
	}
	if reply.Mute != nil {
		reply.Mute.Done()
	}
}

func TestFetchWaitsForItsDownloadWhateverMinBytes(t *testing.T) {
	for minBytes := range int32(2) {
		WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
			p, req := r.Connect(PlainListener), brodFetch("t")
			expectFetch(p, "empty log", 10, req, fetchOutcome{topics: 1})
			p.Produce(12, "t", kafka.TopicID{}, Batch("a"))
			f.Cold = true
			req.MinBytes, req.MaxWaitMs = minBytes, 700
			expectFetch(p, "first", 10, req, fetchOutcome{throttleMs: 1, took: 700 * time.Millisecond})
			expectFetch(p, "second", 10, req, fetchOutcome{topics: 1, hasRecords: true, took: 300 * time.Millisecond})
		})
	}
}

func TestKafkaExGetsItsPartitionDuringADownload(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
		p := r.Connect(PlainListener)
		p.Produce(12, "t", kafka.TopicID{}, Batch("a"))
		f.Cold = true
		expectFetch(p, "cold", 11, kafkaExFetch("t"), fetchOutcome{topics: 1, took: 10 * time.Millisecond})
	})
}

func TestOnlyKafkaExGetsItsPartitionInDebt(t *testing.T) {
	changed := func(change func(*message.FetchRequest)) *message.FetchRequest {
		req := kafkaExFetch("t")
		change(req)
		return req
	}
	limits := map[string]func(*Fixture){
		"quota": func(r *Fixture) { r.Set(Entry("user", kafka.ConsumerByteRate, 1000.0)) },
		"pool": func(r *Fixture) {
			pool := policy.Pool{Name: "all", Users: []policy.Pattern{"*"}, Limits: tenant.DefaultLimits()}
			pool.Fetch = 1000
			r.Quotas.SetPolicy(&policy.Policy{Pools: []policy.Pool{pool}})
		},
	}
	for limit, set := range limits {
		for _, c := range []struct {
			name    string
			version int16
			req     *message.FetchRequest
			topics  int
		}{
			{"KafkaEx", 11, kafkaExFetch("t"), 1},
			{"brod", 10, brodFetch("t"), 0},
			{"brod with version 11", 11, brodFetch("t"), 0},
			{"a later version", 12, kafkaExFetch("t"), 0},
			{"a new session", 11, changed(func(r *message.FetchRequest) { r.SessionEpoch = 0 }), 0},
			{"two topics", 11, changed(func(r *message.FetchRequest) { r.Topics = append(r.Topics, kafkaExFetch("idle").Topics...) }), 0},
		} {
			t.Run(limit+"/"+c.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := NewFixture(t, WithKafkaModel)
					r.Topic("t", 1)
					r.Topic("idle", 1)
					r.Connect(PlainListener).Produce(12, "t", kafka.TopicID{}, Sized(20_000))
					set(r)
					first := r.Connect(PlainListener).Send(kafka.KeyFetch, 11, kafkaExFetch("t"))
					if first.Mute == nil {
						t.Fatal("the first fetch left no debt")
					}
					first.Mute.Done()
					reply := r.Connect(PlainListener).Send(kafka.KeyFetch, c.version, c.req)
					resp := reply.Message.(*message.FetchResponse)
					if reply.Mute == nil || resp.ThrottleTimeMs < 1000 || len(resp.Responses) != c.topics {
						t.Fatalf("got %+v, want %d topics, a throttle time and a muted connection", resp, c.topics)
					}
					reply.Mute.Done()
					for _, topic := range resp.Responses {
						if p := topic.Partitions[0]; p.ErrorCode != 0 || p.HighWatermark != 1 || len(deliveredIn(resp)) > 0 {
							t.Errorf("got %+v, want the high watermark 1, and neither an error nor records", p)
						}
					}
				})
			})
		}
	}
}

func TestFetchShowsATrueGap(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
		p := r.Connect(PlainListener)
		p.Produce(12, "t", kafka.TopicID{}, Batch("a"))
		f.Gap = true
		expectFetch(p, "gap", 10, brodFetch("t"), fetchOutcome{topics: 1})
	})
}

func TestTopicRuleShowsNoFalseGap(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, _ *FakeRemote) {
		r.Quotas.SetPolicy(&policy.Policy{Topics: []policy.Topic{{Name: "t", Fetch: 1000}}})
		r.Topic("idle", 1)
		r.Topic("full", 1)
		p, records := r.Connect(PlainListener), Sized(20_000)
		p.Produce(12, "t", kafka.TopicID{}, records)
		p.Produce(12, "full", kafka.TopicID{}, Batch("a"))
		debt := int32(len(records) - 1000)
		expectFetch(p, "first", 10, brodFetch("t"), fetchOutcome{topics: 1, hasRecords: true, throttleMs: debt, muted: true})

		beside := func(topic string) *message.FetchRequest {
			req := brodFetch("t")
			req.Topics = append(req.Topics, brodFetch(topic).Topics...)
			return req
		}
		conn, client := brodFetch("t"), brodFetch("t")
		conn.Topics[0].Partitions[0].LogStartOffset = 0
		client.SessionID = -1
		for _, c := range []struct {
			name    string
			version int16
			req     *message.FetchRequest
			want    fetchOutcome
		}{
			{"brod", 10, brodFetch("t"), fetchOutcome{throttleMs: debt, muted: true}},
			{"beside an idle topic", 10, beside("idle"), fetchOutcome{throttleMs: 1}},
			{"beside records", 10, beside("full"), fetchOutcome{topics: 2, hasRecords: true}},
			{"beside an error", 10, beside("unknown"), fetchOutcome{topics: 2}},
			{"kafka-go's Conn", 10, conn, fetchOutcome{topics: 1, throttleMs: debt, muted: true}},
			{"KafkaEx", 11, kafkaExFetch("t"), fetchOutcome{topics: 1, throttleMs: debt, muted: true}},
			{"kafka-go's Client", 11, client, fetchOutcome{topics: 1, throttleMs: debt, muted: true}},
		} {
			expectFetch(p, c.name, c.version, c.req, c.want)
			expectFetch(r.Connect(PlainListener), c.name+", new connection", c.version, c.req, c.want)
		}
	})
}
