package topicapi_test

import (
	"testing"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
)

func TestDeleteRecords(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 1).ID
	r.Topic("__consumer_offsets", 1)
	p := r.Connect(PlainListener)
	p.Produce(13, "", id, Batch("a", "b", "c", "d"))
	for _, tt := range []struct {
		topic  string
		offset int64
		code   kafka.Code
		low    int64
	}{
		{"orders", 2, kafka.NoError, 2},
		{"orders", 1, kafka.NoError, 2},
		{"orders", 5, kafka.OffsetOutOfRange, -1},
		{"orders", -2, kafka.OffsetOutOfRange, -1},
		{"other", 0, kafka.UnknownTopicOrPartition, -1},
		{"__consumer_offsets", 0, kafka.InvalidTopic, -1},
		{"orders", -1, kafka.NoError, 4},
	} {
		if code, low := p.DeleteRecords(tt.topic, tt.offset); code != tt.code || low != tt.low {
			t.Errorf("%s to %d: %v, %d", tt.topic, tt.offset, code, low)
		}
	}
	if got := p.FetchOne(13, FetchFrom("", id, 0, 3)); got.ErrorCode != kafka.OffsetOutOfRange {
		t.Errorf("fetch below the start: %v", got.ErrorCode)
	}
	if got := p.ListOffset(7, "orders", -2, -1); got.Offset != 4 {
		t.Errorf("earliest is %d", got.Offset)
	}
}

func TestDeleteRecordsTimesOut(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, _ *FakeRemote) {
		var resp message.DeleteRecordsResponse
		r.Connect(PlainListener).Get(kafka.KeyDeleteRecords, 2, &message.DeleteRecordsRequest{TimeoutMs: 1000, Topics: []message.DeleteRecordsTopic{
			{Name: "t", Partitions: []message.DeleteRecordsPartition{{Offset: -1}}},
		}}, &resp)
		if got := resp.Topics[0].Partitions[0]; got.ErrorCode != kafka.RequestTimedOut || got.LowWatermark != -1 {
			t.Errorf("got %+v, want REQUEST_TIMED_OUT", got)
		}
	})
}
