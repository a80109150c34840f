package integration

import (
	"bytes"
	"encoding/binary"
	"testing"

	"kaasd/internal/broker/brokertest"
)

// Buffers grow with the bytes received, not with the frame's length prefix.
func TestLengthPrefixDoesNotAllocate(t *testing.T) {
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	for name, c := range map[string]struct {
		address string
		frame   []byte
	}{
		"100 MiB of Produce":                       {b.Plain, append(lengthPrefix(100<<20), header(0, 9)...)},
		"4 MiB of Metadata":                        {b.Plain, append(lengthPrefix(4<<20), header(3, 1)...)},
		"500 KiB before authentication":            {b.SASL, append(lengthPrefix(500<<10), header(17, 1)...)},
		"500 KiB with an unknown API key":          {b.SASL, append(lengthPrefix(500<<10), header(500, 1)...)},
		"2 GiB, above the limit":                   {b.Plain, append(lengthPrefix(1<<31-1), header(0, 9)...)},
		"600 KiB, above the unauthenticated limit": {b.SASL, append(lengthPrefix(600<<10), header(18, 3)...)},
	} {
		t.Run(name, func(t *testing.T) {
			open := make([]*rawClient, 100)
			cost := allocatedBytes(func() {
				for i := range open {
					open[i] = dial(t, c.address)
					open[i].writeRaw(c.frame)
				}
				client.expectServed(t)
				for _, p := range open {
					p.drain()
				}
			})
			if cost > 32<<20 {
				t.Errorf("100 connections allocated %d MiB, want at most 32", cost>>20)
			}
			client.expectServed(t)
		})
	}
}

// Allocation is bounded by a multiple of the frame size, whatever array lengths the
// frame declares. A frame above its API's size limit is not buffered at all.
func TestArrayLengthAllocationIsBounded(t *testing.T) {
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	const count = 1 << 20
	missingNames := append(binary.BigEndian.AppendUint32(nil, count), make([]byte, count)...) // as many names as bytes
	shortNames := append(binary.AppendUvarint([]byte{0}, count), bytes.Repeat([]byte{2, 'a'}, count)...)
	for name, c := range map[string]struct {
		frame []byte
		times int // allowed allocation, as a multiple of the frame size
	}{
		"missing names":    {framed(header(3, 1), missingNames), 2},
		"one-letter names": {framed(header(3, 12), shortNames), 16},
		"8 MiB of names":   {framed(header(3, 1), binary.BigEndian.AppendUint32(nil, 8*count), make([]byte, 8*count)), 0},
		"header tag count": {framed(header(18, 3), hugeCompactLength), 0},
		"body tag count":   {framed(header(18, 3), []byte{0, 2, 'a', 2, '1'}, hugeCompactLength), 0},
	} {
		t.Run(name, func(t *testing.T) {
			p := dial(t, b.Plain)
			cost := allocatedBytes(func() {
				_, _ = p.Write(c.frame) // the broker may close the connection mid-write
				p.expectClosed()
			})
			const slack = 1 << 20 // allowance for background work
			if limit := int64(c.times*len(c.frame) + slack); cost > limit {
				t.Errorf("a %d-byte frame allocated %d bytes, want at most %d", len(c.frame), cost, limit)
			}
			client.expectServed(t)
		})
	}
}
