package peer

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"time"

	"kaasd/internal/kafka"
)

const (
	pathPrefix     = "/v1/"
	maxBodyBytes   = 32 << 20
	defaultTimeout = 30 * time.Second
)

// ErrUnavailable means that a call got no response from its handler. The
// outcome is unknown.
var ErrUnavailable = errors.New("broker unavailable")

// Method is a call with its request and response types. Both must be plain data
// that encoding/gob can encode, of at most 32 MiB.
type Method[Req, Resp any] struct {
	Name string
}

// Handle makes the node serve the method with f, in place of any earlier
// handler. f runs concurrently, and its context ends when the caller gives up.
// A local call shares memory with its caller, so f must not modify the request
// or keep the response.
func (m Method[Req, Resp]) Handle(n *Node, f func(context.Context, Req) (Resp, error)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.handlers[m.Name] = handlerFunc[Req, Resp](f)
}

// Call runs the method on a broker, directly if that is this one. A handler's
// error keeps its Kafka code and message. If ctx has no deadline, the call ends
// after 30 seconds.
func (m Method[Req, Resp]) Call(ctx context.Context, n *Node, broker kafka.BrokerID, req Req) (Resp, error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultTimeout)
		defer cancel()
	}
	var resp Resp
	var err error
	if broker != n.self {
		err = n.call(ctx, broker, m.Name, &req, &resp)
	} else if f, ok := n.handler(m.Name).(handlerFunc[Req, Resp]); ok {
		resp, err = f(ctx, req)
	} else {
		err = fmt.Errorf("%w: no handler", ErrUnavailable)
	}
	if err != nil {
		var zero Resp
		return zero, fmt.Errorf("call %s on broker %d: %w", m.Name, broker, err)
	}
	return resp, nil
}

// handler serves a method's encoded requests.
type handler interface {
	serve(ctx context.Context, request []byte) (response []byte, err error)
}

func (n *Node) handler(method string) handler {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.handlers[method]
}

type handlerFunc[Req, Resp any] func(context.Context, Req) (Resp, error)

func (f handlerFunc[Req, Resp]) serve(ctx context.Context, request []byte) ([]byte, error) {
	var req Req
	if err := decode(request, &req); err != nil {
		return nil, err
	}
	resp, err := f(ctx, req)
	if err != nil {
		return nil, err
	}
	return encode(&resp)
}

func encode(v any) ([]byte, error) {
	var body bytes.Buffer
	if err := gob.NewEncoder(&body).Encode(v); err != nil {
		return nil, fmt.Errorf("encode %T: %w", v, err)
	}
	if body.Len() > maxBodyBytes {
		return nil, fmt.Errorf("encode %T: %d bytes exceed the maximum of %d", v, body.Len(), maxBodyBytes)
	}
	return body.Bytes(), nil
}

func decode(body []byte, v any) error {
	if err := gob.NewDecoder(bytes.NewReader(body)).Decode(v); err != nil {
		return fmt.Errorf("decode %T: %w", v, err)
	}
	return nil
}
