package handlers

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// Large responses wait for a CPU slot and release it. Small responses, Produce and Fetch
// do not need one of these slots.
func TestLargeResponsesNeedCPUSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		r.topic("orders", 2000)
		r.ResponseSlots = semaphore.NewWeighted(1)
		r.ResponseSlots.TryAcquire(1)
		var responded atomic.Int32
		for key, requested := range map[kafka.APIKey]struct {
			version int16
			req     codec.Message
		}{
			kafka.KeyMetadata:                {9, &message.MetadataRequest{}},
			kafka.KeyDescribeLogDirs:         {4, &message.DescribeLogDirsRequest{}},
			kafka.KeyDescribeTopicPartitions: {0, &message.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 2000}},
		} {
			p := r.connect(plainListener)
			go func() {
				p.send(key, requested.version, requested.req)
				responded.Add(1)
			}()
			synctest.Wait()
		}
		p := r.connect(plainListener)
		p.send(kafka.KeyFetch, 12, wideFetch("orders", 2000))
		p.send(kafka.KeyProduce, 9, produceTo("orders", kafka.TopicID{}, 0, 1, batch("a")))
		p.send(kafka.KeyMetadata, 9, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: new("none")}}})
		synctest.Wait()
		if n := responded.Load(); n != 0 {
			t.Errorf("%d large responses were built without a slot", n)
		}
		r.ResponseSlots.Release(1)
		synctest.Wait()
		if n := responded.Load(); n != 3 || !isFree(r.ResponseSlots) {
			t.Errorf("got %d responses and free slot = %t, want 3 and true", n, isFree(r.ResponseSlots))
		}
	})
}

// wideFetch returns a fetch of many partitions that does not wait.
func wideFetch(topic string, partitions int32) *message.FetchRequest {
	req := fetchFrom(topic, kafka.TopicID{}, 0, 0)
	for i := int32(1); i < partitions; i++ {
		p := req.Topics[0].Partitions[0]
		p.Partition = i
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	return req
}

// Only a fetch of many partitions needs a CPU slot, and it releases the slot while it
// waits for records.
func TestWideFetchesNeedCPUSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t)
		r.topic("orders", 2000)
		r.Fetch.Slots = semaphore.NewWeighted(1)
		r.Fetch.Slots.TryAcquire(1)
		r.connect(plainListener).send(kafka.KeyFetch, 12, wideFetch("orders", 10))
		var responded atomic.Bool
		p := r.connect(plainListener)
		go func() {
			req := wideFetch("orders", 2000)
			req.MaxWaitMs = 10_000
			p.send(kafka.KeyFetch, 12, req)
			responded.Store(true)
		}()
		synctest.Wait()
		if responded.Load() {
			t.Error("a wide fetch completed without a slot")
		}
		r.Fetch.Slots.Release(1)
		synctest.Wait()
		if responded.Load() || !isFree(r.Fetch.Slots) {
			t.Error("the fetch does not wait for records, or holds its slot while waiting")
		}
		time.Sleep(11 * time.Second)
		if !responded.Load() || !isFree(r.Fetch.Slots) {
			t.Errorf("responded = %t, free slot = %t, want both", responded.Load(), isFree(r.Fetch.Slots))
		}
	})
}

func isFree(s limit.Semaphore) bool {
	if !s.TryAcquire(1) {
		return false
	}
	s.Release(1)
	return true
}
