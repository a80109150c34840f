package handlerstest

import (
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// Batch returns a non-idempotent batch with the given values and the current time.
func Batch(values ...string) record.Batch {
	b := record.NewBuilder(record.None)
	for _, v := range values {
		b.Add(time.Now().UnixMilli(), nil, []byte(v))
	}
	return b.Batch()
}

// Sized returns a batch of at most, and close to, n bytes.
func Sized(n int) record.Batch { return sizedAt(n, time.Now().UnixMilli()) }

func sizedAt(n int, timestamp int64) record.Batch {
	value := make([]byte, n)
	for {
		b := record.NewBuilder(record.None).Add(timestamp, nil, value).Batch()
		if len(b) <= n {
			return b
		}
		value = value[:len(value)-(len(b)-n)]
	}
}

// ProduceTo returns a Produce request for one partition.
func ProduceTo(topic string, id kafka.TopicID, partition int32, acks int16, records []byte) *message.ProduceRequest {
	return &message.ProduceRequest{Acks: acks, TimeoutMs: 1000, TopicData: []message.ProduceTopic{{Name: topic, TopicID: id,
		PartitionData: []message.ProducePartition{{Index: partition, Records: codec.Records{Bytes: records}}}}}}
}

// FetchFrom returns a sessionless Fetch request for one partition that does not wait.
func FetchFrom(topic string, id kafka.TopicID, partition int32, offset int64) *message.FetchRequest {
	return &message.FetchRequest{ReplicaID: -1, MinBytes: 1, MaxBytes: 1 << 20, SessionEpoch: -1,
		Topics: []message.FetchTopic{{Topic: topic, TopicID: id, Partitions: []message.FetchPartition{{
			Partition: partition, CurrentLeaderEpoch: -1, FetchOffset: offset, LastFetchedEpoch: -1, LogStartOffset: -1, PartitionMaxBytes: 1 << 20}}}}}
}

// Values returns the values of all records in a sequence of batches.
func Values(t testing.TB, records []byte) []string {
	t.Helper()
	var all []string
	for len(records) > 0 {
		b, rest, err := record.Next(records)
		if err != nil {
			t.Fatal(err)
		}
		if err := b.Check(); err != nil {
			t.Fatal(err)
		}
		for r, err := range b.Records() {
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, string(r.Value))
		}
		records = rest
	}
	return all
}

// WideFetch returns a fetch of many partitions that does not wait.
func WideFetch(topic string, partitions int32) *message.FetchRequest {
	req := FetchFrom(topic, kafka.TopicID{}, 0, 0)
	for i := int32(1); i < partitions; i++ {
		p := req.Topics[0].Partitions[0]
		p.Partition = i
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	return req
}

// LongPoll returns a fetch of partition 0 with max_wait_ms and min_bytes.
func LongPoll(id kafka.TopicID, offset int64, wait time.Duration, least int32) *message.FetchRequest {
	req := FetchFrom("", id, 0, offset)
	req.MaxWaitMs, req.MinBytes = int32(wait.Milliseconds()), least
	return req
}

// ListOffset sends ListOffsets for partition 0.
func (p *Peer) ListOffset(version int16, topic string, ts int64, epoch int32) message.ListOffsetsResponsePartition {
	p.T.Helper()
	req := &message.ListOffsetsRequest{ReplicaID: -1, Topics: []message.ListOffsetsTopic{{Name: topic,
		Partitions: []message.ListOffsetsPartition{{CurrentLeaderEpoch: epoch, Timestamp: ts}}}}}
	return p.Send(kafka.KeyListOffsets, version, req).Message.(*message.ListOffsetsResponse).Topics[0].Partitions[0]
}

// DeleteRecords sends DeleteRecords for partition 0 and returns the error code and low
// watermark.
func (p *Peer) DeleteRecords(topic string, offset int64) (kafka.Code, int64) {
	p.T.Helper()
	req := &message.DeleteRecordsRequest{Topics: []message.DeleteRecordsTopic{{Name: topic, Partitions: []message.DeleteRecordsPartition{{Offset: offset}}}}}
	got := p.Send(kafka.KeyDeleteRecords, 2, req).Message.(*message.DeleteRecordsResponse).Topics[0].Partitions[0]
	return got.ErrorCode, got.LowWatermark
}

// Key identifies the partition to a share group.
func (l ProgressLog) Key() share.Key { return share.Key{Topic: l.Topic.ID, Partition: l.Index} }

// ProgressLog is a partition whose batches have one size.
type ProgressLog struct {
	Topic *metadata.Topic
	Index int32
	Batch int
}

// AppendTo writes batches past all limits. A record's timestamp is its offset plus one.
func (r *Fixture) AppendTo(l ProgressLog, batches int) {
	p, err := r.Partitions.Get(l.Topic, l.Index)
	if err != nil {
		r.T.Fatal(err)
	}
	log, _ := r.Store.Lookup(kafka.TopicPartition{Topic: l.Topic.Name, Partition: l.Index}, l.Topic.ID)
	for range batches {
		if _, err := log.Append(sizedAt(l.Batch, p.Offsets().End+1), time.Now()); err != nil {
			r.T.Fatal(err)
		}
	}
}

// Sequenced returns an idempotent producer's batch of one record.
func Sequenced(producer int64, sequence int32) record.Batch {
	return record.NewBuilder(record.None).Producer(producer, 0, sequence).Add(time.Now().UnixMilli(), nil, nil).Batch()
}

// Fill appends n batches of about size bytes.
func Fill(t *testing.T, r *Fixture, id kafka.TopicID, n, size int) {
	t.Helper()
	p := r.Connect(PlainListener)
	for range n {
		p.Produce(13, "", id, Sized(size))
	}
}
