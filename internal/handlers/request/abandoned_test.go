package handlers

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/model"
	"kaasd/internal/server"
	"kaasd/internal/tenant"
)

func (r *fixture) expectAbandoned(cause tenant.WaitCause, want int64) {
	r.t.Helper()
	var total tenant.Counters
	for _, s := range r.Tenants.Tenants() {
		total = total.Plus(s.Counters)
	}
	if total.Abandoned[cause] != want {
		r.t.Errorf("got the abandoned requests %v, want %d for the %s", total.Abandoned, want, cause)
	}
}

func TestAbandonedRequestOfGroupMemberPassesItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t, func(s *setup) { s.tenants = tenant.New(zap.NewNop()) })
		defer r.runGroups()()
		p := r.connect(plainListener)
		member := p.newMember(5, joinRequest("g", "")).MemberID
		p.send(kafka.KeySyncGroup, 3, &message.SyncGroupRequest{GroupID: "g", GenerationID: 1, MemberID: member})
		frame := p.frame(kafka.KeyProduce, 13, produceTo("", r.topic("orders", 1).ID, 0, 1, batch("a")))
		r.Quotas.SetBase(map[string]model.Limits{kafka.Anonymous.Name: {kafka.ProducerByteRate: 100}})
		r.Quotas.Client(kafka.Anonymous.Name, "").Charge(model.Produce, 300, time.Now())
		holdAnother := func() (m server.Mute) {
			for m == nil {
				m, _ = r.connect(plainListener).session.Admit(len(frame), head(frame))
			}
			return m
		}
		holdAnother().Done()
		first, _ := p.session.Admit(len(frame), head(frame))
		second := holdAnother()
		defer second.Done()

		time.Sleep(2 * time.Second)
		if first.Remaining(time.Now()) > 0 || second.Remaining(time.Now()) <= 0 {
			t.Fatal("want only the member to be released once the debt is paid")
		}
		first.(*request.MemberMute).Done()
		p.session.Abandoned()
		if left := second.Remaining(time.Now()); left > 0 {
			t.Errorf("the next connection waits %v for a discarded request", left)
		}
		r.expectAbandoned(tenant.ForQuota, 1)
	})
}

func TestRequestAbandonedAtTheDiskLeavesTheBacklog(t *testing.T) {
	r := newFixture(t, func(s *setup) { s.tenants = tenant.New(zap.NewNop()) })
	backlog := &closedBacklog{turn: make(chan struct{})}
	r.Backlog = backlog
	p := r.connect(plainListener)
	frame := p.frame(kafka.KeyProduce, 13, produceTo("", r.topic("orders", 1).ID, 0, 1, batch("a")))
	mute, _ := p.session.Admit(len(frame), head(frame))
	mute.Done()
	p.session.Abandoned()
	p.session.End()
	r.expectAbandoned(tenant.ForDisk, 1)
	if open := backlog.open.Load(); open != 0 {
		t.Errorf("got %d open requests, want none", open)
	}
}

func TestMemoryIsTheCauseOfATimeoutUnlessItsWaitWasShortAndFollowedAnother(t *testing.T) {
	for _, tt := range []struct {
		afterDisk bool
		wait      time.Duration
		want      tenant.WaitCause
	}{
		{false, time.Millisecond, tenant.ForMemory},
		{true, time.Millisecond, tenant.ForDisk},
		{true, time.Second, tenant.ForMemory},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newFixture(t, func(s *setup) { s.tenants = tenant.New(zap.NewNop()) })
			p := r.connect(plainListener)
			if tt.afterDisk {
				r.Backlog = &closedBacklog{turn: make(chan struct{})}
				frame := p.frame(kafka.KeyProduce, 13, produceTo("", r.topic("orders", 1).ID, 0, 1, batch("a")))
				mute, _ := p.session.Admit(len(frame), head(frame))
				mute.Done()
			}
			end := p.session.BeginWait(turns.ForMemory)
			time.Sleep(tt.wait)
			end()
			p.session.Abandoned()
			r.expectAbandoned(tt.want, 1)
		})
	}
}

func TestOnlyRequestsWithAcknowledgementsOvertake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t, func(s *setup) { s.tenants = tenant.New(zap.NewNop()) })
		topic := r.topic("orders", 1).ID
		r.Quotas.SetBase(map[string]model.Limits{kafka.Anonymous.Name: {kafka.ProducerByteRate: 100}})
		r.Quotas.Client(kafka.Anonymous.Name, "").Charge(model.Produce, 300, time.Now())
		hold := func(acks int16) (server.Session, server.Mute) {
			for {
				p := r.connect(plainListener)
				frame := p.frame(kafka.KeyProduce, 13, produceTo("", topic, 0, acks, batch("a")))
				if m, _ := p.session.Admit(len(frame), head(frame)); m != nil {
					return p.session, m
				}
			}
		}
		leaving, first := hold(1)
		older, second := hold(1)
		newer, third := hold(-1)
		_, withoutAcks := hold(0)
		time.Sleep(2 * time.Second)
		first.Done()
		leaving.Abandoned()
		if withoutAcks.Remaining(time.Now()) <= 0 || third.Remaining(time.Now()) > 0 {
			t.Error("want only the request with acks=all to overtake")
		}
		second.Done()
		if !older.Overtaken() || newer.Overtaken() {
			t.Error("want only the older request to be overtaken")
		}
	})
}
