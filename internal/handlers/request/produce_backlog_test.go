package handlers

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/tenant"
)

// closedBacklog holds all requests until turn is closed.
type closedBacklog struct {
	turn chan struct{}
	open atomic.Int64 // requests that are not done
	last turns.Tenant
}

func (b *closedBacklog) AdmitProduce(writer turns.Tenant, _ *turns.Flow, _ int) (<-chan struct{}, func()) {
	b.last = writer
	b.open.Add(1)
	return b.turn, func() { b.open.Add(-1) }
}

func TestFirstRequestOfAConnectionWaitsForItsTenant(t *testing.T) {
	r := newFixture(t, func(s *setup) { s.tenants = tenant.New(zap.NewNop()) })
	backlog := &closedBacklog{turn: make(chan struct{})}
	r.Backlog = backlog
	p := r.connect(plainListener)
	p.clientID = "loader"
	request := produceTo("", r.topic("orders", 1).ID, 0, 1, batch("a"))
	frame := p.frame(kafka.KeyProduce, 13, request)
	mute, _ := p.session.Admit(len(frame), head(frame))
	first := backlog.last
	close(backlog.turn)
	mute.Done()
	p.send(kafka.KeyProduce, 13, request)
	if want := p.session.Tenant(); first != want || want.ClientID == "" {
		t.Errorf("the first request was admitted for %+v, want %+v with its client ID", first, want)
	}
}

func TestHeldProducerKeepsItsGroupSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		defer r.runGroups()()
		backlog := &closedBacklog{turn: make(chan struct{})}
		r.Backlog = backlog
		p := r.connect(plainListener)
		member := p.newMember(5, joinRequest("g", "")).MemberID
		p.send(kafka.KeySyncGroup, 3, &message.SyncGroupRequest{GroupID: "g", GenerationID: 1, MemberID: member})
		frame := p.frame(kafka.KeyProduce, 13, produceTo("", r.topic("orders", 1).ID, 0, 1, batch("a")))
		mute, _ := p.session.Admit(len(frame), head(frame))

		time.Sleep(request.MaxHold - time.Second)
		if left, groups := mute.Remaining(time.Now()), r.nonEmptyGroups(); left != time.Second || groups != "g" {
			t.Errorf("got %v of the wait left and groups %q, want 1s and g", left, groups)
		}
		close(backlog.turn)
		if left := mute.Remaining(time.Now()); left != 0 {
			t.Errorf("got %v of the wait left at its turn, want 0", left)
		}
		mute.Done()
		p.session.End()
		time.Sleep(request.MaxHold)
		if groups := r.nonEmptyGroups(); groups != "" || backlog.open.Load() != 0 {
			t.Errorf("got groups %q and %d open requests after the disconnect, want none", groups, backlog.open.Load())
		}
	})
}
