package integration

import (
	"encoding/binary"
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

// The broker-wide partition limit applies to CreateTopics and CreatePartitions.
func TestBrokerPartitionLimit(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	create := func(name string, partitions int32) kafka.Code {
		return call[message.CreateTopicsResponse](p, 7, &message.CreateTopicsRequest{
			Topics:    []message.CreateTopicsTopic{{Name: name, NumPartitions: partitions, ReplicationFactor: 1}},
			TimeoutMs: 30_000,
		}).Topics[0].ErrorCode
	}
	if got := create("a", 60_000); got != kafka.NoError {
		t.Fatalf("60000 partitions: %s", got)
	}
	if got := create("b", 40_001); got != kafka.InvalidPartitions {
		t.Errorf("40001 more: %s, want INVALID_PARTITIONS", got)
	}
	if got := create("b", 1); got != kafka.NoError {
		t.Errorf("1 more: %s", got)
	}
	grown := call[message.CreatePartitionsResponse](p, 3, &message.CreatePartitionsRequest{
		Topics: []message.CreatePartitionsTopic{{Name: "b", Count: 50_000}}, TimeoutMs: 30_000,
	})
	if got := grown.Results[0].ErrorCode; got != kafka.InvalidPartitions {
		t.Errorf("growing beyond the limit: %s, want INVALID_PARTITIONS", got)
	}
}

// Compressed records are decompressed and validated only with log.validate.records=true.
func TestValidateRecordsSetting(t *testing.T) {
	t.Parallel()
	for validate, want := range map[string]kafka.Code{"false": kafka.NoError, "true": kafka.InvalidRecord} {
		b := brokertest.Start(t, func(c *broker.Config) { c.Properties = map[string]string{"log.validate.records": validate} })
		p := dial(t, b.Plain)
		p.newTopic("t")
		broken := batch(500)
		binary.BigEndian.PutUint16(broken[21:], uint16(record.Gzip)) // these records are not gzip
		binary.BigEndian.PutUint32(broken[17:], broken.Sum())
		if got, _ := p.produce("t", broken); got.ErrorCode != want {
			t.Errorf("log.validate.records=%s: %s, want %s", validate, got.ErrorCode, want)
		}
		if got, _ := p.produce("t", record.NewBuilder(record.Gzip).Add(batch(1).BaseTimestamp(), nil, []byte("good")).Batch()); got.ErrorCode != kafka.NoError {
			t.Errorf("log.validate.records=%s: a good batch: %s", validate, got.ErrorCode)
		}
	}
}

// Like Kafka 4.4.0, the broker accepts a batch with the LogAppendTime attribute. The
// topic config still decides whose timestamps are stored.
func TestProduceWithLogAppendTimeAttribute(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	p.newTopic("created")
	p.newTopic("appended", topicConfig("message.timestamp.type", "LogAppendTime"))
	for _, codec := range []record.Codec{record.None, record.Gzip, record.Snappy, record.LZ4, record.Zstd} {
		for topic, stamps := range map[string]bool{"created": false, "appended": true} {
			b := record.NewBuilder(codec).Add(1000, nil, []byte("v")).Batch()
			b[22] |= 1 << 3
			updateCRC(b)
			result, _ := p.produce(topic, b)
			if result.ErrorCode != kafka.NoError || (result.LogAppendTimeMs > 1000) != stamps {
				t.Errorf("%s, %v: %s, append time %d", topic, codec, result.ErrorCode, result.LogAppendTimeMs)
			}
			stored := batches(t, p.fetchOne(12, fetchRequest(topic, result.BaseOffset)).Records.Bytes)[0]
			if stored.Codec() != codec || (stored.MaxTimestamp() > 1000) != stamps || stamps && !stored.AppendTime() {
				t.Errorf("%s, %v: stored with %v, time %d", topic, codec, stored.Codec(), stored.MaxTimestamp())
			}
		}
	}
}

// Without max.connections, memory.limit determines the connection limit.
func TestConnectionLimitFollowsMemoryLimit(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.MemoryLimit = 1 << 20 })
	const maxConnections = 64 // the minimum
	for range maxConnections {
		p := dial(t, b.Plain)
		call[message.ApiVersionsResponse](p, 0, &message.ApiVersionsRequest{})
	}
	nc, err := net.Dial("tcp", b.Plain)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	nc.SetReadDeadline(time.Now().Add(10 * time.Second))
	if _, err := nc.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("connection %d was accepted: %v", maxConnections+1, err)
	}
}
