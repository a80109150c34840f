package integration

import (
	"maps"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/test/soak"
)

// quotasByEntity holds quota values by nameOf and key. An entity without values is absent.
type quotasByEntity = map[string]map[string]float64

// alterer repeatedly alters the quotas of entities that no other alterer touches.
type alterer struct {
	entities [][]message.AlterClientQuotasEntity
	acked    quotasByEntity // after the last acknowledged request
	sent     quotasByEntity // after the last request, which may be in flight
	acks     atomic.Int64
}

func newAlterer(entities ...[]message.AlterClientQuotasEntity) *alterer {
	return &alterer{entities: entities, acked: quotasByEntity{}}
}

// someOf returns at least one of the items, in random order.
func someOf[T any](items []T) (some []T) {
	for _, i := range rand.Perm(len(items))[:1+rand.IntN(len(items))] {
		some = append(some, items[i])
	}
	return some
}

// nextRequest sets and removes random keys of random entities, and updates a.sent.
func (a *alterer) nextRequest() *message.AlterClientQuotasRequest {
	var req message.AlterClientQuotasRequest
	a.sent = maps.Clone(a.acked)
	for _, entity := range someOf(a.entities) {
		keys := []string{kafka.ProducerByteRate, kafka.ConsumerByteRate, kafka.RequestPercentage, kafka.ControllerMutationRate}
		if entity[0].EntityType == kafka.EntityIP {
			keys = []string{kafka.ConnectionCreationRate}
		}
		name, values := nameOf(entity), map[string]float64{}
		maps.Copy(values, a.acked[name])
		entry := message.AlterClientQuotasEntry{Entity: entity}
		for _, key := range someOf(keys) {
			if rand.IntN(3) == 0 {
				delete(values, key)
				entry.Ops = append(entry.Ops, unset(key))
				continue
			}
			values[key] = float64(10_000 + rand.IntN(1_000_000)) // large, because some apply to this client
			if key == kafka.RequestPercentage {
				values[key] += 0.5
			}
			entry.Ops = append(entry.Ops, set(key, values[key]))
		}
		req.Entries = append(req.Entries, entry)
		a.sent[name] = values
		if len(values) == 0 {
			delete(a.sent, name)
		}
	}
	return &req
}

// alterUntilClosed sends requests until the connection fails.
func (a *alterer) alterUntilClosed(p *rawClient) {
	for {
		req := a.nextRequest()
		if _, err := p.Write(p.frame(0, req)); err != nil {
			return
		}
		frame, err := p.tryReadFrame()
		if err != nil {
			return
		}
		var resp message.AlterClientQuotasResponse
		if err := codec.Decode(frame[4:], 0, false, &resp, math.MaxInt); err != nil || len(resp.Entries) != len(req.Entries) {
			p.t.Errorf("got %d results (%v), want %d", len(resp.Entries), err, len(req.Entries))
			return
		}
		for i, e := range resp.Entries {
			if e.ErrorCode != kafka.NoError {
				p.t.Errorf("alter %s: %s", nameOf(req.Entries[i].Entity), e.ErrorCode)
				return
			}
		}
		a.acked = a.sent
		a.acks.Add(1)
	}
}

// take removes the alterer's entities from described and returns them.
func (a *alterer) take(described quotasByEntity) quotasByEntity {
	own := quotasByEntity{}
	for _, entity := range a.entities {
		name := nameOf(entity)
		if values, ok := described[name]; ok {
			own[name] = values
			delete(described, name)
		}
	}
	return own
}

// After SIGKILL, acknowledged alterations are present, and a request in flight is applied
// to all of its entities or to none.
func TestQuotasSurviveKill(t *testing.T) {
	soak.RacedInSoak(t)
	k := runKillable(t, "kafka", "interval")
	user, anyUser := named(kafka.EntityUser, "u\xff"), defaultOf(kafka.EntityUser)
	client, anyClient := named(kafka.EntityClientID, "c"), defaultOf(kafka.EntityClientID)
	ip := func(address string) []message.AlterClientQuotasEntity {
		return entityOf(named(kafka.EntityIP, address))
	}
	all := []*alterer{
		newAlterer(entityOf(user), entityOf(named(kafka.EntityUser, "bob")), entityOf(anyUser), entityOf(named(kafka.EntityUser, anonymous))),
		newAlterer(entityOf(client), entityOf(anyClient), entityOf(named(kafka.EntityClientID, "peer"))),
		newAlterer(entityOf(user, client), entityOf(user, anyClient), entityOf(anyUser, client), entityOf(anyUser, anyClient)),
		newAlterer(ip("127.0.0.1"), ip("10.0.0.1"), ip("::1"), entityOf(defaultOf(kafka.EntityIP))),
	}
	kills := 3 * killCount()
	for kill := range kills {
		var alterers sync.WaitGroup
		for _, a := range all {
			p, before := dial(t, k.Address), a.acks.Load()
			alterers.Go(func() { a.alterUntilClosed(p) })
			eventually(t, "an alteration is acknowledged", func() bool { return a.acks.Load() > before })
		}
		<-time.After(time.Duration(rand.IntN(50)) * time.Millisecond)
		k.KillAndRestart(t)
		alterers.Wait()
		described := dial(t, k.Address).allQuotas()
		for _, a := range all {
			got := a.take(described)
			if !maps.EqualFunc(got, a.acked, maps.Equal) && !maps.EqualFunc(got, a.sent, maps.Equal) {
				t.Fatalf("kill %d: got\n%v\nwant as acknowledged\n%v\nor with the request in flight\n%v", kill+1, got, a.acked, a.sent)
			}
			a.acked = got
		}
		if len(described) > 0 {
			t.Fatalf("kill %d: got quotas that nobody set: %v", kill+1, described)
		}
	}
	var acks int64
	for _, a := range all {
		acks += a.acks.Load()
	}
	t.Logf("%d alterations acknowledged over %d kills, none lost", acks, kills)
}
