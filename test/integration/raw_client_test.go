package integration

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"reflect"
	"syscall"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// waitTimeout bounds every wait. It is generous so that a slow machine does not fail a
// test.
const waitTimeout = 30 * time.Second

// eventually polls condition until it is true, and fails the test after waitTimeout.
func eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(waitTimeout)
	for delay := 2 * ms; !condition(); delay = min(2*delay, 100*ms) {
		if time.Now().After(deadline) {
			t.Fatalf("waiting until %s: timed out after %v", what, waitTimeout)
		}
		time.Sleep(delay)
	}
}

// rawClient is a single connection that sends exactly the requests and versions a test
// specifies, without retries or client-side throttling.
type rawClient struct {
	t testing.TB
	net.Conn
	clientID     string
	nullClientID bool
	ioTimeout    time.Duration // bounds the write of a request, and the read of a response
	correlation  int32
	pending      []pendingRequest // requests awaiting a response, oldest first
}

type pendingRequest struct {
	api         message.API
	version     int16
	correlation int32
}

func dial(t testing.TB, address string) *rawClient {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return &rawClient{t: t, Conn: conn, clientID: "peer", ioTimeout: waitTimeout}
}

// apiOf returns the API that a request belongs to.
func apiOf(t testing.TB, m codec.Message) message.API {
	t.Helper()
	api, ok := apisByRequest[reflect.TypeOf(m)]
	if !ok {
		t.Fatalf("%T is not a request", m)
	}
	return api
}

var apisByRequest = func() map[reflect.Type]message.API {
	apis := map[reflect.Type]message.API{}
	for _, api := range message.APIs() {
		apis[reflect.TypeOf(api.NewRequest())] = api
	}
	return apis
}()

// send writes a request without waiting for the response. It returns the size that
// quotas charge: the frame without its length prefix.
func (p *rawClient) send(version int16, m codec.Message) int {
	p.t.Helper()
	frame := p.frame(version, m)
	api := apiOf(p.t, m)
	p.pending = append(p.pending, pendingRequest{api: api, version: version, correlation: p.correlation})
	p.writeRaw(frame)
	return len(frame) - 4
}

// frame encodes a request with the next correlation ID.
func (p *rawClient) frame(version int16, m codec.Message) []byte {
	p.t.Helper()
	p.correlation++
	api := apiOf(p.t, m)
	h := codec.RequestHeader{Key: api.Key, Version: version, CorrelationID: p.correlation, ClientID: p.clientID, HasClientID: !p.nullClientID}
	frame, err := codec.EncodeRequest(h, api.IsFlexible(version), m)
	if err != nil {
		p.t.Fatalf("encode %T version %d: %v", m, version, err)
	}
	return frame
}

