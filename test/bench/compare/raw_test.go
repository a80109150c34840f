//go:build e2e

package compare

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
)

// These are the last versions without tagged fields.
const (
	produceVersion = 8
	fetchVersion   = 11
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// rawConn sends pre-encoded requests, so that the client costs as little as possible.
type rawConn struct {
	*harness.Conn
	latencies []time.Duration
}

func (br *broker) dial(timeout time.Duration) (*rawConn, error) {
	c, err := harness.Dial(br.address, timeout)
	if err != nil {
		return nil, err
	}
	c.ClientID = &br.clientID
	return &rawConn{Conn: c}, nil
}

// dialAs is dial, with TLS and a login if the workload has them.
func (t *target) dialAs(b *testing.B, env *environment, user string) *rawConn {
	if !t.workload.secure {
		c, err := t.dial(*length + harness.Timeout)
		check(b, err)
		return c
	}
	socket, err := tls.Dial("tcp", t.secureAddress, env.tls)
	check(b, err)
	check(b, socket.SetDeadline(time.Now().Add(*length+harness.Timeout)))
	c := &rawConn{Conn: harness.NewConn(socket)}
	mechanism := scram.Auth{User: user, Pass: user}.AsSha512Mechanism()
	check(b, c.RoundTrip(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism.Name()}, &kmsg.SASLHandshakeResponse{}))
	session, token, err := mechanism.Authenticate(b.Context(), t.secureAddress)
	check(b, err)
	for done := false; !done; {
		var resp kmsg.SASLAuthenticateResponse
		check(b, c.RoundTrip(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: token}, &resp))
		check(b, kerr.ErrorForCode(resp.ErrorCode))
		done, token, err = session.Challenge(resp.SASLAuthBytes)
		check(b, err)
	}
	return c
}

// newBatch encodes an uncompressed batch of at most size bytes.
func newBatch(size int) record.Batch {
	var values [][]byte
	// A record adds at most 10 bytes to its value.
	for n := range (size - record.HeaderSize) / (recordBytes + 10) {
		values = append(values, value(n, recordBytes))
	}
	batch, _ := encodeBatch(values, nil)
	return batch
}

// encodeBatch also returns the size of the records before compression. compressor may be
// nil.
func encodeBatch(values [][]byte, compressor kgo.Compressor) (encoded record.Batch, size int) {
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		Magic: 2, PartitionLeaderEpoch: -1, FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1,
		FirstSequence: -1, NumRecords: int32(len(values)), LastOffsetDelta: int32(len(values) - 1),
	}
	for i, v := range values {
		r := kmsg.Record{OffsetDelta: int32(i), Value: v}
		r.Length = int32(len(r.AppendTo(nil)) - 1) // a zero length takes one byte
		batch.Records = r.AppendTo(batch.Records)
	}
	size = len(batch.Records)
	if compressor != nil {
		compressed, codec := compressor.Compress(new(bytes.Buffer), batch.Records)
		batch.Records, batch.Attributes = compressed, int16(codec)
	}
	encoded = batch.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[8:], uint32(len(encoded)-record.LogOverhead))
	binary.BigEndian.PutUint32(encoded[17:], crc32.Checksum(encoded[21:], castagnoli))
	return encoded, size
}

// produceFrames returns one request for each partition. A wide one also has the batch for the next partitions.
func (t *target) produceFrames(batch []byte) (frames [][]byte) {
	for first := range t.workload.partitions {
		topic := kmsg.ProduceRequestTopic{Topic: t.topic}
		for i := range max(1, t.workload.width) {
			partition := (first + i) % t.workload.partitions
			topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: partition, Records: batch})
		}
		frames = append(frames, harness.Encode(&t.clientID, &kmsg.ProduceRequest{
			Version: produceVersion, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{topic},
		}))
	}
	return frames
}

// produce sends the frames that next returns, until it returns nil. It keeps up to
// window requests in flight and waits for all responses.
func (c *rawConn) produce(window int, next func(n int) []byte) error {
	var sent []time.Time
	for n := 0; ; n++ {
		frame := next(n)
		if frame != nil {
			sent = append(sent, time.Now())
			if _, err := c.Write(frame); err != nil {
				return err
			}
		}
		for ; len(sent) == window || frame == nil && len(sent) > 0; sent = sent[1:] {
			if err := c.AwaitAck(); err != nil {
				return err
			}
			c.latencies = append(c.latencies, time.Since(sent[0]))
		}
		if frame == nil {
			return nil
		}
	}
}

