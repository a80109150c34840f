package handlers

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
	"kaasd/test/soak"
)

// The quota entities of the fixture's default connections.
const (
	theUser   = "user=ANONYMOUS"
	theClient = "client-id=tester"
	thePair   = "user=ANONYMOUS client-id=tester"
)

// liveChanges are quota changes that unmute a connection. The before settings cause the
// mute, and the value 0 removes a quota.
var liveChanges = map[string]struct{ before, after []setting }{
	"raised":                              {[]setting{{theUser, low}}, []setting{{theUser, high}}},
	"raised and lowered":                  {[]setting{{"user", low}}, []setting{{"user", high}, {"user", low}}},
	"removed":                             {[]setting{{theUser, low}}, []setting{{theUser, 0}}},
	"a default removed":                   {[]setting{{"client-id", low}}, []setting{{"client-id", 0}}},
	"removed, exposing a higher default":  {[]setting{{thePair, low}, {"user client-id", high}}, []setting{{thePair, 0}}},
	"user quota overrides the default":    {[]setting{{"user", low}}, []setting{{theUser, high}}},
	"client quota overrides the default":  {[]setting{{"client-id", low}}, []setting{{theClient, high}}},
	"from the user to the pair":           {[]setting{{theUser, low}}, []setting{{thePair, high}}},
	"from the client to the pair":         {[]setting{{theClient, low}}, []setting{{thePair, high}}},
	"from the client to the user":         {[]setting{{theClient, low}}, []setting{{theUser, high}}},
	"from clients to users":               {[]setting{{"client-id", low}}, []setting{{"user", high}}},
	"from the user to any pair":           {[]setting{{theUser, low}}, []setting{{"user=ANONYMOUS client-id", high}}},
	"from the default user to its client": {[]setting{{"user", low}}, []setting{{"user " + theClient, high}}},
	"to another low quota":                {[]setting{{theUser, low}}, []setting{{thePair, low}}},
}

const low, high = 1.0, 1e12

type setting struct {
	entity string
	value  float64
}

// liveKinds holds, for each kind of mute, a request that causes it.
var liveKinds = map[string]struct {
	key     string
	request func(p *peer, id kafka.TopicID) server.Mute
}{
	"produce": {kafka.ProducerByteRate, func(p *peer, id kafka.TopicID) server.Mute {
		return p.send(kafka.KeyProduce, 13, produceTo("", id, 0, 1, sized(1000))).Mute
	}},
	"fetch": {kafka.ConsumerByteRate, func(p *peer, id kafka.TopicID) server.Mute {
		return p.send(kafka.KeyFetch, 13, fetchFrom("", id, 0, 0)).Mute
	}},
	"request": {kafka.RequestPercentage, func(p *peer, _ kafka.TopicID) server.Mute {
		p.readTime = time.Second
		return p.send(kafka.KeyMetadata, 12, &message.MetadataRequest{}).Mute
	}},
	"mutation": {kafka.ControllerMutationRate, func(p *peer, _ kafka.TopicID) server.Mute {
		one := newTopic(newTopicID().String(), 1, 1)
		return p.send(kafka.KeyCreateTopics, 5, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{one}}).Mute
	}},
	"new connections": {kafka.ProducerByteRate, func(p *peer, id kafka.TopicID) server.Mute {
		frame := p.frame(kafka.KeyProduce, 13, produceTo("", id, 0, 1, sized(1000)))
		mute, err := p.session.Admit(len(frame), head(frame))
		if err != nil {
			p.t.Error(err)
		}
		if mute == nil { // admitted without a mute
			return p.send(kafka.KeyProduce, 13, produceTo("", id, 0, 1, sized(1000))).Mute
		}
		return mute
	}},
}

// A quota change wakes all muted connections immediately, even if it only moves them to
// another token bucket.
func TestQuotaChangeWakesMutedConnections(t *testing.T) {
	conns := 100
	if soak.On {
		conns = 1000
	}
	for change, c := range liveChanges {
		for kind, k := range liveKinds {
			t.Run(change+"/"+kind, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := newFixture(t, withKafkaModel)
					id := r.topic("orders", 1).ID
					fill(t, r, id, 1, 1000)
					for _, s := range c.before {
						r.set(entry(s.entity, k.key, s.value))
					}
					held := 0
					var muted sync.WaitGroup
					for range conns {
						if m := k.request(r.connect(plainListener), id); m != nil {
							held++
							muted.Go(func() { waitOut(m) })
						}
					}
					if held < conns-20 {
						t.Errorf("%d of %d connections are muted", held, conns)
					}
					<-time.After(100 * time.Millisecond)
					begin := time.Now()
					for _, s := range c.after {
						if s.value == 0 {
							r.set(entry(s.entity, "-"+k.key))
						} else {
							r.set(entry(s.entity, k.key, s.value))
						}
					}
					muted.Wait()
					if took := time.Since(begin); took > time.Millisecond {
						t.Errorf("the last connection woke after %v, want at most 1ms", took)
					}
				})
			})
		}
	}
}

// waitOut blocks for the duration of a mute, as the server does.
func waitOut(m server.Mute) {
	defer m.Done()
	for {
		changed := m.Changed()
		left := m.Remaining(time.Now())
		if left <= 0 {
			return
		}
		select {
		case <-time.After(left):
		case <-changed:
		}
	}
}
