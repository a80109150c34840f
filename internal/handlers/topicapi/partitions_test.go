package handlers

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

func TestLogsFollowTheirTopics(t *testing.T) {
	r := newFixture(t)
	id := r.topic("orders", 2).ID
	other := r.topic("other", 1).ID
	p := r.connect(plainListener)
	p.produce(13, "", id, batch("a"))
	p.produce(13, "", other, batch("a"))
	t.Run("configs", func(t *testing.T) {
		change := metadata.TopicConfigsSet{ID: id, Configs: map[string]string{"message.timestamp.type": "LogAppendTime"}}
		if _, err := r.Metadata.Commit(context.Background(), change); err != nil {
			t.Fatal(err)
		}
		if got := p.produce(13, "", id, batch("b")); got.LogAppendTimeMs < time.Now().Add(-time.Hour).UnixMilli() {
			t.Errorf("append time %d", got.LogAppendTimeMs)
		}
	})
	t.Run("more partitions", func(t *testing.T) {
		if _, err := r.Metadata.Commit(context.Background(), metadata.PartitionsAdded{ID: id, Partitions: 5}); err != nil {
			t.Fatal(err)
		}
		got := p.send(kafka.KeyProduce, 13, produceTo("", id, 4, 1, batch("a")))
		_, used := r.store.Lookup(kafka.TopicPartition{Topic: "orders", Partition: 4}, id)
		_, unused := r.store.Lookup(kafka.TopicPartition{Topic: "orders", Partition: 3}, id)
		if got.Close || !used || unused {
			t.Error("the new partition was not opened, or another one was")
		}
	})
	t.Run("deletion", func(t *testing.T) {
		found, _ := r.Metadata.Image().TopicByID(id)
		r.commit(metadata.TopicDeleted{ID: id})
		if got := p.produce(13, "", id, batch("c")).ErrorCode; got != kafka.UnknownTopicID {
			t.Errorf("produce: %v", got)
		}
		if _, err := r.Partitions.Get(found, 0); kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
			t.Errorf("partition of a deleted topic: got %v, want UNKNOWN_TOPIC_OR_PARTITION", err)
		}
		var left []string
		for _, known := range r.store.Partitions() {
			if !known.IsInternal() {
				left = append(left, known.Topic)
			}
		}
		if diff := cmp.Diff([]string{"other"}, left); diff != "" {
			t.Error(diff)
		}
	})
	t.Run("recreation", func(t *testing.T) {
		again := r.topic("orders", 1).ID
		if got := p.produce(13, "", again, batch("d")); got.ErrorCode != kafka.NoError || got.BaseOffset != 0 {
			t.Errorf("%v at %d", got.ErrorCode, got.BaseOffset)
		}
		if got := p.fetchOne(13, fetchFrom("", id, 0, 0)).ErrorCode; got != kafka.UnknownTopicID {
			t.Errorf("the old id: %v", got)
		}
	})
}

func TestTrafficIsCountedByTopic(t *testing.T) {
	r := newFixture(t)
	id := r.topic("orders", 1).ID
	p := r.connect(plainListener)
	size := len(sized(500))
	p.produce(13, "", id, sized(500))
	p.fetchOne(13, fetchFrom("", id, 0, 0))
	p.fetchOne(13, fetchFrom("", id, 0, 0))
	if got := r.metric("kaasd_received_bytes_total", "topic=orders"); got != float64(size) {
		t.Errorf("received %v bytes, want %d", got, size)
	}
	if got := r.metric("kaasd_sent_bytes_total", "topic=orders"); got != float64(2*size) {
		t.Errorf("sent %v bytes, want %d", got, 2*size)
	}
}
