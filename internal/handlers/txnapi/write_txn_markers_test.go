package txnapi_test

import (
	"testing"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
)

func TestWriteTxnMarkersOverlapsItsCommits(t *testing.T) {
	WithRemote(t, storagetest.Fault{Delay: time.Second}, func(t *testing.T, r *Fixture, _ *FakeRemote) {
		r.Topic("wide", 3)
		var resp message.WriteTxnMarkersResponse
		start := time.Now()
		r.Connect(PlainListener).Get(kafka.KeyWriteTxnMarkers, 1, &message.WriteTxnMarkersRequest{Markers: []message.WritableTxnMarker{
			{ProducerID: 1, Topics: []message.WritableTxnMarkerTopic{{Name: "wide", PartitionIndexes: []int32{0, 1, 2}}}},
		}}, &resp)
		for i := range int32(3) {
			if got := resp.Markers[0].Topics[0].Partitions[i]; got.PartitionIndex != i || got.ErrorCode != kafka.NoError || time.Since(start) != time.Second {
				t.Errorf("got %+v after %v, want partition %d without an error after 1s", got, time.Since(start), i)
			}
		}
	})
}
