package request_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// Large responses wait for a CPU slot and release it. Small responses, Produce and Fetch
// do not need one of these slots.
func TestLargeResponsesNeedCPUSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		r.Topic("orders", 2000)
		r.SetResponseSlots(semaphore.NewWeighted(1))
		r.ResponseSlots().TryAcquire(1)
		var responded atomic.Int32
		for key, requested := range map[kafka.APIKey]struct {
			version int16
			req     codec.Message
		}{
			kafka.KeyMetadata:                {9, &message.MetadataRequest{}},
			kafka.KeyDescribeLogDirs:         {4, &message.DescribeLogDirsRequest{}},
			kafka.KeyDescribeTopicPartitions: {0, &message.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 2000}},
		} {
			p := r.Connect(PlainListener)
			go func() {
				p.Send(key, requested.version, requested.req)
				responded.Add(1)
			}()
			synctest.Wait()
		}
		p := r.Connect(PlainListener)
		p.Send(kafka.KeyFetch, 12, WideFetch("orders", 2000))
		p.Send(kafka.KeyProduce, 9, ProduceTo("orders", kafka.TopicID{}, 0, 1, Batch("a")))
		p.Send(kafka.KeyMetadata, 9, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: new("none")}}})
		synctest.Wait()
		if n := responded.Load(); n != 0 {
			t.Errorf("%d large responses were built without a slot", n)
		}
		r.ResponseSlots().Release(1)
		synctest.Wait()
		if n := responded.Load(); n != 3 || !IsFree(r.ResponseSlots()) {
			t.Errorf("got %d responses and free slot = %t, want 3 and true", n, IsFree(r.ResponseSlots()))
		}
	})
}

// writeSizes records the largest write and the total bytes written.
type writeSizes struct{ largest, total int }

func (w *writeSizes) Write(p []byte) (int, error) {
	w.largest, w.total = max(w.largest, len(p)), w.total+len(p)
	return len(p), nil
}

func TestLargeResponsesAreWrittenInChunks(t *testing.T) {
	p := NewFixture(t).Connect(PlainListener)
	var topics []message.MetadataRequestTopic
	for i := range 20_000 {
		name := fmt.Sprintf("no-such-topic-%d", i)
		topics = append(topics, message.MetadataRequestTopic{Name: &name})
	}
	frame := p.Frame(kafka.KeyMetadata, 9, &message.MetadataRequest{Topics: topics})
	response, err := p.Session.Serve(p.Ctx, &server.Request{Frame: frame, Received: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	defer response.Payload.Release()
	var w writeSizes
	if _, err := response.Payload.WriteTo(&w); err != nil {
		t.Fatal(err)
	}
	if w.total != response.Payload.Size() || w.total < 500<<10 || w.largest > 80<<10 {
		t.Errorf("wrote %d bytes with Size() = %d and a largest write of %d", w.total, response.Payload.Size(), w.largest)
	}
}
