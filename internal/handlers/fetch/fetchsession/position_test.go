package fetchsession

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

func TestRepeatedPartitionKeepsItsFirstPlaceAndLastValues(t *testing.T) {
	indexes := []int32{0, 1, 63, 64, 4095, 4096, 4097, -1, math.MaxInt32, math.MinInt32}
	topics := []message.FetchTopic{{Topic: "a"}, {Topic: "b"}, {TopicID: kafka.TopicID{1}}, {TopicID: kafka.TopicID{2}}}
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		var req message.FetchRequest
		var want []Position
		for range random.IntN(4) {
			topic := topics[random.IntN(len(topics))]
			for range random.IntN(5) {
				key := Key{Topic: topic.Topic, TopicID: topic.TopicID, Index: indexes[random.IntN(len(indexes))]}
				offset := random.Int64()
				topic.Partitions = append(topic.Partitions, message.FetchPartition{Partition: key.Index, FetchOffset: offset})
				if i := slices.IndexFunc(want, func(p Position) bool { return p.Key == key }); i >= 0 {
					want[i].Offset = offset
				} else {
					want = append(want, Position{Key: key, Offset: offset, HighWatermark: -1, LogStart: -1})
				}
			}
			req.Topics = append(req.Topics, topic)
		}
		if got := appendPositions(nil, &req); !slices.Equal(got, want) {
			t.Fatalf("%+v:\n got %+v\nwant %+v", req.Topics, got, want)
		}
	}
}
