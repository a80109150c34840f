package topicapi_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

func TestLogsFollowTheirTopics(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 2).ID
	other := r.Topic("other", 1).ID
	p := r.Connect(PlainListener)
	p.Produce(13, "", id, Batch("a"))
	p.Produce(13, "", other, Batch("a"))
	t.Run("configs", func(t *testing.T) {
		change := metadata.TopicConfigsSet{ID: id, Configs: map[string]string{"message.timestamp.type": "LogAppendTime"}}
		if _, err := r.Metadata.Commit(context.Background(), change); err != nil {
			t.Fatal(err)
		}
		if got := p.Produce(13, "", id, Batch("b")); got.LogAppendTimeMs < time.Now().Add(-time.Hour).UnixMilli() {
			t.Errorf("append time %d", got.LogAppendTimeMs)
		}
	})
	t.Run("more partitions", func(t *testing.T) {
		if _, err := r.Metadata.Commit(context.Background(), metadata.PartitionsAdded{ID: id, Partitions: 5}); err != nil {
			t.Fatal(err)
		}
		got := p.Send(kafka.KeyProduce, 13, ProduceTo("", id, 4, 1, Batch("a")))
		_, used := r.Store.Lookup(kafka.TopicPartition{Topic: "orders", Partition: 4}, id)
		_, unused := r.Store.Lookup(kafka.TopicPartition{Topic: "orders", Partition: 3}, id)
		if got.Close || !used || unused {
			t.Error("the new partition was not opened, or another one was")
		}
	})
	t.Run("deletion", func(t *testing.T) {
		found, _ := r.Metadata.Image().TopicByID(id)
		r.Commit(metadata.TopicDeleted{ID: id})
		if got := p.Produce(13, "", id, Batch("c")).ErrorCode; got != kafka.UnknownTopicID {
			t.Errorf("produce: %v", got)
		}
		if _, err := r.Partitions.Get(found, 0); kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
			t.Errorf("partition of a deleted topic: got %v, want UNKNOWN_TOPIC_OR_PARTITION", err)
		}
		var left []string
		for _, known := range r.Store.Partitions() {
			if !known.IsInternal() {
				left = append(left, known.Topic)
			}
		}
		if diff := cmp.Diff([]string{"other"}, left); diff != "" {
			t.Error(diff)
		}
	})
	t.Run("recreation", func(t *testing.T) {
		again := r.Topic("orders", 1).ID
		if got := p.Produce(13, "", again, Batch("d")); got.ErrorCode != kafka.NoError || got.BaseOffset != 0 {
			t.Errorf("%v at %d", got.ErrorCode, got.BaseOffset)
		}
		if got := p.FetchOne(13, FetchFrom("", id, 0, 0)).ErrorCode; got != kafka.UnknownTopicID {
			t.Errorf("the old id: %v", got)
		}
	})
}

func TestTrafficIsCountedByTopic(t *testing.T) {
	r := NewFixture(t)
	id := r.Topic("orders", 1).ID
	p := r.Connect(PlainListener)
	size := len(Sized(500))
	p.Produce(13, "", id, Sized(500))
	p.FetchOne(13, FetchFrom("", id, 0, 0))
	p.FetchOne(13, FetchFrom("", id, 0, 0))
	if got := r.Metric("kaasd_received_bytes_total", "topic=orders"); got != float64(size) {
		t.Errorf("received %v bytes, want %d", got, size)
	}
	if got := r.Metric("kaasd_sent_bytes_total", "topic=orders"); got != float64(2*size) {
		t.Errorf("sent %v bytes, want %d", got, 2*size)
	}
}