// fetch reads a partition over and over while more returns true. It adds the bytes of
// whole batches to total.
func (c *rawConn) fetch(t *target, partition int, total *atomic.Int64, more func() bool) error {
	const firstOffset = 1 // after the record of createTopic
	size := int32(t.workload.fillBatch)
	// With a log start offset of 0, kaasd would take this client for KafkaEx, and list its partition when it is throttled.
	position := kmsg.FetchRequestTopicPartition{
		Partition: int32(partition), CurrentLeaderEpoch: -1, FetchOffset: firstOffset, LogStartOffset: -1, PartitionMaxBytes: size,
	}
	req := kmsg.FetchRequest{
		Version: fetchVersion, ReplicaID: -1, MaxWaitMillis: 100, MinBytes: 1, MaxBytes: size, SessionEpoch: -1,
		Topics: []kmsg.FetchRequestTopic{{Topic: t.topic, Partitions: []kmsg.FetchRequestTopicPartition{position}}},
	}
	offset := &req.Topics[0].Partitions[0].FetchOffset
	for more() {
		start, resp := time.Now(), kmsg.FetchResponse{}
		if err := c.RoundTrip(&req, &resp); err != nil {
			return err
		}
		c.latencies = append(c.latencies, time.Since(start))
		if len(resp.Topics) == 0 && resp.ErrorCode == 0 {
			continue // throttled
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return err
		}
		p := &resp.Topics[0].Partitions[0]
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return err
		}
		batch := record.Batch(p.RecordBatches) // only one fits
		if len(batch) < record.HeaderSize || int64(len(batch)) < batch.Size() {
			return errors.New("fetch returned no whole batch")
		}
		total.Add(batch.Size())
		if *offset = batch.NextOffset(); *offset == p.HighWatermark {
			*offset = firstOffset
		}
	}
	return nil
}

// onConnections opens n connections and then runs work on all of them.
func (t *target) onConnections(ctx context.Context, n int, work func(i int, c *rawConn, start time.Time) error) (sample, error) {
	timeout := time.Hour
	if deadline, ok := ctx.Deadline(); ok {
		timeout = time.Until(deadline)
	}
	var conns []*rawConn
	for range n {
		c, err := t.dial(timeout)
		if err != nil {
			return sample{}, err
		}
		defer c.Close()
		conns = append(conns, c)
	}
	var g errgroup.Group
	start := time.Now()
	for i, c := range conns {
		g.Go(func() error { return work(i, c, start) })
	}
	err := g.Wait()
	elapsed := time.Since(start)
	var latencies []time.Duration
	for _, c := range conns {
		latencies = append(latencies, c.latencies...)
	}
	s := sample{elapsed: elapsed, p99: p99(latencies)}
	if len(latencies) > 0 {
		s.p50 = latencies[len(latencies)/2] // p99 has sorted them
	}
	return s, err
}

func rawProduce(batchBytes, connections, window int) load {
	return func(ctx context.Context, t *target, length time.Duration) (sample, error) {
		batch := newBatch(batchBytes)
		return t.repeatBatch(ctx, length, batch, len(batch), connections, window)
	}
}

// untilSynced adds the time that the disk needs for what a round has left in the page cache.
func untilSynced(run load) load {
	return func(ctx context.Context, t *target, length time.Duration) (sample, error) {
		syscall.Sync()
		s, err := run(ctx, t, length)
		start := time.Now()
		syscall.Sync()
		s.elapsed += time.Since(start)
		return s, err
	}
}

// codecProduce repeats one compressed batch of 500 JSON records, so that the client spends
// no time on compression. Brokers decompress it to validate each record.
func codecProduce(codec kgo.CompressionCodec) load {
	return func(ctx context.Context, t *target, length time.Duration) (sample, error) {
		compressor, err := kgo.DefaultCompressor(codec)
		if err != nil {
			return sample{}, err
		}
		random := rand.New(rand.NewPCG(1, 2))
		values := make([][]byte, 500)
		for i := range values {
			values[i] = fmt.Appendf(nil,
				`{"order":"%016x","customer":%d,"status":"shipped","currency":"EUR","amount":%.2f,"warehouse":"north-%d","express":false}`,
				random.Uint64(), random.IntN(1e6), 1000*random.Float64(), random.IntN(20))
		}
		batch, size := encodeBatch(values, compressor)
		return t.repeatBatch(ctx, length, batch, size, 1, 1)
	}
}

// repeatBatch produces batch for the length of a round. Each one counts as size bytes.
func (t *target) repeatBatch(ctx context.Context, length time.Duration, batch []byte, size, connections, window int) (sample, error) {
	frames := t.produceFrames(batch)
	var total atomic.Int64
	s, err := t.onConnections(ctx, connections, func(i int, c *rawConn, start time.Time) error {
		return c.produce(window, func(n int) []byte {
			if time.Since(start) > length || total.Load() > *maxMB*1e6 {
				return nil
			}
			total.Add(int64(size) * int64(max(1, t.workload.width)))
			return frames[(i+n*connections)%len(frames)]
		})
	})
	s.bytes = total.Load()
	return s, err
}

func rawFetch(ctx context.Context, t *target, length time.Duration) (sample, error) {
	var total atomic.Int64
	s, err := t.onConnections(ctx, int(t.workload.partitions), func(i int, c *rawConn, start time.Time) error {
		return c.fetch(t, i, &total, func() bool { return time.Since(start) < length })
	})
	s.bytes = total.Load()
	return s, err
}

// fill stores about the given number of records, for a consumer to read.
func (t *target) fill(ctx context.Context, records int64) error {
	batch := newBatch(t.workload.fillBatch)
	frames := t.produceFrames(batch)
	batches := max(int(records/batch.NextOffset()), len(frames))
	t.filled = int64(batches) * batch.NextOffset()
	_, err := t.onConnections(ctx, 1, func(_ int, c *rawConn, _ time.Time) error {
		return c.produce(5, func(n int) []byte {
			if n == batches {
				return nil
			}
			return frames[n%len(frames)]
		})
	})
	return err
}
