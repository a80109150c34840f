//go:build !nocluster

package integration

import (
	"context"
	"path"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/fault"
	"kaasd/internal/kafka"
	"kaasd/internal/object/objecttest"
)

// requireOverlap holds back the calls on segments until n are in flight.
func requireOverlap(t *testing.T, bucket *objecttest.Faulty, method objecttest.Method, n int32) {
	ctx, release := context.WithTimeout(t.Context(), 20*time.Second)
	t.Cleanup(release)
	var calls atomic.Int32
	bucket.SetHook(func(call objecttest.Call) fault.Fault {
		if call.Method == method && path.Ext(call.Name) == ".segment" {
			if calls.Add(1) == n {
				release()
			}
			if <-ctx.Done(); calls.Load() < n {
				t.Errorf("%s: got %d calls in flight, want %d", method, calls.Load(), n)
			}
		}
		return fault.Fault{}
	})
}

func TestClusterOverlapsTheStoreCallsOfARequest(t *testing.T) {
	t.Parallel()
	const partitions = 8
	c := brokertest.StartCluster(t, 1)
	p := dial(t, c.Broker(1).Plain)
	p.createOn(t, "t", slices.Repeat([]int32{1}, partitions)...)
	deletion := message.DeleteRecordsTopic{Name: "t"}
	for index := range int32(partitions) {
		req := produceRequest("t", -1, batch(100))
		req.TimeoutMs, req.TopicData[0].PartitionData[0].Index = 60_000, index
		for range index + 2 {
			call[message.ProduceResponse](p, 12, req)
		}
		deletion.Partitions = append(deletion.Partitions, message.DeleteRecordsPartition{PartitionIndex: index, Offset: int64(index) + 1})
	}

	requireOverlap(t, c.Links(1).Bucket, objecttest.Put, partitions)
	deleted := call[message.DeleteRecordsResponse](p, 2, &message.DeleteRecordsRequest{Topics: []message.DeleteRecordsTopic{deletion}, TimeoutMs: 60_000})
	requireOverlap(t, c.Links(1).Bucket, objecttest.Get, partitions)
	found, err := kadm.NewClient(newClient(t, c.Broker(1).Plain)).ListOffsetsAfterMilli(t.Context(), 0, "t")
	noErrors(t, err)
	for index := range int32(partitions) {
		got := deleted.Topics[0].Partitions[index]
		expectEqual(t, "error", got.ErrorCode, kafka.NoError)
		expectEqual(t, "low watermark", got.LowWatermark, int64(index)+1)
		expectEqual(t, "offset by timestamp", found["t"][index].Offset, int64(index)+1)
	}
}
