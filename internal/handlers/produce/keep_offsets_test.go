package produce_test

import (
	"testing"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

func TestProduceAtANamedOffset(t *testing.T) {
	r := NewFixture(t, func(s *Setup) {
		s.Authorizer = AllowList{"WRITE TOPIC:own", "ALTER_CONFIGS TOPIC:own", "WRITE TOPIC:other"}
	})
	r.Topic("own", 1)
	r.Topic("other", 1)
	p := r.Connect(PlainListener)
	for i, tt := range []struct {
		topic  string
		keep   bool
		offset int64
		want   kafka.Code
	}{
		{"other", true, 0, kafka.TopicAuthorizationFailed},
		{"own", false, 0, kafka.InvalidRecord},
		{"own", true, 0, kafka.NoError},
		{"own", true, 0, kafka.OffsetOutOfRange},
		{"own", true, -10, kafka.OffsetOutOfRange},
		{"own", false, 10, kafka.InvalidRecord},
		{"own", true, 10, kafka.NoError},
	} {
		b := record.NewBuilder(record.None).Skip(9).Add(1, nil, nil).Batch()
		b.Stamp(tt.offset, -1)
		req := ProduceTo(tt.topic, kafka.TopicID{}, 0, -1, b)
		req.TopicData[0].PartitionData[0].KeepOffsets = tt.keep
		var resp message.ProduceResponse
		p.Get(kafka.KeyProduce, 9, req, &resp)
		if got := resp.Responses[0].PartitionResponses[0].ErrorCode; got != tt.want {
			t.Errorf("step %d: got %v, want %v", i, got, tt.want)
		}
	}
}
