package integration

import (
	"encoding/binary"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/test/soak"
)

// memoryInUse returns the bytes of heap and stack in use. It measures the whole process,
// so callers must not be parallel tests.
func memoryInUse() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapInuse + m.StackInuse)
}

// allocatedBytes returns the bytes allocated while f runs. It measures the whole
// process, so callers must not be parallel tests.
func allocatedBytes(f func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

// awaitSingleConnection waits until only the healthyClient is connected.
func awaitSingleConnection(t *testing.T, b *brokertest.Broker) {
	t.Helper()
	eventually(t, "one connection remains", func() bool { return scrape(t, b).sum("kaasd_connections") == 1 })
}

// Silent connections and incomplete frames use little memory. The bound includes the
// client side.
func TestSilentConnectionsUseLittleMemory(t *testing.T) {
	b := brokertest.Start(t)
	before := memoryInUse()
	const n = 600
	var open []*rawClient
	for i := range n {
		p := dial(t, []string{b.Plain, b.SASL}[i%2])
		switch i % 3 {
		case 1:
			p.writeRaw(lengthPrefix(100_000))
		case 2:
			p.writeRaw(append(lengthPrefix(100_000), header(18, 0)...))
		}
		open = append(open, p)
	}
	eventually(t, "all connections are accepted", func() bool { return scrape(t, b).sum("kaasd_connections") == n })
	if each := (memoryInUse() - before) / n; each > 40<<10 {
		t.Errorf("each connection uses %d bytes, want at most 40 KiB", each)
	}
	for _, p := range open {
		p.drain()
	}
	newHealthyClient(t, b).expectServed(t)
	awaitSingleConnection(t, b)
}

func TestConnectionChurnLeaksNothing(t *testing.T) {
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	before, running := memoryInUse(), runtime.NumGoroutine()
	for i := range 1000 {
		p := dial(t, []string{b.Plain, b.SASL}[i%2])
		if i%3 == 0 {
			p.writeRaw(lengthPrefix(1 << 20)[:1+i%4])
		}
		_ = p.Close()
	}
	awaitSingleConnection(t, b)
	client.expectServed(t)
	eventually(t, "the connection goroutines exit", func() bool { return runtime.NumGoroutine() <= running+5 })
	if grown := memoryInUse() - before; grown > 16<<20 {
		t.Errorf("memory in use grew by %d bytes", grown)
	}
}

// Request memory held by stalled frames is reclaimed when another client needs it.
func TestStalledFramesDoNotBlockOtherClients(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.Network.RequestMemory = 4 << 20 })
	client := newHealthyClient(t, b)
	for i := range 60 {
		begun := append(lengthPrefix([]uint32{250 << 10, 90 << 20}[i%2]), header(0, 9)...)
		dial(t, b.Plain).writeRaw(append(begun, make([]byte, 2000)...))
	}
	for range 10 {
		result, _ := client.produce("healthy", batch(60<<10))
		if result.ErrorCode != kafka.NoError || result.BaseOffset != client.next {
			t.Fatalf("got offset %d, %s; want %d", result.BaseOffset, result.ErrorCode, client.next)
		}
		client.next++
	}
	client.expectServed(t)
}

func TestUnreadResponsesUseLittleMemory(t *testing.T) {
	b := brokertest.Start(t, withTempDataDir(t))
	client := newHealthyClient(t, b)
	client.newTopic("large")
	large := batch(900 << 10)
	for range 20 {
		client.mustProduce("large", large)
	}
	before := memoryInUse()
	for range 40 {
		p := dial(t, b.Plain)
		for range 3 {
			p.send(12, fetchRequest("large", 0))
		}
	}
	client.expectServed(t)
	if grown := memoryInUse() - before; grown > 32<<20 {
		t.Errorf("%d MB of unread responses use %d bytes of memory", 40*3*18, grown)
	}
	client.expectServed(t)
}

// futureCompressedBatch returns a small batch that decompresses to size bytes. Its
// timestamp is a year ahead, so validation must read the records.
func futureCompressedBatch(c record.Codec, size int) record.Batch {
	return record.NewBuilder(c).Add(time.Now().Add(365*24*time.Hour).UnixMilli(), nil, make([]byte, size)).Batch()
}

// Concurrent validation of highly compressed batches uses bounded memory.
func TestCompressionBombs(t *testing.T) {
	soak.RacedInSoak(t)
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	connections := repetitions(2, 8)
	for codec, size := range map[record.Codec]int{record.Gzip: 60 << 20, record.Snappy: 8 << 20, record.LZ4: 60 << 20, record.Zstd: 60 << 20} {
		t.Run(codec.String(), func(t *testing.T) {
			size := scaled(size)
			frame := client.frame(9, produceRequest("healthy", -1, futureCompressedBatch(codec, size)))
			cost := allocatedBytes(func() {
				var all sync.WaitGroup
				for range connections {
					p := dial(t, b.Plain)
					p.writeRaw(frame)
					all.Go(func() {
						if _, err := p.tryReadFrame(); err != nil {
							t.Error(err)
						}
					})
				}
				all.Wait()
			})
			if limit := int64(connections * 36 << 20); cost > limit {
				t.Errorf("%d batches of %d MiB uncompressed allocated %d MiB", connections, size>>20, cost>>20)
			}
			client.expectServed(t)
		})
	}
	if got := scrape(t, b).sum("kaasd_request_errors_total", "error", "INVALID_TIMESTAMP"); got != float64(4*connections) {
		t.Errorf("INVALID_TIMESTAMP errors = %v, want %d", got, 4*connections)
	}
}

