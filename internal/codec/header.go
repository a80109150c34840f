package codec

import (
	"encoding/binary"

	"kaasd/internal/kafka"
)

// RequestHeader precedes every request body.
type RequestHeader struct {
	Key           kafka.APIKey
	Version       int16
	CorrelationID int32
	ClientID      string // empty if null
	HasClientID   bool
}

// Fields implements Message for header versions 1 and 2. The client ID is never a
// compact string.
func (h *RequestHeader) Fields(c *Cursor) {
	c.Int16("api_key", (*int16)(&h.Key), "request type")
	if c.trace != nil && c.err == nil {
		c.trace.annotate(h.Key.String())
	}
	c.Int16("api_version", &h.Version, "version of the request schema")
	c.Int32("correlation_id", &h.CorrelationID, "echoed in the response")
	c.optionalString("client_id", &h.ClientID, &h.HasClientID, "name chosen by the client; null is treated as empty")
	c.flexible = c.Version >= 2
}

// ResponseHeader precedes every response body.
type ResponseHeader struct {
	CorrelationID int32
}

// Fields implements Message for header versions 0 and 1.
func (h *ResponseHeader) Fields(c *Cursor) {
	c.Int32("correlation_id", &h.CorrelationID, "copied from the request")
	c.flexible = c.Version >= 1
}

// ParseHeader reads the header of a request frame, without its size prefix:
// version 2 when flexible, else version 1. The body is a slice of the frame.
// On an error the header holds the fields before the bad one.
func ParseHeader(frame []byte, flexible bool) (h RequestHeader, body []byte, err error) {
	c := newCursor(decoding, headerVersion(flexible, 1), false)
	defer c.free()
	c.buf, c.budget = frame, len(frame)
	walk(c, &c.request)
	return c.request, frame[c.off:], c.failure()
}

// ParseResponseHeader reads the header of a response frame, without its size
// prefix: version 1 when flexible, else version 0.
func ParseResponseHeader(frame []byte, flexible bool) (h ResponseHeader, body []byte, err error) {
	c := newCursor(decoding, headerVersion(flexible, 0), false)
	defer c.free()
	c.buf = frame
	walk(c, &c.response)
	return c.response, frame[c.off:], c.failure()
}

func headerVersion(flexible bool, plain int16) int16 {
	if flexible {
		return plain + 1
	}
	return plain
}

// PeekKey reads the API key and version at the start of a request frame.
func PeekKey(head []byte) (kafka.APIKey, int16, bool) {
	if len(head) < 4 {
		return 0, 0, false
	}
	return kafka.APIKey(binary.BigEndian.Uint16(head)), int16(binary.BigEndian.Uint16(head[2:])), true
}

// clientIDOffset is the position of the client ID's length in a request header.
const clientIDOffset = 8

// PeekClientID returns the client ID from the start of a request frame, truncated if
// head ends inside it. A null ID is returned as empty.
func PeekClientID(head []byte) ([]byte, bool) {
	if len(head) < clientIDOffset+2 {
		return nil, false
	}
	length, rest := int16(binary.BigEndian.Uint16(head[clientIDOffset:])), head[clientIDOffset+2:]
	return rest[:min(max(int(length), 0), len(rest))], true
}

// PeekAfterClientID returns what follows the client ID in the start of a request frame.
func PeekAfterClientID(head []byte) []byte {
	id, ok := PeekClientID(head)
	if !ok {
		return nil
	}
	return head[clientIDOffset+2+len(id):]
}
