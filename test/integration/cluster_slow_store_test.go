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
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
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

// brod fetches with min_bytes=0, and skips an offset if a partition comes back without its records.
func TestClusterShowsNoFalseGapAfterARestart(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1)
	p := dial(t, c.Broker(1).Plain)
	p.createOn(t, "t", 1)
	p.mustProduce("t", batch(100))
	c.Stop(1)
	p = dial(t, c.Start(1).Plain)
	eventually(t, "the log is open", func() bool { return p.fetchOne(10, fetchRequest("t", 1)).ErrorCode == kafka.NoError })
	held, release := context.WithCancel(t.Context())
	defer release()
	c.Links(1).Bucket.SetHook(func(call objecttest.Call) fault.Fault {
		if call.Method == objecttest.Get {
			<-held.Done()
		}
		return fault.Fault{}
	})
	req := fetchRequest("t", 0)
	req.MinBytes = 0
	for _, req.MaxWaitMs = range []int32{0, 20} {
		got := call[message.FetchResponse](p, 10, req)
		expectEqual(t, "topics during the download", len(got.Responses), 0)
		expectEqual(t, "throttle time", got.ThrottleTimeMs, 1)
	}
	time.AfterFunc(20*time.Millisecond, release)
	req.MaxWaitMs = 60_000
	got := call[message.FetchResponse](p, 10, req)
	if len(got.Responses) != 1 || len(batches(t, got.Responses[0].Partitions[0].Records.Bytes)) != 1 {
		t.Errorf("got %+v, want the batch", got)
	}
}
