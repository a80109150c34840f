package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ProduceError is RequestError for the result of producing r, with the broker's message.
func (c *Cluster) ProduceError(request string, r *kgo.Record, err error) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return NeedsWrite(c.rejection(request, code, c.produceErrors.find(r.Partition, code).message), r.Topic)
	}
	return c.RequestError(request, err)
}

// RejectedIndex returns the index of the invalid record in the batch that failed r with err.
// It is 0 if the broker names none.
func (c *Cluster) RejectedIndex(r *kgo.Record, err error) int {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return c.produceErrors.find(r.Partition, code).index
	}
	return 0
}

// StallCause describes the response or failed connection that a producer is retrying, or returns "".
func (c *Cluster) StallCause() string {
	e := c.produceErrors
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.retried != "" {
		return "the last response was " + e.retried
	}
	return strings.Join(slices.Sorted(maps.Values(e.unreachable)), "; ")
}

// unconnected returns the addresses, other than the bootstrap servers, whose last connection has failed or
// is not ready yet.
func (c *Cluster) unconnected() string {
	e := c.produceErrors
	if e == nil {
		return ""
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	bootstrap := strings.Split(c.Address, ",")
	isBootstrap := func(address string) bool { return slices.Contains(bootstrap, address) }
	return strings.Join(slices.DeleteFunc(slices.Sorted(maps.Keys(e.dialed)), isBootstrap), ", ")
}

// produceErrors keeps the messages of Produce responses. franz-go drops them and has no hook for
// responses, so they are read from the connection. A command produces to one topic.
type produceErrors struct {
	mu          sync.Mutex
	first       map[produceErrorKey]produceError
	retried     string           // cleared by an acknowledgement
	unreachable map[int32]string // by node ID; cleared by a connection to that broker
	dialed      map[string]bool  // by address; likewise
}

var _ kgo.HookBrokerConnect = (*produceErrors)(nil)

// OnBrokerConnect keeps the errors of connections to advertised addresses, which franz-go retries silently.
func (e *produceErrors) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	address := net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))
	isBootstrap := broker.NodeID < 0
	e.mu.Lock()
	defer e.mu.Unlock()
	if err == nil || isBootstrap {
		delete(e.dialed, address)
		delete(e.unreachable, broker.NodeID)
		return
	}
	if errors.Is(err, context.Canceled) {
		return
	}
	e.unreachable[broker.NodeID] = fmt.Sprintf("cannot reach broker %d at its advertised address %s: %v (see advertised.listeners)",
		broker.NodeID, address, err)
	if !isDialError(err) && (isDisconnect(err) || isTimeout(err)) {
		e.unreachable[broker.NodeID] += "; " + LimitHint
	}
}

type produceErrorKey struct {
	partition int32
	code      int16
}

type produceError struct {
	message string
	index   int // of the first invalid record in the batch
}

func (e *produceErrors) find(partition int32, code *kerr.Error) produceError {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.first[produceErrorKey{partition, code.Code}]
}

func (e *produceErrors) add(p kmsg.ProduceResponseTopicPartition) {
	e.mu.Lock()
	defer e.mu.Unlock()
	code := kerr.TypedErrorForCode(p.ErrorCode)
	if code == nil {
		e.retried = ""
		return
	}
	found := produceError{message: *cmp.Or(p.ErrorMessage, new(""))}
	if len(p.ErrorRecords) > 0 {
		record := p.ErrorRecords[0]
		found = produceError{*cmp.Or(record.ErrorMessage, &found.message), max(int(record.RelativeOffset), 0)}
	}
	if code.Retriable {
		e.retried = fmt.Sprintf("%s: %s", code.Message, cmp.Or(found.message, code.Description))
	}
	key := produceErrorKey{p.Partition, code.Code}
	if _, ok := e.first[key]; !ok {
		e.first[key] = found
	}
}

func newProduceErrors() *produceErrors {
	return &produceErrors{
		first: map[produceErrorKey]produceError{}, unreachable: map[int32]string{}, dialed: map[string]bool{},
	}
}

// dialer returns the option for connections that report to e. They use TLS unless config is nil.
func (e *produceErrors) dialer(config *tls.Config, announced *throttles) kgo.Opt {
	plain := &net.Dialer{Timeout: 2 * timeout}
	dial := plain.DialContext
	if config != nil {
		dial = (&tls.Dialer{NetDialer: plain, Config: config}).DialContext
	}
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		e.mu.Lock()
		e.dialed[address] = true
		e.mu.Unlock()
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &observedConn{Conn: throttledConn{conn, announced}, errors: e}, nil
	})
}

// responseHeaderBytes covers the size and the correlation ID of a response.
const responseHeaderBytes = 8

// observedConn decodes the Produce responses that pass through it, and changes nothing.
type observedConn struct {
	net.Conn
	errors   *produceErrors
	versions sync.Map // of the Produce requests that await a response, by correlation ID

	// Only Read uses these.
	header    []byte // of the current response
	remaining int    // bytes of its body
	produce   *kmsg.ProduceResponse
	body      []byte // only if it is a Produce response
}

// Write relies on franz-go writing each request with one call.
func (c *observedConn) Write(b []byte) (int, error) {
	if len(b) >= 12 && kmsg.Key(binary.BigEndian.Uint16(b[4:])) == kmsg.Produce {
		c.versions.Store(binary.BigEndian.Uint32(b[8:]), int16(binary.BigEndian.Uint16(b[6:])))
	}
	return c.Conn.Write(b)
}

func (c *observedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	for data := b[:n]; len(data) > 0; {
		if len(c.header) < responseHeaderBytes {
			data = c.readHeader(data)
		} else {
			data = c.readBody(data)
		}
	}
	return n, err
}

func (c *observedConn) readHeader(data []byte) (rest []byte) {
	n := min(responseHeaderBytes-len(c.header), len(data))
	c.header = append(c.header, data[:n]...)
	if len(c.header) < responseHeaderBytes {
		return nil
	}
	c.remaining = max(int(int32(binary.BigEndian.Uint32(c.header)))-4, 0)
	c.produce = nil
	if version, ok := c.versions.LoadAndDelete(binary.BigEndian.Uint32(c.header[4:])); ok {
		c.produce = &kmsg.ProduceResponse{Version: version.(int16)}
	}
	return data[n:]
}

func (c *observedConn) readBody(data []byte) (rest []byte) {
	n := min(c.remaining, len(data))
	c.remaining -= n
	if c.produce != nil {
		c.body = append(c.body, data[:n]...)
	}
	if c.remaining == 0 {
		c.decode()
		c.header = c.header[:0]
		c.body = c.body[:0]
	}
	return data[n:]
}

func (c *observedConn) decode() {
	if c.produce == nil || len(c.body) == 0 {
		return
	}
	body := c.body
	if c.produce.IsFlexible() {
		body = body[1:] // the header's tagged fields, of which the protocol defines none
	}
	if c.produce.ReadFrom(body) != nil {
		return // franz-go reports it
	}
	for _, topic := range c.produce.Topics {
		for _, partition := range topic.Partitions {
			c.errors.add(partition)
		}
	}
}
