package request_test

import (
	"strings"
	"testing"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

func TestOneWayIsProduceWithoutAcks(t *testing.T) {
	p := NewFixture(t).Connect(PlainListener)
	for version := int16(3); version <= 13; version++ {
		for _, id := range []*string{nil, new(""), new("tx"), new(strings.Repeat("x", 200))} {
			for _, acks := range []int16{-1, 0, 1} {
				frame := p.Frame(kafka.KeyProduce, version, &message.ProduceRequest{TransactionalID: id, Acks: acks})
				if got := p.Session.OneWay(Head(frame)); got != (acks == 0) {
					t.Errorf("v%d, transactional ID %q, acks=%d: got %t", version, Deref(id), acks, got)
				}
			}
		}
	}
	if p.Session.OneWay(p.Frame(kafka.KeyMetadata, 1, &message.MetadataRequest{Topics: Named()})) {
		t.Error("Metadata is one-way")
	}
	p.ClientID = strings.Repeat("c", 600)
	if !p.Session.OneWay(Head(p.Frame(kafka.KeyProduce, 9, &message.ProduceRequest{}))) {
		t.Error("acks=0 after a long client ID is not one-way")
	}
}

func FuzzPeekAcks(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x03\x00\x00\x00\x00\xff\xff\xff\xff\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00"), false)
	f.Add([]byte("\x00\x00\x00\x09\x00\x00\x00\x00\x00\x01c\x00\x03tx\xff\xff\x00\x00\x00\x00\x01\x00"), true)
	f.Fuzz(func(t *testing.T, frame []byte, flexible bool) {
		got, _, found := request.PeekAcks(codec.PeekAfterClientID(frame), flexible)
		_, body, err := codec.ParseHeader(frame, flexible)
		if !found || err != nil {
			return
		}
		version := int16(3)
		if flexible {
			version = 9
		}
		var req message.ProduceRequest
		if codec.Decode(body, version, flexible, &req, 1<<20) == nil && got != req.Acks {
			t.Errorf("got acks=%d, but the decoder reads %d", got, req.Acks)
		}
	})
}

func FuzzPeekFirstTopic(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x03\x00\x00\x00\x00\xff\xff\xff\xff\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01\x00\x01t\x00\x00\x00\x00"), uint8(0))
	f.Add([]byte("\x00\x00\x00\x09\x00\x00\x00\x00\x00\x01c\x00\x03tx\xff\xff\x00\x00\x00\x00\x02\x02t\x01\x00\x00"), uint8(6))
	f.Fuzz(func(t *testing.T, frame []byte, choice uint8) {
		version := 3 + int16(choice%11)
		flexible := version >= 9
		name, id, found := request.PeekFirstTopic(frame, version, flexible)
		_, body, err := codec.ParseHeader(frame, flexible)
		var req message.ProduceRequest
		if !found || err != nil || codec.Decode(body, version, flexible, &req, 1<<20) != nil {
			return
		}
		if len(req.TopicData) == 0 || req.TopicData[0].Name != string(name) || req.TopicData[0].TopicID != id {
			t.Errorf("got %q and %v, but the decoder reads %+v", name, id, req.TopicData)
		}
	})
}
