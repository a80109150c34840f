package request_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// produceIfAdmitted sends req unless admission mutes the connection, and reports whether
// it was muted.
func produceIfAdmitted(p *Peer, req *message.ProduceRequest) (held bool) {
	p.T.Helper()
	frame, wait := p.Admit(kafka.KeyProduce, 13, req)
	if wait > 0 {
		return true
	}
	if _, err := p.Session.Serve(p.Ctx, &server.Request{Frame: frame, Received: time.Now()}); err != nil {
		p.T.Fatal(err)
	}
	return false
}

// A quota in debt admits 16 new connections and mutes later ones, unless their request
// would be rejected anyway.
func TestQuotaAdmission(t *testing.T) {
	topics := &message.CreateTopicsRequest{ValidateOnly: true, Topics: []message.CreateTopicsTopic{NewTopic("x", 1, 1)}}
	for name, c := range map[string]struct {
		limit   string
		key     kafka.APIKey
		version int16
		req     codec.Message
		held    int
		longest time.Duration
	}{
		"work":             {kafka.RequestPercentage, kafka.KeyApiVersions, 3, &message.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}, 4, time.Second},
		"mutations":        {kafka.ControllerMutationRate, kafka.KeyCreateTopics, 5, topics, 4, 78 * time.Second},
		"strict mutations": {kafka.ControllerMutationRate, kafka.KeyCreateTopics, 6, topics, 0, 0},
		"mutation quota, unrelated request": {kafka.ControllerMutationRate, kafka.KeyApiVersions, 3,
			&message.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := NewFixture(t, WithKafkaModel)
				r.Set(Entry("client-id=tester", c.limit, 1.0))
				p := r.Connect(PlainListener)
				p.ReadTime = time.Second
				p.Create(5, 89)
				held, longest := 0, time.Duration(0)
				for range 20 {
					p := r.Connect(PlainListener)
					_, wait := p.Admit(c.key, c.version, c.req)
					if wait == 0 {
						continue
					}
					held, longest = held+1, max(longest, wait)
					if _, again := p.Admit(c.key, c.version, c.req); again > 0 {
						t.Errorf("held twice, for %v", again)
					}
				}
				if held != c.held || !Near(longest, c.longest) {
					t.Errorf("%d of 20 new connections are held, for up to %v, want %d for %v", held, longest, c.held, c.longest)
				}
			})
		})
	}
}

// Admission under one client ID does not carry over to another.
func TestQuotaAdmissionAfterClientIDChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, WithKafkaModel)
		r.Set(Entry("user=ANONYMOUS", kafka.ProducerByteRate, 100.0), Entry("user=ANONYMOUS client-id=small", kafka.ProducerByteRate, 1e9))
		id, held := r.Topic("orders", 1).ID, 0
		for range 20 {
			p := r.Connect(PlainListener)
			p.ClientID = "small"
			if got := p.Send(kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, Sized(100))); got.Mute != nil {
				t.Fatal("the client ID with the high quota is throttled")
			}
			p.ClientID = "large"
			if produceIfAdmitted(p, ProduceTo("", id, 0, 1, Sized(5000))) {
				held++
			}
		}
		if held != 3 { // the first creates the debt and 16 more are admitted
			t.Errorf("%d of 20 connections are held, want 3", held)
		}
	})
}

// With two quotas in debt, only the longer mute applies, and the other does not leak
// into the metrics.
func TestQuotaAdmissionUsesLongerMute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, WithKafkaModel)
		r.Set(Entry("client-id=tester", kafka.ProducerByteRate, 100.0, kafka.RequestPercentage, 1.0))
		req := ProduceTo("", r.Topic("orders", 1).ID, 0, 1, Sized(5000))
		p := r.Connect(PlainListener)
		p.ReadTime = time.Second
		p.Send(kafka.KeyProduce, 13, req)
		for i := range 17 {
			_, wait := r.Connect(PlainListener).Admit(kafka.KeyProduce, 13, req)
			if joins := i < 16; joins && wait > 0 || !joins && wait < 30*time.Second {
				t.Errorf("connection %d is muted for %v; want only the last one muted, by the produce quota", i, wait)
			}
		}
		if n := r.Metric("kaasd_quota_muted_connections", "quota=request"); n != 0 {
			t.Errorf("%g connections are left muted", n)
		}
	})
}

func TestQuotaAdmissionIsPerClientID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, WithKafkaModel)
		r.Set(Entry("client-id=tester", kafka.ProducerByteRate, 100.0))
		req := ProduceTo("", r.Topic("orders", 1).ID, 0, 1, Sized(5000))
		if got := r.Connect(PlainListener).Send(kafka.KeyProduce, 13, req); got.Mute == nil {
			t.Fatal("not in debt")
		}
		for clientID, want := range map[string]int{"tester": 4, "other": 0} {
			held := 0
			for range 20 {
				p := r.Connect(PlainListener)
				p.ClientID = clientID
				if _, wait := p.Admit(kafka.KeyProduce, 13, req); wait > 0 {
					held++
				}
			}
			if held != want {
				t.Errorf("%d of 20 new connections of %s are held, want %d", held, clientID, want)
			}
		}
	})
}

// Admit sees only a prefix of a long client ID, which must select the same token bucket.
func TestQuotaAdmissionWithLongClientID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, WithKafkaModel)
		r.Set(Entry("client-id", kafka.ProducerByteRate, 100.0))
		req, held := ProduceTo("", r.Topic("orders", 1).ID, 0, 1, Sized(5000)), 0
		for range 20 {
			p := r.Connect(PlainListener)
			p.ClientID = strings.Repeat("x", 600)
			if produceIfAdmitted(p, req) {
				held++
			}
		}
		if held != 3 { // the first creates the debt and 16 more are admitted
			t.Errorf("%d of 20 new connections are held, want 3", held)
		}
	})
}
