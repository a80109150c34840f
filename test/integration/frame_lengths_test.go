package integration

import (
	"slices"
	"testing"

	"kaasd/internal/broker/brokertest"
)

// hugeLengthFrames returns tiny frames that declare a huge array or string. A decoder
// that trusts the array length allocates gigabytes.
func hugeLengthFrames(t *testing.T) map[string][]byte {
	return map[string][]byte{
		"Metadata":                     unhex(t, "0000000f"+"0003"+"0001"+"00000001"+"0001"+"61"+"7fffffff"),
		"compact Metadata":             framed(header(3, 12), []byte{0}, hugeCompactLength),
		"Produce":                      framed(header(0, 3), []byte{0xff, 0xff, 0, 1, 0, 0, 0, 0}, hugeLength),
		"compact Produce":              framed(header(0, 9), []byte{0, 0, 0, 1, 0, 0, 0, 0}, hugeCompactLength),
		"Produce records":              framed(header(0, 3), []byte{0xff, 0xff, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, 't', 0, 0, 0, 1, 0, 0, 0, 0}, hugeLength),
		"Fetch":                        framed(header(1, 4), make([]byte, 17), hugeLength),
		"compact Fetch":                framed(header(1, 12), []byte{0}, make([]byte, 25), hugeCompactLength),
		"AlterClientQuotas":            framed(header(49, 0), hugeLength),
		"compact AlterClientQuotas":    framed(header(49, 1), []byte{0}, hugeCompactLength),
		"DescribeClientQuotas":         framed(header(48, 0), hugeLength),
		"compact DescribeClientQuotas": framed(header(48, 1), []byte{0}, hugeCompactLength),
		"JoinGroup":                    framed(header(11, 0), []byte{0, 1, 'g', 0, 0, 0x27, 0x10, 0, 0, 0, 1, 'c'}, hugeLength),
		"JoinGroup group ID":           framed(header(11, 0), []byte{0x7f, 0xff}),
		"compact JoinGroup":            framed(header(11, 9), []byte{0, 2, 'g', 0, 0, 0x27, 0x10, 0, 0, 0x27, 0x10, 1, 0, 2, 'c'}, hugeCompactLength),
		"OffsetCommit":                 framed(header(8, 2), []byte{0, 1, 'g', 0xff, 0xff, 0xff, 0xff, 0, 0}, make([]byte, 8), hugeLength),
		"SaslHandshake":                framed(header(17, 1), []byte{0x7f, 0xff}),
	}
}

// Each frame closes its connection, allocates little and retains nothing.
func TestHugeLengthsAllocateLittle(t *testing.T) {
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	before := memoryInUse()
	for name, frame := range hugeLengthFrames(t) {
		cost := allocatedBytes(func() {
			for range 3 {
				var open []*rawClient
				for range 21 {
					p := dial(t, b.Plain)
					p.writeRaw(frame)
					open = append(open, p)
				}
				for _, p := range open {
					if err := p.waitClosed(); err != nil {
						t.Errorf("%s: %v", name, err)
					}
					_ = p.Close()
				}
			}
		})
		if cost > 63*64<<10 {
			t.Errorf("%s: 63 frames of %d bytes allocated %d bytes", name, len(frame), cost)
		}
	}
	client.expectServed(t)
	if grown := memoryInUse() - before; grown > 10<<20 {
		t.Errorf("memory in use grew by %d bytes", grown)
	}
}

// An invalid length prefix closes the connection immediately. A connection with an
// incomplete frame is released when the client disconnects.
func TestInvalidAndIncompleteFrames(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	for _, start := range [][]byte{
		lengthPrefix(100<<20 + 1), {0xff, 0xff, 0xff, 0xff}, lengthPrefix(0), lengthPrefix(1<<31 - 1), []byte("GET / HTTP/1.1\r\n\r\n"), []byte("\x16\x03\x01\x02\x00\x01"),
	} {
		for _, address := range []string{b.Plain, b.SASL} {
			p := dial(t, address)
			p.writeRaw(start)
			p.expectClosed()
		}
	}
	if got := scrape(t, b).sum("kaasd_bad_frames_total"); got != 12 {
		t.Errorf("%v bad frames were counted, want 12", got)
	}
	for _, start := range [][]byte{{0, 0, 0}, lengthPrefix(20), slices.Concat(lengthPrefix(100<<20), header(0, 9))} {
		p := dial(t, b.Plain)
		p.writeRaw(start)
		p.drain()
		_ = p.Close()
	}
	awaitSingleConnection(t, b)
	client.expectServed(t)
}