// frameWithBody is like frame for a body that is already encoded.
func (p *rawClient) frameWithBody(api message.API, version int16, body []byte) []byte {
	p.t.Helper()
	p.correlation++
	h := codec.RequestHeader{Key: api.Key, Version: version, CorrelationID: p.correlation, ClientID: p.clientID, HasClientID: !p.nullClientID}
	head, err := codec.EncodeRequest(h, api.IsFlexible(version), noFields{})
	if err != nil {
		p.t.Fatalf("encode a header: %v", err)
	}
	if api.IsFlexible(version) {
		head = head[:len(head)-1] // drop the empty body's tagged fields
	}
	frame := append(head, body...)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

// noFields is an empty request body.
type noFields struct{}

func (noFields) Fields(*codec.Cursor) {}

func (p *rawClient) writeRaw(b []byte) {
	p.t.Helper()
	if err := p.SetWriteDeadline(time.Now().Add(p.ioTimeout)); err != nil {
		p.t.Fatal(err)
	}
	if _, err := p.Write(b); err != nil {
		p.t.Fatalf("write: %v", err)
	}
}

// expectNoResponse marks the last request as one without a response (acks=0).
func (p *rawClient) expectNoResponse() { p.pending = p.pending[:len(p.pending)-1] }

// read decodes the response to the oldest pending request into m.
func (p *rawClient) read(m codec.Message) {
	p.t.Helper()
	next := p.pending[0]
	p.pending = p.pending[1:]
	if want := reflect.TypeOf(next.api.NewResponse()); reflect.TypeOf(m) != want {
		p.t.Fatalf("the next response is a %v, not a %T", want, m)
	}
	body := p.readResponse(next.correlation)
	if next.api.FlexibleResponseHeader(next.version) {
		if body[0] != 0 {
			p.t.Fatalf("response header has %d tagged fields, want 0", body[0])
		}
		body = body[1:]
	}
	if err := codec.Decode(body, next.version, next.api.IsFlexible(next.version), m, math.MaxInt); err != nil {
		p.t.Fatalf("decode %T: %v", m, err)
	}
}

// readResponse reads a frame, checks its correlation ID and returns the rest.
func (p *rawClient) readResponse(correlation int32) []byte {
	p.t.Helper()
	frame := p.readFrame()
	if len(frame) < 4 {
		p.t.Fatalf("response has %d bytes, want at least 4", len(frame))
	}
	if got := int32(binary.BigEndian.Uint32(frame)); got != correlation {
		p.t.Fatalf("correlation ID = %d, want %d", got, correlation)
	}
	return frame[4:]
}

func (p *rawClient) readFrame() []byte {
	p.t.Helper()
	frame, err := p.tryReadFrame()
	if err != nil {
		p.t.Fatalf("read response: %v", err)
	}
	return frame
}

func (p *rawClient) tryReadFrame() ([]byte, error) {
	if err := p.SetReadDeadline(time.Now().Add(p.ioTimeout)); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(p, size[:]); err != nil {
		return nil, fmt.Errorf("read length prefix: %w", err)
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(p, frame); err != nil {
		return nil, fmt.Errorf("read %d-byte frame: %w", len(frame), err)
	}
	return frame, nil
}

// waitClosed returns nil if the broker closes the connection without sending more data.
func (p *rawClient) waitClosed() error {
	if err := p.SetReadDeadline(time.Now().Add(waitTimeout)); err != nil {
		return err
	}
	var one [1]byte
	switch n, err := p.Read(one[:]); {
	case n > 0:
		return fmt.Errorf("got byte %#x, want EOF", one[0])
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("the connection was still open after %v", waitTimeout)
	default:
		return err
	}
}

// expectClosed fails the test unless the broker closes the connection.
func (p *rawClient) expectClosed() {
	p.t.Helper()
	if err := p.waitClosed(); err != nil {
		p.t.Error(err)
	}
}

// call sends a request and returns its response.
func call[Resp any, M interface {
	*Resp
	codec.Message
}](p *rawClient, version int16, req codec.Message) *Resp {
	p.t.Helper()
	p.send(version, req)
	var resp Resp
	p.read(M(&resp))
	return &resp
}

// versions sends ApiVersions v0. Tests use it to check that a connection works.
func (p *rawClient) versions() *message.ApiVersionsResponse {
	p.t.Helper()
	return call[message.ApiVersionsResponse](p, 0, &message.ApiVersionsRequest{})
}

// flexibleVersions sends ApiVersions v4, whose response includes features.
func (p *rawClient) flexibleVersions() *message.ApiVersionsResponse {
	p.t.Helper()
	return call[message.ApiVersionsResponse](p, 4, &message.ApiVersionsRequest{ClientSoftwareName: "peer", ClientSoftwareVersion: "1"})
}

// newTopic creates a topic with one partition and returns its ID.
func (p *rawClient) newTopic(name string, configs ...message.CreateTopicsConfig) kafka.TopicID {
	p.t.Helper()
	resp := call[message.CreateTopicsResponse](p, 7, &message.CreateTopicsRequest{
		Topics:    []message.CreateTopicsTopic{{Name: name, NumPartitions: 1, ReplicationFactor: 1, Configs: configs}},
		TimeoutMs: 30_000,
	})
	if got := resp.Topics[0]; got.ErrorCode != kafka.NoError {
		p.t.Fatalf("create topic %s: %s", name, got.ErrorCode)
	}
	return resp.Topics[0].TopicID
}

// isReset reports whether the broker closed the connection with unread data.
func isReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// drain half-closes the connection and discards input until the broker closes it.
func (p *rawClient) drain() {
	p.t.Helper()
	_ = p.Conn.(*net.TCPConn).CloseWrite()
	if err := p.SetReadDeadline(time.Now().Add(waitTimeout)); err != nil {
		p.t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, p); err != nil && !isReset(err) {
		p.t.Fatalf("read to the end: %v", err)
	}
}
