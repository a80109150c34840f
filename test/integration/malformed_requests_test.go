package integration

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// healthyClient is a well-behaved client that must be unaffected by bad input on other
// connections.
type healthyClient struct {
	*rawClient
	next int64
}

func newHealthyClient(t *testing.T, b *brokertest.Broker) *healthyClient {
	t.Helper()
	p := dial(t, b.Plain)
	p.newTopic("healthy")
	return &healthyClient{rawClient: p}
}

// expectServed produces a record and fetches it on the client's original connection.
func (c *healthyClient) expectServed(t *testing.T) {
	t.Helper()
	c.t = t
	result, _ := c.produce("healthy", batch(100))
	if result.ErrorCode != kafka.NoError || result.BaseOffset != c.next {
		t.Fatalf("healthy client: got offset %d, %s; want %d", result.BaseOffset, result.ErrorCode, c.next)
	}
	fetched := call[message.FetchResponse](c.rawClient, 12, fetchRequest("healthy", c.next))
	if all := batches(t, fetched.Responses[0].Partitions[0].Records.Bytes); len(all) != 1 || all[0].BaseOffset() != c.next {
		t.Fatalf("healthy client: got %d batches at offset %d, want 1", len(all), c.next)
	}
	c.next++
}

// framed concatenates parts and prepends the length prefix.
func framed(parts ...[]byte) []byte {
	body := slices.Concat(parts...)
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

// header returns a v1 request header with correlation ID 7 and client ID "abc". Append a
// zero byte (no tagged fields) for a v2 header.
func header(key, version int16) []byte {
	h := binary.BigEndian.AppendUint16(nil, uint16(key))
	h = binary.BigEndian.AppendUint16(h, uint16(version))
	return append(h, 0, 0, 0, 7, 0, 3, 'a', 'b', 'c')
}

func lengthPrefix(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }

// Array lengths that exceed any frame, in the classic and compact encodings.
var hugeLength, hugeCompactLength = []byte{0x7f, 0xff, 0xff, 0xff}, []byte{0xff, 0xff, 0xff, 0xff, 0x0f}

// A malformed frame gets no response and does not affect other connections.
func TestMalformedFramesCloseConnection(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	zeros := make([]byte, 64)
	for _, c := range []struct {
		name  string
		bytes []byte
		sasl  bool // send to the SASL listener
	}{
		{"HTTP", []byte("GET / HTTP/1.1\r\nHost: kaasd\r\n\r\n"), false},
		{"HTTP before authentication", []byte("GET / HTTP/1.1\r\nHost: kaasd\r\n\r\n"), true},
		{"TLS", []byte("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03 and so on"), false},
		{"SSH", []byte("SSH-2.0-OpenSSH_9.9\r\n"), false},
		{"size -1", bytes.Repeat([]byte{0xff}, 20), false},
		{"size 0", lengthPrefix(0), false},
		{"size 2 GiB", lengthPrefix(1<<31 - 1), false},
		{"size 2 GiB before authentication", lengthPrefix(1<<31 - 1), true},
		{"size 100 MiB before authentication", lengthPrefix(100 << 20), true},
		{"size 600 KiB before authentication", append(lengthPrefix(600<<10), header(18, 3)...), true},
		{"truncated header", framed([]byte{0, 18, 0}), false},
		{"client ID longer than the frame", framed([]byte{0, 3, 0, 1, 0, 0, 0, 1, 0x7f, 0xff}), false},
		{"unknown key", framed(header(120, 0), zeros), false},
		{"large key", framed(header(500, 0), zeros), false},
		{"a negative key", framed(header(-1, 0), zeros), false},
		{"inter-broker API", framed(header(4, 0), zeros), false},
		{"controller API", framed(header(56, 0), zeros), false},
		{"Produce 2", framed(header(0, 2), zeros), false},
		{"Produce 14", framed(header(0, 14), zeros), false},
		{"Fetch 3", framed(header(1, 3), zeros), false},
		{"Metadata 14", framed(header(3, 14), zeros), false},
		{"Metadata -1", framed(header(3, -1), zeros), false},
		{"AlterClientQuotas 2", framed(header(49, 2), zeros), false},
		{"Metadata topic count", framed(header(3, 1), hugeLength), false},
		{"compact Metadata topic count", framed(header(3, 12), []byte{0}, hugeCompactLength), false},
		{"Produce topic count", framed(header(0, 3), []byte{0xff, 0xff, 0, 1, 0, 0, 0, 0}, hugeLength), false},
		{"Fetch topic count", framed(header(1, 4), make([]byte, 17), hugeLength), false},
		{"AlterClientQuotas entry count", framed(header(49, 1), []byte{0}, hugeCompactLength), false},
		{"DescribeClientQuotas component count", framed(header(48, 1), []byte{0}, hugeCompactLength), false},
		{"header tag count", framed(header(18, 3), hugeCompactLength), false},
		{"header tag count before authentication", framed(header(18, 3), hugeCompactLength), true},
		{"body tag count", framed(header(18, 3), []byte{0, 2, 'a', 2, '1'}, hugeCompactLength), false},
		{"unterminated varint", framed(header(18, 3), bytes.Repeat([]byte{0x80}, 20)), false},
		{"Metadata before authentication", framed(header(3, 1), []byte{0, 0, 0, 0}), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			address := b.Plain
			if c.sasl {
				address = b.SASL
			}
			p := dial(t, address)
			p.writeRaw(c.bytes)
			p.expectClosed()
			client.expectServed(t)
		})
	}
	if got := scrape(t, b).sum("kaasd_bad_frames_total"); got == 0 {
		t.Error("no bad frame was counted")
	}
	if got := scrape(t, b).sum("kaasd_unsupported_requests_total"); got != 11 {
		t.Errorf("kaasd_unsupported_requests_total = %v, want 11", got)
	}
}

