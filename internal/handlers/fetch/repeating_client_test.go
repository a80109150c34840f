package fetch_test

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

func connectSoftware(r *Fixture, name string) *Peer {
	p := r.Connect(PlainListener)
	p.Send(kafka.KeyApiVersions, 3, &message.ApiVersionsRequest{ClientSoftwareName: name, ClientSoftwareVersion: "0.6.0"})
	return p
}

// expectMute sends a request that must mute the connection, and checks whether its response says so.
func expectMute(p *Peer, key kafka.APIKey, version int16, req codec.Message, announced bool) {
	p.T.Helper()
	got := p.Send(key, version, req)
	var ms int32
	switch m := got.Message.(type) {
	case *message.ProduceResponse:
		ms = m.ThrottleTimeMs
	case *message.FetchResponse:
		ms = m.ThrottleTimeMs
	case *message.MetadataResponse:
		ms = m.ThrottleTimeMs
	case *message.DeleteTopicsResponse:
		ms = m.ThrottleTimeMs
	}
	if got.Muted() == 0 || (ms > 0) != announced {
		p.T.Errorf("%s: got a mute of %v and a throttle time of %d, want a mute and announced=%v", key, got.Muted(), ms, announced)
	}
}

func TestRskafkaIsToldOnlyOfThrottlesThatStopItsRequest(t *testing.T) {
	for software, told := range map[string]bool{"rskafka": false, "librdkafka": true} {
		for _, limits := range []progressLimits{{quota: 1}, {pool: 1}, {total: 1}, {allTopics: 1}} {
			synctest.Test(t, func(t *testing.T) {
				t.Logf("%s, %+v", software, limits)
				r := &progressRun{Fixture: NewFixture(t), limits: limits}
				r.setLimits()
				id := r.Topic("t", 1).ID
				p := connectSoftware(r.Fixture, software)
				expectMute(p, kafka.KeyProduce, 7, ProduceTo("t", id, 0, -1, Sized(5*progressRate)), told)
				expectMute(p, kafka.KeyFetch, 4, FetchFrom("t", id, 0, 0), told)
				expectMute(p, kafka.KeyFetch, 4, FetchFrom("t", id, 0, 0), true)
			})
		}
		synctest.Test(t, func(t *testing.T) {
			r := NewFixture(t, WithKafkaModel)
			r.Topic("deleted", 20)
			r.Topic("kept", 1)
			r.Set(Entry("user", kafka.ControllerMutationRate, 1.0))
			p := connectSoftware(r, software)
			expectMute(p, kafka.KeyDeleteTopics, 4, &message.DeleteTopicsRequest{TopicNames: []string{"deleted"}, TimeoutMs: 1000}, told)
			expectMute(p, kafka.KeyDeleteTopics, 5, &message.DeleteTopicsRequest{TopicNames: []string{"kept"}, TimeoutMs: 1000}, true)

			r.Set(Entry("user", kafka.RequestPercentage, 1.0))
			p.ReadTime = time.Second
			expectMute(p, kafka.KeyMetadata, 4, &message.MetadataRequest{}, told)
		})
	}
}
