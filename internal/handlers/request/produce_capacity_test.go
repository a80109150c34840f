package request_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
	"kaasd/internal/storage/storagetest"
)

func TestBackpressureDelaysOnlyProduce(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
		p, req := r.Connect(PlainListener), ProduceTo("t", kafka.TopicID{}, 0, -1, Batch("a"))
		admit := func(frame []byte) server.Mute {
			mute, _ := p.Session.Admit(len(frame), Head(frame))
			return mute
		}
		f.FullUntil = time.Now().Add(1500 * time.Millisecond)
		mute := admit(p.Frame(kafka.KeyProduce, 12, req))
		if mute.Remaining(time.Now()) <= 0 || admit(p.Frame(kafka.KeyFetch, 12, FetchFrom("t", kafka.TopicID{}, 0, 0))) != nil {
			t.Fatal("want Produce to be muted, and Fetch to be read")
		}
		if _, err := p.Try(kafka.KeyProduce, 12, req); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want a timeout after a second", err)
		}
		got := p.Produce(12, "t", kafka.TopicID{}, Batch("b"))
		<-mute.Changed()
		if got.BaseOffset != 0 || !time.Now().Equal(f.FullUntil) || mute.Remaining(time.Now()) > 0 {
			t.Errorf("got %+v at %v, want offset 0 and the end of the mute at %v", got, time.Now(), f.FullUntil)
		}
	})
}

func TestMemberKeepsItsSessionWhileItWaitsForUploads(t *testing.T) {
	for _, wait := range []string{"for its turn", "for capacity", "after it was read"} {
		WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
			defer r.RunGroups()()
			join := func(group string) *Peer {
				p := r.Connect(PlainListener)
				member := p.NewMember(5, JoinRequest(group, "")).MemberID
				p.Send(kafka.KeySyncGroup, 3, &message.SyncGroupRequest{GroupID: group, GenerationID: 1, MemberID: member})
				return p
			}
			join("silent")
			p := join("held")
			const length = request.MaxHold - time.Second
			if wait == "for its turn" {
				r.Backlog = &ClosedBacklog{Turn: make(chan struct{})}
			} else {
				f.FullUntil = time.Now().Add(length)
			}
			req := ProduceTo("t", kafka.TopicID{}, 0, -1, Batch("a"))
			req.TimeoutMs = 30_000
			frame := p.Frame(kafka.KeyProduce, 12, req)
			if wait == "after it was read" {
				if _, err := p.Session.Serve(t.Context(), &server.Request{Frame: frame, Received: time.Now()}); err != nil {
					t.Fatal(err)
				}
			} else {
				mute, _ := p.Session.Admit(len(frame), Head(frame))
				time.Sleep(length)
				mute.Done()
			}
			if got := nonEmptyGroups(r); got != "held" {
				t.Errorf("a request waits %s: got groups %q, want held", wait, got)
			}
			time.Sleep(length)
			if got := nonEmptyGroups(r); got != "" {
				t.Errorf("a request has waited %s: got groups %q without heartbeats, want none", wait, got)
			}
		})
	}
}
