package integration

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// alterer repeatedly alters the quotas of one entity.
type alterer struct {
	entity      []message.AlterClientQuotasEntity
	sent, acked float64 // last value sent and last value acknowledged
	acks        atomic.Int64
}

// alterUntilClosed sets increasing values until the connection fails.
func (a *alterer) alterUntilClosed(p *rawClient) {
	for {
		a.sent++
		frame := p.frame(1, &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasEntry{{
			Entity: a.entity, Ops: ops(set(kafka.ProducerByteRate, a.sent), set(kafka.RequestPercentage, a.sent+0.5)),
		}}})
		if _, err := p.Write(frame); err != nil {
			return
		}
		result, err := p.tryReadFrame()
		if err != nil {
			return
		}
		// The error code follows the correlation ID, tags, throttle time and entry
		// count.
		if code := kafka.Code(int16(result[10])<<8 | int16(result[11])); code != kafka.NoError {
			p.t.Errorf("alter to %v: %s", a.sent, code)
			return
		}
		a.acked = a.sent
		a.acks.Add(1)
	}
}

// After SIGKILL, acknowledged alterations are present, and one in flight is applied
// completely or not at all.
func TestQuotasSurviveKill(t *testing.T) {
	k := runKillable(t, "kafka")
	user, client := named(kafka.EntityUser, "u\xff"), named(kafka.EntityClientID, "c")
	all := []*alterer{
		{entity: entityOf(user)}, {entity: entityOf(client)}, {entity: entityOf(user, client)},
		{entity: entityOf(defaultOf(kafka.EntityUser), client)}, {entity: entityOf(defaultOf(kafka.EntityClientID))},
	}
	kills := killCount(t)
	for range kills {
		var alterers sync.WaitGroup
		for _, a := range all {
			p, before := dial(t, k.Address), a.acks.Load()
			alterers.Go(func() { a.alterUntilClosed(p) })
			eventually(t, "an alteration is acknowledged", func() bool { return a.acks.Load() > before })
		}
		<-time.After(time.Duration(rand.IntN(50)) * time.Millisecond)
		k.KillAndRestart(t)
		alterers.Wait()
		got := dial(t, k.Address).allQuotas()
		for _, a := range all {
			a.check(t, got)
		}
	}
	acks := 0
	for _, a := range all {
		acks += int(a.acks.Load())
	}
	t.Logf("%d alterations acknowledged over %d kills, none lost", acks, kills)
}

// check verifies that both keys come from the last acknowledged or last sent request.
func (a *alterer) check(t *testing.T, got map[string]map[string]float64) {
	t.Helper()
	name := nameOf(a.entity)
	rate, percent := got[name][kafka.ProducerByteRate], got[name][kafka.RequestPercentage]
	if rate != a.acked && rate != a.sent || rate != 0 && percent != rate+0.5 {
		t.Errorf("%s has %v, want %v (acknowledged) or %v (in flight)", name, got[name], a.acked, a.sent)
	}
	a.acked = rate
}
