package request_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
	"kaasd/test/soak"
)

// liveChanges are quota changes that unmute a connection. The before settings cause the
// mute, and the value 0 removes a quota.
var liveChanges = map[string]struct{ before, after []setting }{
	"raised":                              {[]setting{{TheUser, low}}, []setting{{TheUser, high}}},
	"raised and lowered":                  {[]setting{{"user", low}}, []setting{{"user", high}, {"user", low}}},
	"removed":                             {[]setting{{TheUser, low}}, []setting{{TheUser, 0}}},
	"a default removed":                   {[]setting{{"client-id", low}}, []setting{{"client-id", 0}}},
	"removed, exposing a higher default":  {[]setting{{ThePair, low}, {"user client-id", high}}, []setting{{ThePair, 0}}},
	"user quota overrides the default":    {[]setting{{"user", low}}, []setting{{TheUser, high}}},
	"client quota overrides the default":  {[]setting{{"client-id", low}}, []setting{{TheClient, high}}},
	"from the user to the pair":           {[]setting{{TheUser, low}}, []setting{{ThePair, high}}},
	"from the client to the pair":         {[]setting{{TheClient, low}}, []setting{{ThePair, high}}},
	"from the client to the user":         {[]setting{{TheClient, low}}, []setting{{TheUser, high}}},
	"from clients to users":               {[]setting{{"client-id", low}}, []setting{{"user", high}}},
	"from the user to any pair":           {[]setting{{TheUser, low}}, []setting{{"user=ANONYMOUS client-id", high}}},
	"from the default user to its client": {[]setting{{"user", low}}, []setting{{"user " + TheClient, high}}},
	"to another low quota":                {[]setting{{TheUser, low}}, []setting{{ThePair, low}}},
}

const low, high = 1.0, 1e12

type setting struct {
	entity string
	value  float64
}

// liveKinds holds, for each kind of mute, a request that causes it.
var liveKinds = map[string]struct {
	key     string
	request func(p *Peer, id kafka.TopicID) server.Mute
}{
	"produce": {kafka.ProducerByteRate, func(p *Peer, id kafka.TopicID) server.Mute {
		return p.Send(kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, Sized(1000))).Mute
	}},
	"fetch": {kafka.ConsumerByteRate, func(p *Peer, id kafka.TopicID) server.Mute {
		return p.Send(kafka.KeyFetch, 13, FetchFrom("", id, 0, 0)).Mute
	}},
	"request": {kafka.RequestPercentage, func(p *Peer, _ kafka.TopicID) server.Mute {
		p.ReadTime = time.Second
		return p.Send(kafka.KeyMetadata, 12, &message.MetadataRequest{}).Mute
	}},
	"mutation": {kafka.ControllerMutationRate, func(p *Peer, _ kafka.TopicID) server.Mute {
		one := NewTopic(NewTopicID().String(), 1, 1)
		return p.Send(kafka.KeyCreateTopics, 5, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{one}}).Mute
	}},
	"new connections": {kafka.ProducerByteRate, func(p *Peer, id kafka.TopicID) server.Mute {
		frame := p.Frame(kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, Sized(1000)))
		mute, err := p.Session.Admit(len(frame), Head(frame))
		if err != nil {
			p.T.Error(err)
		}
		if mute == nil { // admitted without a mute
			return p.Send(kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, Sized(1000))).Mute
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
					r := NewFixture(t, WithKafkaModel)
					id := r.Topic("orders", 1).ID
					Fill(t, r, id, 1, 1000)
					for _, s := range c.before {
						r.Set(Entry(s.entity, k.key, s.value))
					}
					held := 0
					var muted sync.WaitGroup
					for range conns {
						if m := k.request(r.Connect(PlainListener), id); m != nil {
							held++
							muted.Go(func() { WaitOut(m) })
						}
					}
					if held < conns-20 {
						t.Errorf("%d of %d connections are muted", held, conns)
					}
					<-time.After(100 * time.Millisecond)
					begin := time.Now()
					for _, s := range c.after {
						if s.value == 0 {
							r.Set(Entry(s.entity, "-"+k.key))
						} else {
							r.Set(Entry(s.entity, k.key, s.value))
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
