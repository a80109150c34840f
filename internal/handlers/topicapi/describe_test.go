package topicapi_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

// For any page size, the pages contain every partition once, in order.
func TestDescribeTopicPartitionsPagination(t *testing.T) {
	r := NewFixture(t)
	want := []string{}
	for _, name := range []string{"a", "b", "c"} {
		topic := r.Topic(name, int32(len(want)+2))
		for i := range topic.Partitions {
			want = append(want, fmt.Sprint(name, i))
		}
	}
	p := r.Connect(PlainListener)
	for _, limit := range []int32{-1, 1, 2, 3, 4, 7, 2000, 1 << 30} {
		var got []string
		var cursor *message.DescribeTopicPartitionsCursor
		for {
			page := PageOf(p, limit, cursor)
			n := 0
			for _, topic := range page.Topics {
				n += len(topic.Partitions)
				for _, part := range topic.Partitions {
					got = append(got, fmt.Sprint(*topic.Name, part.PartitionIndex))
				}
			}
			if n > max(1, int(limit)) || n == 0 {
				t.Fatalf("a page of %d has %d partitions", limit, n)
			}
			if cursor = page.NextCursor; cursor == nil {
				break
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("pages of %d: %s", limit, diff)
		}
	}
}

func TestDescribeTopicPartitionsCursors(t *testing.T) {
	r := NewFixture(t)
	r.Topic("b", 2)
	p := r.Connect(PlainListener)
	for _, c := range []struct {
		name   string
		cursor message.DescribeTopicPartitionsCursor
		topics []string
		want   []string
	}{
		{"negative partition", message.DescribeTopicPartitionsCursor{TopicName: "b", PartitionIndex: -1}, []string{"b"}, []string{"b 42 0"}},
		{"topic not requested", message.DescribeTopicPartitionsCursor{TopicName: "x"}, []string{"b", "c"}, []string{"b 42 0", "c 42 0"}},
		{"deleted topic", message.DescribeTopicPartitionsCursor{TopicName: "a", PartitionIndex: 1}, nil, []string{"b 0 2"}},
		{"past the last partition", message.DescribeTopicPartitionsCursor{TopicName: "b", PartitionIndex: 9}, nil, []string{"b 0 0"}},
		{"maximum partition index", message.DescribeTopicPartitionsCursor{TopicName: "b", PartitionIndex: math.MaxInt32}, nil, []string{"b 0 0"}},
		{"past the last topic", message.DescribeTopicPartitionsCursor{TopicName: "z"}, nil, nil},
		{"duplicate and unknown topics", message.DescribeTopicPartitionsCursor{TopicName: "b", PartitionIndex: 1}, []string{"c", "b", "a b", "b"}, []string{"b 0 1", "c 3 0"}},
	} {
		var got []string
		page := PageOf(p, 2000, &c.cursor, c.topics...)
		if page.NextCursor != nil {
			t.Errorf("%s: got next cursor %+v, want none", c.name, *page.NextCursor)
		}
		for _, topic := range page.Topics {
			got = append(got, fmt.Sprint(*topic.Name, " ", int(topic.ErrorCode), " ", len(topic.Partitions)))
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", c.name, diff)
		}
	}
	if got := PageOf(p, 2000, nil, "a b").Topics[0].ErrorCode; got != kafka.InvalidTopic {
		t.Errorf("invalid topic name: got %v", got)
	}
}

// producedBy returns a one-record batch of an idempotent producer.
func producedBy(id int64, epoch int16, sequence int32, at time.Time) record.Batch {
	return record.NewBuilder(record.None).Producer(id, epoch, sequence).Add(at.UnixMilli(), nil, []byte("x")).Batch()
}

func TestDescribeProducers(t *testing.T) {
	r := NewFixture(t)
	topic := r.Topic("t", 2)
	log, err := r.Store.Open(kafka.TopicPartition{Topic: "t", Partition: 0}, topic.ID, topic.Settings.Log)
	if err != nil {
		t.Fatal(err)
	}
	at := time.Now()
	for _, id := range []int64{9, 7} {
		if _, err := log.Append(producedBy(id, 3, 5, at), at); err != nil {
			t.Fatal(err)
		}
	}
	resp := new(message.DescribeProducersResponse)
	r.Connect(PlainListener).Get(kafka.KeyDescribeProducers, 0, &message.DescribeProducersRequest{Topics: []message.DescribeProducersTopic{
		{Name: "t", PartitionIndexes: []int32{0, 1, 2}}, {Name: "none", PartitionIndexes: []int32{0}}}}, resp)
	var got []string
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			got = append(got, fmt.Sprint(topic.Name, p.PartitionIndex, " ", int(p.ErrorCode)))
			for _, known := range p.ActiveProducers {
				got = append(got, fmt.Sprint(known.ProducerID, known.ProducerEpoch, known.LastSequence, known.LastTimestamp == at.UnixMilli(), known.CurrentTxnStartOffset))
			}
		}
	}
	want := []string{"t0 0", "7 3 5 true -1", "9 3 5 true -1", "t1 0", "t2 3", "none0 3"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestLogDirs(t *testing.T) {
	r := NewFixture(t, InRecordedDir)
	topic := r.Topic("t", 2)
	log, err := r.Store.Open(kafka.TopicPartition{Topic: "t", Partition: 1}, topic.ID, topic.Settings.Log)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := log.Append(producedBy(1, 0, 0, time.Now()), time.Now()); err != nil {
		t.Fatal(err)
	}
	p := r.Connect(PlainListener)
	resp := new(message.DescribeLogDirsResponse)
	p.Get(kafka.KeyDescribeLogDirs, 5, &message.DescribeLogDirsRequest{}, resp)
	want := []message.DescribeLogDirsResponseResult{{LogDir: RecordedDir, TotalBytes: -1, UsableBytes: -1, Topics: []message.DescribeLogDirsResponseTopic{
		{Name: "t", Partitions: []message.DescribeLogDirsResponsePartition{{}, {PartitionIndex: 1, PartitionSize: log.Size()}}}}}}
	if diff := cmp.Diff(want, resp.Results); diff != "" || log.Size() == 0 {
		t.Error(diff)
	}
	move := &message.AlterReplicaLogDirsRequest{Dirs: []message.AlterReplicaLogDirsDir{
		{Path: RecordedDir, Topics: []message.AlterReplicaLogDirsTopic{{Name: "t", Partitions: []int32{0, 9}}, {Name: "none", Partitions: []int32{0}}}},
		{Path: "/elsewhere", Topics: []message.AlterReplicaLogDirsTopic{{Name: "t", Partitions: []int32{0}}}}}}
	moved := new(message.AlterReplicaLogDirsResponse)
	p.Get(kafka.KeyAlterReplicaLogDirs, 2, move, moved)
	var codes []int
	for _, topic := range moved.Results {
		for _, part := range topic.Partitions {
			codes = append(codes, int(part.ErrorCode))
		}
	}
	if diff := cmp.Diff([]int{0, 3, 3, 57}, codes); diff != "" {
		t.Error(diff)
	}
}
