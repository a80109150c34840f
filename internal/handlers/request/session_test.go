package request_test

import (
	"runtime"
	"testing"
	"time"
	"weak"

	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
)

func TestIdleSessionRetainsNoRequestState(t *testing.T) {
	r := NewFixture(t, WithKafkaModel)
	r.Set(Entry("client-id=tester", kafka.ProducerByteRate, 1.0))
	id := r.Topic("orders", 1).ID
	p := r.Connect(PlainListener)
	mute, image := throttledOnce(t, p, id), weak.Make(r.Metadata.Image())
	r.Topic("later", 1)
	for range 3 { // objects with finalizers need extra cycles
		runtime.GC()
	}
	if mute.Value() != nil {
		t.Error("the session retains its last mute")
	}
	if image.Value() != nil {
		t.Error("the session retains an old metadata image")
	}
	runtime.KeepAlive(p)
}

// throttledOnce triggers a mute, ends it, and returns a weak pointer to it.
func throttledOnce(t *testing.T, p *Peer, id kafka.TopicID) weak.Pointer[quota.Mute] {
	got := p.Send(kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, Sized(5000)))
	if got.Mute == nil {
		t.Fatal("not throttled")
	}
	if p.Last.Mute.Remaining(time.Now()) <= 0 {
		t.Error("not muted")
	}
	p.Last.Mute.Done()
	defer func() { p.Last.Mute = nil }()
	return weak.Make(p.Last.Mute.(*quota.Mute))
}