// A timestamp lookup does not decompress a whole batch into memory.
func TestListOffsetsStreamsCompressedBatch(t *testing.T) {
	soak.RacedInSoak(t)
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	client.newTopic("bomb")
	now := time.Now().UnixMilli()
	client.mustProduce("bomb", record.NewBuilder(record.Zstd).Add(now, nil, nil).Add(now+10, nil, make([]byte, scaled(100<<20))).Batch())
	lookups := repetitions(1, 4)
	cost := allocatedBytes(func() {
		for range lookups {
			got := call[message.ListOffsetsResponse](client.rawClient, 6, &message.ListOffsetsRequest{ReplicaID: -1, Topics: []message.ListOffsetsTopic{{
				Name: "bomb", Partitions: []message.ListOffsetsPartition{{CurrentLeaderEpoch: -1, Timestamp: now + 5}},
			}}}).Topics[0].Partitions[0]
			if got.ErrorCode != kafka.NoError || got.Offset != 1 {
				t.Fatalf("got offset %d, %s", got.Offset, got.ErrorCode)
			}
		}
	})
	if cost > int64(lookups)*40<<20 {
		t.Errorf("%d lookups allocated %d MiB, want at most 40 each", lookups, cost>>20)
	}
	client.expectServed(t)
}

func TestLargeRequestAllocationIsBounded(t *testing.T) {
	b := brokertest.Start(t)
	client := newHealthyClient(t, b)
	const bytes = 7 << 20 // the limit is 8 MiB
	// zeros declares one array element per elementSize bytes of a zero-filled body.
	zeros := func(head []byte, elementSize uint32) []byte {
		return framed(head, binary.BigEndian.AppendUint32(nil, bytes/elementSize), make([]byte, bytes))
	}
	for name, frame := range map[string][]byte{
		"topics":               zeros(header(19, 2), 1),
		"topics that fit":      zeros(header(19, 2), 16),
		"batches":              zeros(append(header(0, 3), 0xff, 0xff, 0, 1, 0, 0, 0, 0), 1),
		"batches that fit":     zeros(append(header(0, 3), 0xff, 0xff, 0, 1, 0, 0, 0, 0), 6),
		"names":                zeros(header(3, 1), 1),
		"names that fit":       zeros(header(3, 1), 2),
		"resources that fit":   zeros(header(32, 1), 7),
		"DescribeClientQuotas": framed(header(48, 1), []byte{0}, binary.AppendUvarint(nil, bytes), slices.Repeat([]byte{1}, bytes)),
	} {
		t.Run(name, func(t *testing.T) {
			p := dial(t, b.Plain)
			cost := allocatedBytes(func() {
				p.writeRaw(frame)
				p.drain()
			})
			// Growing the read buffer allocates twice the frame size. Decoding may
			// allocate the frame size plus 8 MiB.
			if cost > 12<<20+4*bytes {
				t.Errorf("a %d MiB frame allocated %d MiB", bytes>>20, cost>>20)
			}
			client.expectServed(t)
		})
	}
}

// A token near the unauthenticated frame limit allocates a small multiple of its size.
func TestLargeSASLTokenAllocationIsBounded(t *testing.T) {
	b := brokertest.Start(t, withCredentials(t, credentials(t, account{name: "alice", password: "secret"})))
	client := newHealthyClient(t, b)
	const bytes = 400 << 10
	for name, token := range map[string][]byte{
		"zeros":         make([]byte, bytes),
		"long username": []byte("\x00" + strings.Repeat("n", bytes) + "\x00p"),
		"long password": []byte("\x00alice\x00" + strings.Repeat("p", bytes)),
	} {
		t.Run(name, func(t *testing.T) {
			cost := allocatedBytes(func() {
				p := dial(t, b.SASL)
				call[message.SaslHandshakeResponse](p, 1, &message.SaslHandshakeRequest{Mechanism: "PLAIN"})
				p.writeRaw(p.frame(2, &message.SaslAuthenticateRequest{AuthBytes: token}))
				p.drain()
			})
			if cost > 16*bytes {
				t.Errorf("a %d-byte token allocated %d bytes", len(token), cost)
			}
			client.expectServed(t)
		})
	}
	dialAs(t, b.SASL, "alice", "secret").versions()
}
