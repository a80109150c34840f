package request_test

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/model"
	"kaasd/internal/server"
	"kaasd/internal/tenant"
)

func expectAbandoned(r *Fixture, cause tenant.WaitCause, want int64) {
	r.T.Helper()
	var total tenant.Counters
	for _, s := range r.Tenants.Tenants() {
		total = total.Plus(s.Counters)
	}
	if total.Abandoned[cause] != want {
		r.T.Errorf("got the abandoned requests %v, want %d for the %s", total.Abandoned, want, cause)
	}
}

func TestAbandonedRequestOfGroupMemberPassesItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, func(s *Setup) { s.Tenants = tenant.New(zap.NewNop()) })
		defer r.RunGroups()()
		p := r.Connect(PlainListener)
		member := p.NewMember(5, JoinRequest("g", "")).MemberID
		p.Send(kafka.KeySyncGroup, 3, &message.SyncGroupRequest{GroupID: "g", GenerationID: 1, MemberID: member})
		frame := p.Frame(kafka.KeyProduce, 13, ProduceTo("", r.Topic("orders", 1).ID, 0, 1, Batch("a")))
		r.Quotas.SetCredentials(map[string]model.Limits{kafka.Anonymous.Name: {kafka.ProducerByteRate: 100}}, nil)
		r.Quotas.Client(kafka.Anonymous.Name, "").Charge(model.Produce, 300, time.Now())
		holdAnother := func() (m server.Mute) {
			for m == nil {
				m, _ = r.Connect(PlainListener).Session.Admit(len(frame), Head(frame))
			}
			return m
		}
		holdAnother().Done()
		first, _ := p.Session.Admit(len(frame), Head(frame))
		second := holdAnother()
		defer second.Done()

		time.Sleep(2 * time.Second)
		if first.Remaining(time.Now()) > 0 || second.Remaining(time.Now()) <= 0 {
			t.Fatal("want only the member to be released once the debt is paid")
		}
		first.(*request.MemberMute).Done()
		p.Session.Abandoned()
		if left := second.Remaining(time.Now()); left > 0 {
			t.Errorf("the next connection waits %v for a discarded request", left)
		}
		expectAbandoned(r, tenant.ForQuota, 1)
	})
}

func TestRequestAbandonedAtTheDiskLeavesTheBacklog(t *testing.T) {
	r := NewFixture(t, func(s *Setup) { s.Tenants = tenant.New(zap.NewNop()) })
	backlog := &ClosedBacklog{Turn: make(chan struct{})}
	r.Backlog = backlog
	p := r.Connect(PlainListener)
	frame := p.Frame(kafka.KeyProduce, 13, ProduceTo("", r.Topic("orders", 1).ID, 0, 1, Batch("a")))
	mute, _ := p.Session.Admit(len(frame), Head(frame))
	mute.Done()
	p.Session.Abandoned()
	p.Session.End()
	expectAbandoned(r, tenant.ForDisk, 1)
	if open := backlog.Open.Load(); open != 0 {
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
			r := NewFixture(t, func(s *Setup) { s.Tenants = tenant.New(zap.NewNop()) })
			p := r.Connect(PlainListener)
			if tt.afterDisk {
				r.Backlog = &ClosedBacklog{Turn: make(chan struct{})}
				frame := p.Frame(kafka.KeyProduce, 13, ProduceTo("", r.Topic("orders", 1).ID, 0, 1, Batch("a")))
				mute, _ := p.Session.Admit(len(frame), Head(frame))
				mute.Done()
			}
			end := p.Session.BeginWait(turns.ForMemory)
			time.Sleep(tt.wait)
			end()
			p.Session.Abandoned()
			expectAbandoned(r, tt.want, 1)
		})
	}
}

func TestOnlyRequestsWithAcknowledgementsOvertake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, func(s *Setup) { s.Tenants = tenant.New(zap.NewNop()) })
		topic := r.Topic("orders", 1).ID
		r.Quotas.SetCredentials(map[string]model.Limits{kafka.Anonymous.Name: {kafka.ProducerByteRate: 100}}, nil)
		r.Quotas.Client(kafka.Anonymous.Name, "").Charge(model.Produce, 300, time.Now())
		hold := func(acks int16) (server.Session, server.Mute) {
			for {
				p := r.Connect(PlainListener)
				frame := p.Frame(kafka.KeyProduce, 13, ProduceTo("", topic, 0, acks, Batch("a")))
				if m, _ := p.Session.Admit(len(frame), Head(frame)); m != nil {
					return p.Session, m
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
