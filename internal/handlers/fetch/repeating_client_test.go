package handlers

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

func (r *fixture) connectSoftware(name string) *peer {
	p := r.connect(plainListener)
	p.send(kafka.KeyApiVersions, 3, &message.ApiVersionsRequest{ClientSoftwareName: name, ClientSoftwareVersion: "0.6.0"})
	return p
}

// expectMute sends a request that must mute the connection, and checks whether its response says so.
func (p *peer) expectMute(key kafka.APIKey, version int16, req codec.Message, announced bool) {
	p.t.Helper()
	got := p.send(key, version, req)
	var ms int32
	switch m := got.message.(type) {
	case *message.ProduceResponse:
		ms = m.ThrottleTimeMs
	case *message.FetchResponse:
		ms = m.ThrottleTimeMs
	case *message.MetadataResponse:
		ms = m.ThrottleTimeMs
	case *message.DeleteTopicsResponse:
		ms = m.ThrottleTimeMs
	}
	if got.muted() == 0 || (ms > 0) != announced {
		p.t.Errorf("%s: got a mute of %v and a throttle time of %d, want a mute and announced=%v", key, got.muted(), ms, announced)
	}
}

func TestRskafkaIsToldOnlyOfThrottlesThatStopItsRequest(t *testing.T) {
	for software, told := range map[string]bool{"rskafka": false, "librdkafka": true} {
		for _, limits := range []progressLimits{{quota: 1}, {pool: 1}, {total: 1}, {allTopics: 1}} {
			synctest.Test(t, func(t *testing.T) {
				t.Logf("%s, %+v", software, limits)
				r := &progressRun{fixture: newFixture(t), limits: limits}
				r.setLimits()
				id := r.topic("t", 1).ID
				p := r.connectSoftware(software)
				p.expectMute(kafka.KeyProduce, 7, produceTo("t", id, 0, -1, sized(5*progressRate)), told)
				p.expectMute(kafka.KeyFetch, 4, fetchFrom("t", id, 0, 0), told)
				p.expectMute(kafka.KeyFetch, 4, fetchFrom("t", id, 0, 0), true)
			})
		}
		synctest.Test(t, func(t *testing.T) {
			r := newFixture(t, withKafkaModel)
			r.topic("deleted", 20)
			r.topic("kept", 1)
			r.set(entry("user", kafka.ControllerMutationRate, 1.0))
			p := r.connectSoftware(software)
			p.expectMute(kafka.KeyDeleteTopics, 4, &message.DeleteTopicsRequest{TopicNames: []string{"deleted"}, TimeoutMs: 1000}, told)
			p.expectMute(kafka.KeyDeleteTopics, 5, &message.DeleteTopicsRequest{TopicNames: []string{"kept"}, TimeoutMs: 1000}, true)

			r.set(entry("user", kafka.RequestPercentage, 1.0))
			p.readTime = time.Second
			p.expectMute(kafka.KeyMetadata, 4, &message.MetadataRequest{}, told)
		})
	}
}
