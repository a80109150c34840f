//go:build e2e

package bench

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
)

// BenchmarkProduceCPU reports the broker's CPU time per GB of uncompressed records for
// each codec. Both brokers run with their defaults, so both validate every record.
func BenchmarkProduceCPU(b *testing.B) {
	kaasd, kafka := harness.RunBroker(b), harness.RunKafka(b, harness.ServerJVM)
	for _, codec := range []struct {
		name string
		kgo.CompressionCodec
	}{
		{"none", kgo.NoCompression()}, {"gzip", kgo.GzipCompression()}, {"snappy", kgo.SnappyCompression()},
		{"lz4", kgo.Lz4Compression()}, {"zstd", kgo.ZstdCompression()},
	} {
		b.Run(codec.name, func(b *testing.B) {
			batch, size := jsonBatch(b, codec.CompressionCodec)
			ours := produceRound(b, kaasd.Process, kaasd.Address, codec.name, batch, size)
			theirs := produceRound(b, kafka.Process, kafka.Address, codec.name, batch, size)
			for range 5 {
				theirs() // warm up the JVM
			}
			compare(b, "cpu-s/GB", ours, theirs)
		})
	}
}

// compare runs one round on each broker per iteration, and reports both medians and
// their ratio.
func compare(b *testing.B, unit string, kaasd, kafka func() float64) {
	var ours, theirs []float64
	for b.Loop() {
		ours, theirs = append(ours, kaasd()), append(theirs, kafka())
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(ours), "kaasd-"+unit)
	b.ReportMetric(median(theirs), "kafka-"+unit)
	b.ReportMetric(median(ours)/median(theirs), "kaasd/kafka")
}

func median(values []float64) float64 {
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

// produceRound creates a topic. The returned function produces the batch repeatedly and
// returns the broker's CPU seconds per GB.
func produceRound(b *testing.B, broker *harness.Process, address, topic string, batch []byte, size int) func() float64 {
	const batches = 4000
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.MetadataMinAge(100*time.Millisecond))
	check(b, err)
	b.Cleanup(client.Close)
	created, err := kadm.NewClient(client).CreateTopic(b.Context(), 1, 1, nil, topic)
	check(b, err)
	check(b, client.ProduceSync(b.Context(), &kgo.Record{Topic: topic}).FirstErr()) // waits for a leader
	req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, TopicID: created.ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}},
	}}
	return func() float64 {
		before, err := broker.Usage()
		check(b, err)
		for range batches {
			resp, err := req.RequestWith(b.Context(), client.SeedBrokers()[0])
			check(b, err)
			check(b, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
		}
		after, err := broker.Usage()
		check(b, err)
		return (after.CPU - before.CPU).Seconds() / (batches * float64(size) / 1e9)
	}
}

// jsonBatch encodes a batch of 500 JSON records. size is their uncompressed size.
func jsonBatch(b *testing.B, codec kgo.CompressionCodec) (encoded []byte, size int) {
	const count = 500
	random := rand.New(rand.NewPCG(1, 2))
	var records []byte
	for i := range int32(count) {
		r := kmsg.Record{OffsetDelta: i, Value: fmt.Appendf(nil,
			`{"order":"%016x","customer":%d,"status":"shipped","currency":"EUR","amount":%.2f,"warehouse":"north-%d","express":false}`,
			random.Uint64(), random.IntN(1e6), 1000*random.Float64(), random.IntN(20))}
		r.Length = int32(len(r.AppendTo(nil)) - 1) // a zero length takes one byte
		records = r.AppendTo(records)
	}
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		Magic: 2, LastOffsetDelta: count - 1, FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: count, Records: records,
	}
	compressor, err := kgo.DefaultCompressor(codec)
	check(b, err)
	if compressor != nil {
		compressed, codecType := compressor.Compress(new(bytes.Buffer), records)
		batch.Records, batch.Attributes = compressed, int16(codecType)
	}
	encoded = batch.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[8:], uint32(len(encoded)-12))
	binary.BigEndian.PutUint32(encoded[17:], crc32.Checksum(encoded[21:], crc32.MakeTable(crc32.Castagnoli)))
	return encoded, len(records)
}

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