// The broker survives a valid header with a random body in every API and version.
func TestRandomBodies(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	random := rand.New(rand.NewPCG(1, 2))
	for _, api := range message.APIs() {
		for version := api.Min; version <= api.Max; version++ {
			p := dial(t, b.Plain)
			body := make([]byte, random.IntN(200))
			for i := range body {
				body[i] = byte(random.Uint32())
			}
			p.writeRaw(framed(header(int16(api.Key), version), []byte{0}, body))
			p.drain()
		}
	}
	client.expectServed(t)
}

// The idle timeout applies to silent connections and to incomplete frames.
func TestIdleConnectionsAreClosed(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.Network.IdleTimeout = 100 * ms })
	for _, start := range [][]byte{nil, {0}, lengthPrefix(100), framed(header(18, 0))[:10], append(lengthPrefix(100_000), header(18, 0)...)} {
		for _, address := range []string{b.Plain, b.SASL} {
			p := dial(t, address)
			p.writeRaw(start)
			p.expectClosed()
		}
	}
}

// Connections above the limit are closed and counted. Existing ones stay open.
func TestConnectionLimits(t *testing.T) {
	t.Parallel()
	for name, limit := range map[string]func(*broker.Config){
		"total":       func(c *broker.Config) { c.Properties["max.connections"] = "3" },
		"per address": func(c *broker.Config) { c.Properties["max.connections.per.ip"] = "3" },
	} {
		t.Run(name, func(t *testing.T) {
			b := brokertest.Start(t, limit)
			client := newHealthyClient(t, b)
			others := []*rawClient{dial(t, b.Plain), dial(t, b.Plain)}
			for _, p := range others {
				p.versions()
			}
			dial(t, b.Plain).expectClosed()
			client.expectServed(t)
			if got := scrape(t, b).sum("kaasd_connections_rejected_total", "reason", "limit"); got != 1 {
				t.Errorf("rejected connections = %v, want 1", got)
			}
			_ = others[0].Close()
			eventually(t, "a new connection is accepted", func() bool {
				p := dial(t, b.Plain)
				defer func() { _ = p.Close() }()
				p.writeRaw(p.frame(0, &message.ApiVersionsRequest{}))
				if err := p.SetReadDeadline(time.Now().Add(waitTimeout)); err != nil {
					t.Fatal(err)
				}
				_, err := p.Read(make([]byte, 1))
				return err == nil
			})
		})
	}
}

// Valid requests with a few mutated bytes never cause UNKNOWN_SERVER_ERROR.
func TestMutatedRequests(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	random := rand.New(rand.NewPCG(5, 6))
	edges := []byte{0, 1, 2, 3, 0x7f, 0x80, 0xfe, 0xff}
	for range repetitions(5, 20) {
		for _, api := range message.APIs() {
			version := api.Min + int16(random.IntN(int(api.Max-api.Min)+1))
			req := api.NewRequest()
			codec.Fill(version, api.IsFlexible(version), batch(10), req)
			p := dial(t, b.Plain)
			frame := p.frame(version, req)
			for body := frame[18:]; len(body) > 0 && random.IntN(4) > 0; {
				body[random.IntN(len(body))] = edges[random.IntN(len(edges))]
			}
			p.writeRaw(frame)
			p.drain()
		}
	}
	client.expectServed(t)
	if got := scrape(t, b).sum("kaasd_request_errors_total", "error", "UNKNOWN_SERVER_ERROR"); got != 0 {
		t.Errorf("UNKNOWN_SERVER_ERROR responses = %v, want 0", got)
	}
}
