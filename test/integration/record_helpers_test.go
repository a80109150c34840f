package integration

import (
	"encoding/binary"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

// batch returns a non-idempotent batch with one record whose value has size bytes.
func batch(size int) record.Batch {
	return record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, size)).Batch()
}

func produceRequest(topic string, acks int16, b record.Batch) *message.ProduceRequest {
	return &message.ProduceRequest{Acks: acks, TimeoutMs: 30_000, TopicData: []message.ProduceTopic{{
		Name: topic, PartitionData: []message.ProducePartition{{Records: codec.Records{Bytes: b}}},
	}}}
}

// produce sends one batch and returns its partition's result and the throttle time.
func (p *rawClient) produce(topic string, b record.Batch) (message.ProduceResponsePartition, time.Duration) {
	p.t.Helper()
	resp := call[message.ProduceResponse](p, 9, produceRequest(topic, -1, b))
	return resp.Responses[0].PartitionResponses[0], time.Duration(resp.ThrottleTimeMs) * time.Millisecond
}

// produceOne sends req and returns the result of its first partition.
func (p *rawClient) produceOne(version int16, req *message.ProduceRequest) message.ProduceResponsePartition {
	p.t.Helper()
	return call[message.ProduceResponse](p, version, req).Responses[0].PartitionResponses[0]
}

// mustProduce is like produce but fails the test on error. It returns the throttle time.
func (p *rawClient) mustProduce(topic string, b record.Batch) time.Duration {
	p.t.Helper()
	result, throttle := p.produce(topic, b)
	if result.ErrorCode != kafka.NoError {
		p.t.Fatalf("produce to %s: %s", topic, result.ErrorCode)
	}
	return throttle
}

func fetchRequest(topic string, offset int64) *message.FetchRequest {
	return &message.FetchRequest{
		ReplicaID: -1, MaxBytes: 50 << 20, MinBytes: 1, SessionEpoch: -1,
		Topics: []message.FetchTopic{{Topic: topic, Partitions: []message.FetchPartition{{
			FetchOffset: offset, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, LogStartOffset: -1, PartitionMaxBytes: 50 << 20,
		}}}},
	}
}

// batches splits fetched records into batches and validates each.
func batches(t *testing.T, records []byte) []record.Batch {
	t.Helper()
	var all []record.Batch
	for len(records) > 0 {
		first, rest, err := record.Next(records)
		if err != nil {
			t.Fatalf("split fetched records: %v", err)
		}
		if err := first.Check(); err != nil {
			t.Fatalf("batch at offset %d: %v", first.BaseOffset(), err)
		}
		all, records = append(all, first), rest
	}
	return all
}

// appendMany produces n single-record batches and returns their offsets.
func appendMany(t *testing.T, p *rawClient, topic string, n, size int) []int64 {
	t.Helper()
	var offsets []int64
	for range n {
		result, _ := p.produce(topic, batch(size))
		if result.ErrorCode != kafka.NoError {
			t.Fatalf("produce: %s", result.ErrorCode)
		}
		offsets = append(offsets, result.BaseOffset)
	}
	return offsets
}

func topicID(p *rawClient, name string) kafka.TopicID {
	p.t.Helper()
	resp := call[message.MetadataResponse](p, 12, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: &name}}})
	return resp.Topics[0].TopicID
}

func endOffset(p *rawClient, topic string) int64 {
	p.t.Helper()
	return offsetAt(p, topic, -1).Offset
}

func offsetAt(p *rawClient, topic string, timestamp int64) message.ListOffsetsResponsePartition {
	p.t.Helper()
	resp := call[message.ListOffsetsResponse](p, 7, &message.ListOffsetsRequest{ReplicaID: -1, Topics: []message.ListOffsetsTopic{{
		Name: topic, Partitions: []message.ListOffsetsPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}},
	}}})
	return resp.Topics[0].Partitions[0]
}

// idempotentBatch returns a two-record batch of an idempotent producer.
func idempotentBatch(id int64, epoch int16, sequence int32) record.Batch {
	now := time.Now().UnixMilli()
	return record.NewBuilder(record.None).Add(now, nil, []byte("a")).Add(now, nil, []byte("b")).Producer(id, epoch, sequence).Batch()
}

// updateCRC recomputes the checksum of a modified batch.
func updateCRC(b record.Batch) { binary.BigEndian.PutUint32(b[17:], b.Sum()) }

// fetchOne sends a Fetch request and returns the result of its first partition.
func (p *rawClient) fetchOne(version int16, req *message.FetchRequest) message.FetchResponsePartition {
	p.t.Helper()
	var resp *message.FetchResponse
	eventually(p.t, "the download ends", func() bool {
		resp = call[message.FetchResponse](p, version, req)
		return len(resp.Responses) > 0 || resp.ThrottleTimeMs != 1
	})
	return resp.Responses[0].Partitions[0]
}
