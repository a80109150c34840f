package handlers

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
)

// closedBacklog holds all requests until turn is closed.
type closedBacklog struct {
	turn chan struct{}
	open int // requests that are not done
}

func (b *closedBacklog) AdmitProduce(turns.Tenant, *turns.Flow, int) (<-chan struct{}, func()) {
	b.open++
	return b.turn, func() { b.open-- }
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

		time.Sleep(maxHold - time.Second)
		if left, groups := mute.Remaining(time.Now()), r.nonEmptyGroups(); left != time.Second || groups != "g" {
			t.Errorf("got %v of the wait left and groups %q, want 1s and g", left, groups)
		}
		close(backlog.turn)
		if left := mute.Remaining(time.Now()); left != 0 {
			t.Errorf("got %v of the wait left at its turn, want 0", left)
		}
		mute.Done()
		p.session.End()
		time.Sleep(maxHold)
		if groups := r.nonEmptyGroups(); groups != "" || backlog.open != 0 {
			t.Errorf("got groups %q and %d open requests after the disconnect, want none", groups, backlog.open)
		}
	})
}
