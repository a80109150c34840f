package handlers

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"testing"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// peer is a client connection to a fixture.
type peer struct {
	t        testing.TB
	ctx      context.Context // canceled to simulate a disconnect
	session  server.Session
	clientID string
	next     int32
	last     server.Response // the result of the last request
	readTime time.Duration   // simulated time to read each request
}

func (r *fixture) connect(l server.Listener) *peer { return r.connectFromHost(l, "10.0.0.7") }

// connectFromHost is like connect, for a client with the given IP address.
func (r *fixture) connectFromHost(l server.Listener, host string) *peer {
	remote := &net.TCPAddr{IP: net.ParseIP(host), Port: 4711}
	session, err := r.Connect(server.Conn{ID: 1, Listener: l, Remote: remote, Local: remote})
	if err != nil {
		r.t.Fatal(err)
	}
	return &peer{t: r.t, ctx: r.t.Context(), clientID: "tester", session: session}
}

// connectAs authenticates with PLAIN and the password "<user>-secret".
func (r *fixture) connectAs(user string) *peer {
	p := r.connect(saslListener)
	handshake(p, 1, auth.Plain)
	if resp := authenticate(p, 2, "\x00"+user+"\x00"+user+"-secret"); resp.ErrorCode != kafka.NoError {
		r.t.Fatalf("%s cannot log in: %s", user, resp.ErrorCode)
	}
	return p
}

// exchange sends a frame and returns the response frame, if any, both without the size
// prefix. An error means that the connection would be closed.
func (p *peer) exchange(frame []byte) ([]byte, error) {
	p.t.Helper()
	if _, err := p.session.Admit(len(frame), head(frame)); err != nil {
		return nil, err
	}
	response, err := p.session.Serve(p.ctx, &server.Request{Frame: frame, Received: time.Now(), Read: p.readTime})
	p.last = response
	if err != nil {
		return nil, err
	}
	if response.Wait != nil {
		if err := response.Wait(p.ctx); err != nil {
			return nil, err
		}
	}
	if response.Payload == nil {
		return nil, nil
	}
	defer response.Payload.Release()
	var wire bytes.Buffer
	if _, err := response.Payload.WriteTo(&wire); err != nil {
		return nil, err
	}
	if got := binary.BigEndian.Uint32(wire.Bytes()); int(got) != wire.Len()-4 || response.Payload.Size() != wire.Len() {
		p.t.Errorf("frame of %d bytes has the size prefix %d", wire.Len(), got)
	}
	return wire.Bytes()[4:], nil
}

// head returns the prefix of a frame that the server passes to Admit.
func head(frame []byte) []byte { return frame[:min(len(frame), 508)] }

// frame encodes a request without the size prefix.
func (p *peer) frame(key kafka.APIKey, version int16, req codec.Message) []byte {
	p.t.Helper()
	p.next++
	api, _ := message.Lookup(key)
	h := codec.RequestHeader{Key: key, Version: version, CorrelationID: p.next, ClientID: p.clientID, HasClientID: true}
	frame, err := codec.EncodeRequest(h, api.IsFlexible(version), req)
	if err != nil {
		p.t.Fatal(err)
	}
	return frame[4:]
}

// reply is a decoded response.
type reply struct {
	server.Response
	message codec.Message // nil if no response was sent
	size    int           // header and body, in bytes
	request int           // size of the request
	at      time.Time
}

// muted returns the duration of the mute when the reply arrived.
func (r reply) muted() time.Duration {
	if r.Mute == nil {
		return 0
	}
	return r.Mute.Remaining(r.at)
}

// muteOf returns the remaining duration of a response's mute.
func muteOf(a server.Response) time.Duration { return reply{Response: a, at: time.Now()}.muted() }

// send sends a request, waits for its commit and decodes the response, if any.
func (p *peer) send(key kafka.APIKey, version int16, req codec.Message) reply {
	p.t.Helper()
	r, err := p.try(key, version, req)
	if err != nil {
		p.t.Fatalf("%s v%d: %v", key, version, err)
	}
	return r
}

// try is like send, but returns the error that closes the connection.
func (p *peer) try(key kafka.APIKey, version int16, req codec.Message) (reply, error) {
	p.t.Helper()
	frame := p.frame(key, version, req)
	response, err := p.exchange(frame)
	r := reply{Response: p.last, size: len(response), request: len(frame), at: time.Now()}
	if err != nil || response == nil {
		return r, err
	}
	api, _ := message.Lookup(key)
	r.message = api.NewResponse()
	p.read(response, key, version, r.message)
	return r, nil
}

// get is like send, but requires a response and decodes it into resp.
func (p *peer) get(key kafka.APIKey, version int16, req, resp codec.Message) {
	p.t.Helper()
	frame, err := p.exchange(p.frame(key, version, req))
	if err != nil || frame == nil {
		p.t.Fatalf("%s v%d: responded = %v, error %v", key, version, frame != nil, err)
	}
	p.read(frame, key, version, resp)
}

func (p *peer) read(frame []byte, key kafka.APIKey, version int16, resp codec.Message) {
	p.t.Helper()
	api, _ := message.Lookup(key)
	h, body, err := codec.ParseResponseHeader(frame, api.FlexibleResponseHeader(version))
	if err != nil || h.CorrelationID != p.next {
		p.t.Fatalf("request %d got the response header %+v: %v", p.next, h, err)
	}
	if err := codec.Decode(body, version, api.IsFlexible(version), resp, 1<<30); err != nil {
		p.t.Fatal(err)
	}
}

// produce appends a batch to partition 0 and returns its result.
func (p *peer) produce(version int16, topic string, id kafka.TopicID, records []byte) message.ProduceResponsePartition {
	p.t.Helper()
	r := p.send(kafka.KeyProduce, version, produceTo(topic, id, 0, -1, records))
	return r.message.(*message.ProduceResponse).Responses[0].PartitionResponses[0]
}

// fetchOne sends a fetch of one partition and returns its result.
func (p *peer) fetchOne(version int16, req *message.FetchRequest) message.FetchResponsePartition {
	p.t.Helper()
	resp := p.send(kafka.KeyFetch, version, req).message.(*message.FetchResponse)
	if resp.ErrorCode != kafka.NoError || len(resp.Responses) != 1 || len(resp.Responses[0].Partitions) != 1 {
		p.t.Fatalf("fetch v%d: %+v", version, resp)
	}
	return resp.Responses[0].Partitions[0]
}
