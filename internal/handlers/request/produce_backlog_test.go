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
	"kaasd/internal/tenant"
)

func TestFirstRequestOfAConnectionWaitsForItsTenant(t *testing.T) {
	r := NewFixture(t, func(s *Setup) { s.Tenants = tenant.New(zap.NewNop()) })
	backlog := &ClosedBacklog{Turn: make(chan struct{})}
	r.Backlog = backlog
	p := r.Connect(PlainListener)
	p.ClientID = "loader"
	request := ProduceTo("", r.Topic("orders", 1).ID, 0, 1, Batch("a"))
	frame := p.Frame(kafka.KeyProduce, 13, request)
	mute, _ := p.Session.Admit(len(frame), Head(frame))
	first := backlog.Last
	close(backlog.Turn)
	mute.Done()
	p.Send(kafka.KeyProduce, 13, request)
	if want := p.Session.Tenant(); first != want || want.ClientID == "" {
		t.Errorf("the first request was admitted for %+v, want %+v with its client ID", first, want)
	}
}

func TestHeldProducerKeepsItsGroupSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		defer r.RunGroups()()
		backlog := &ClosedBacklog{Turn: make(chan struct{})}
		r.Backlog = backlog
		p := r.Connect(PlainListener)
		member := p.NewMember(5, JoinRequest("g", "")).MemberID
		p.Send(kafka.KeySyncGroup, 3, &message.SyncGroupRequest{GroupID: "g", GenerationID: 1, MemberID: member})
		frame := p.Frame(kafka.KeyProduce, 13, ProduceTo("", r.Topic("orders", 1).ID, 0, 1, Batch("a")))
		mute, _ := p.Session.Admit(len(frame), Head(frame))

		time.Sleep(request.MaxHold - time.Second)
		if left, groups := mute.Remaining(time.Now()), nonEmptyGroups(r); left != time.Second || groups != "g" {
			t.Errorf("got %v of the wait left and groups %q, want 1s and g", left, groups)
		}
		close(backlog.Turn)
		if left := mute.Remaining(time.Now()); left != 0 {
			t.Errorf("got %v of the wait left at its turn, want 0", left)
		}
		mute.Done()
		p.Session.End()
		time.Sleep(request.MaxHold)
		if groups := nonEmptyGroups(r); groups != "" || backlog.Open.Load() != 0 {
			t.Errorf("got groups %q and %d open requests after the disconnect, want none", groups, backlog.Open.Load())
		}
	})
}
