package handlers

import (
	"runtime"
	"testing"
	"time"
	"weak"

	"kaasd/internal/kafka"
	"kaasd/internal/quota"
)

func TestIdleSessionRetainsNoRequestState(t *testing.T) {
	r := newFixture(t, withKafkaModel)
	r.set(entry("client-id=tester", kafka.ProducerByteRate, 1.0))
	id := r.topic("orders", 1).ID
	p := r.connect(plainListener)
	mute, image := throttledOnce(t, p, id), weak.Make(r.Metadata.Image())
	r.topic("later", 1)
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
func throttledOnce(t *testing.T, p *peer, id kafka.TopicID) weak.Pointer[quota.Mute] {
	got := p.send(kafka.KeyProduce, 13, produceTo("", id, 0, 1, sized(5000)))
	if got.Mute == nil {
		t.Fatal("not throttled")
	}
	if p.last.Mute.Remaining(time.Now()) <= 0 {
		t.Error("not muted")
	}
	p.last.Mute.Done()
	defer func() { p.last.Mute = nil }()
	return weak.Make(p.last.Mute.(*quota.Mute))
}
