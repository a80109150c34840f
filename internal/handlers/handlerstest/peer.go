package handlerstest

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

// Peer is a client connection to a fixture.
type Peer struct {
	T        testing.TB
	Ctx      context.Context // canceled to simulate a disconnect
	Session  server.Session
	ClientID string
	next     int32
	Last     server.Response // the result of the last request
	ReadTime time.Duration   // simulated time to read each request
}

// Connect opens a connection, which has not logged in.
func (r *Fixture) Connect(l server.Listener) *Peer { return r.ConnectFromHost(l, "10.0.0.7") }

// ConnectFromHost is like connect, for a client with the given IP address.
func (r *Fixture) ConnectFromHost(l server.Listener, host string) *Peer {
	remote := &net.TCPAddr{IP: net.ParseIP(host), Port: 4711}
	session, err := r.Handlers.Connect(server.Conn{ID: 1, Listener: l, Remote: remote, Local: remote})
	if err != nil {
		r.T.Fatal(err)
	}
	return &Peer{T: r.T, Ctx: r.T.Context(), ClientID: "tester", Session: session}
}

// ConnectAs authenticates with PLAIN and the password "<user>-secret".
func (r *Fixture) ConnectAs(user string) *Peer {
	p := r.Connect(SASLListener)
	Handshake(p, 1, auth.Plain)
	if resp := Authenticate(p, 2, "\x00"+user+"\x00"+user+"-secret"); resp.ErrorCode != kafka.NoError {
		r.T.Fatalf("%s cannot log in: %s", user, resp.ErrorCode)
	}
	return p
}

// Exchange sends a frame and returns the response frame, if any, both without the size
// prefix. An error means that the connection would be closed.
func (p *Peer) Exchange(frame []byte) ([]byte, error) {
	p.T.Helper()
	if _, err := p.Session.Admit(len(frame), Head(frame)); err != nil {
		return nil, err
	}
	response, err := p.Session.Serve(p.Ctx, &server.Request{Frame: frame, Received: time.Now(), Read: p.ReadTime})
	p.Last = response
	if err != nil {
		return nil, err
	}
	if response.Wait != nil {
		if err := response.Wait(p.Ctx); err != nil {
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
		p.T.Errorf("frame of %d bytes has the size prefix %d", wire.Len(), got)
	}
	return wire.Bytes()[4:], nil
}

// Head returns the prefix of a frame that the server passes to Admit.
func Head(frame []byte) []byte { return frame[:min(len(frame), 508)] }

// Frame encodes a request without the size prefix.
func (p *Peer) Frame(key kafka.APIKey, version int16, req codec.Message) []byte {
	p.T.Helper()
	p.next++
	api, _ := message.Lookup(key)
	h := codec.RequestHeader{Key: key, Version: version, CorrelationID: p.next, ClientID: p.ClientID, HasClientID: true}
	frame, err := codec.EncodeRequest(h, api.IsFlexible(version), req)
	if err != nil {
		p.T.Fatal(err)
	}
	return frame[4:]
}

// Reply is a decoded response.
type Reply struct {
	server.Response
	Message codec.Message // nil if no response was sent
	Size    int           // header and body, in bytes
	Request int           // size of the request
	At      time.Time
}

// Muted returns the duration of the mute when the reply arrived.
func (r Reply) Muted() time.Duration {
	if r.Mute == nil {
		return 0
	}
	return r.Mute.Remaining(r.At)
}

// MuteOf returns the remaining duration of a response's mute.
func MuteOf(a server.Response) time.Duration { return Reply{Response: a, At: time.Now()}.Muted() }

// Send sends a request, waits for its commit and decodes the response, if any.
func (p *Peer) Send(key kafka.APIKey, version int16, req codec.Message) Reply {
	p.T.Helper()
	r, err := p.Try(key, version, req)
	if err != nil {
		p.T.Fatalf("%s v%d: %v", key, version, err)
	}
	return r
}

// Try is like send, but returns the error that closes the connection.
func (p *Peer) Try(key kafka.APIKey, version int16, req codec.Message) (Reply, error) {
	p.T.Helper()
	frame := p.Frame(key, version, req)
	response, err := p.Exchange(frame)
	r := Reply{Response: p.Last, Size: len(response), Request: len(frame), At: time.Now()}
	if err != nil || response == nil {
		return r, err
	}
	api, _ := message.Lookup(key)
	r.Message = api.NewResponse()
	p.Read(response, key, version, r.Message)
	return r, nil
}

// Get is like send, but requires a response and decodes it into resp.
func (p *Peer) Get(key kafka.APIKey, version int16, req, resp codec.Message) {
	p.T.Helper()
	frame, err := p.Exchange(p.Frame(key, version, req))
	if err != nil || frame == nil {
		p.T.Fatalf("%s v%d: responded = %v, error %v", key, version, frame != nil, err)
	}
	p.Read(frame, key, version, resp)
}

// Read decodes the response to the last request into resp.
func (p *Peer) Read(frame []byte, key kafka.APIKey, version int16, resp codec.Message) {
	p.T.Helper()
	api, _ := message.Lookup(key)
	h, body, err := codec.ParseResponseHeader(frame, api.FlexibleResponseHeader(version))
	if err != nil || h.CorrelationID != p.next {
		p.T.Fatalf("request %d got the response header %+v: %v", p.next, h, err)
	}
	if err := codec.Decode(body, version, api.IsFlexible(version), resp, 1<<30); err != nil {
		p.T.Fatal(err)
	}
}

// Produce appends a batch to partition 0 and returns its result.
func (p *Peer) Produce(version int16, topic string, id kafka.TopicID, records []byte) message.ProduceResponsePartition {
	p.T.Helper()
	r := p.Send(kafka.KeyProduce, version, ProduceTo(topic, id, 0, -1, records))
	return r.Message.(*message.ProduceResponse).Responses[0].PartitionResponses[0]
}

// FetchOne sends a fetch of one partition and returns its result.
func (p *Peer) FetchOne(version int16, req *message.FetchRequest) message.FetchResponsePartition {
	p.T.Helper()
	resp := p.Send(kafka.KeyFetch, version, req).Message.(*message.FetchResponse)
	if resp.ErrorCode != kafka.NoError || len(resp.Responses) != 1 || len(resp.Responses[0].Partitions) != 1 {
		p.T.Fatalf("fetch v%d: %+v", version, resp)
	}
	return resp.Responses[0].Partitions[0]
}

// Many builds a slice of n elements from their indexes.
func Many[T any](n int, element func(i int) T) []T {
	all := make([]T, n)
	for i := range all {
		all[i] = element(i)
	}
	return all
}

// APIOf returns the versions and the messages of a known API.
func APIOf(key kafka.APIKey) message.API {
	api, _ := message.Lookup(key)
	return api
}
