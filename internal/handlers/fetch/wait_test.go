package fetch_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// leasedCluster can lose its lease while a fetch waits.
type leasedCluster struct {
	request.Cluster
	lost atomic.Bool
}

func (c *leasedCluster) Serving() bool { return !c.lost.Load() }

func TestFullFetchReadsOnlyChangedLogsAfterItsWait(t *testing.T) {
	const partitions = 30
	for name, tt := range map[string]struct {
		event         func(r *Fixture, id kafka.TopicID)
		alone         bool // the fetch lists only the checked partition
		reads         int
		code          kafka.Code
		highWatermark int64
	}{
		"nothing": {event: func(*Fixture, kafka.TopicID) {}},
		"a record": {event: func(r *Fixture, id kafka.TopicID) {
			r.Connect(PlainListener).Send(kafka.KeyProduce, 13, ProduceTo("", id, 7, 1, Sized(100)))
		}, reads: 1, highWatermark: 1},
		"deleted topic": {
			event: func(r *Fixture, id kafka.TopicID) { r.Commit(metadata.TopicDeleted{ID: id}) },
			alone: true, // or the fetch could respond before that log is gone
			reads: 1, code: kafka.UnknownTopicOrPartition, highWatermark: -1,
		},
		"lease in doubt": {event: func(r *Fixture, _ kafka.TopicID) { r.Cluster.(*leasedCluster).lost.Store(true) }, reads: partitions},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := NewFixture(t)
				r.Cluster = &leasedCluster{Cluster: r.Cluster}
				store, topic := trackLogs(r), r.Topic("orders", partitions)
				req := WideFetch("orders", partitions)
				req.MaxWaitMs, req.MinBytes, req.SessionEpoch = 500, 1, -1
				if tt.alone {
					req.Topics[0].Partitions = req.Topics[0].Partitions[7:8]
				}
				consumer, done := r.Connect(PlainListener), make(chan *message.FetchResponse)
				go func() { done <- consumer.Send(kafka.KeyFetch, 12, req).Message.(*message.FetchResponse) }()
				synctest.Wait()
				store.reads = 0
				tt.event(r, topic.ID)
				time.Sleep(time.Second)
				for _, got := range (<-done).Responses[0].Partitions {
					if got.PartitionIndex == 7 && (got.ErrorCode != tt.code || got.HighWatermark != tt.highWatermark) {
						t.Errorf("got %+v, want %v and the high watermark %d", got, tt.code, tt.highWatermark)
					}
				}
				WantList(t, "reads after the wait", []int{store.reads}, tt.reads)
			})
		})
	}
}

func TestReusedSlicesShowOnlyTheRequestedPartitions(t *testing.T) {
	r := NewFixture(t)
	Fill(t, r, r.Topic("wide", 50).ID, 1, 100)
	r.Topic("narrow", 2)
	fetch := func(topic string, partitions int32) []message.FetchResponseTopic {
		req := WideFetch(topic, partitions)
		req.MaxWaitMs, req.SessionEpoch = 0, -1
		return r.Connect(PlainListener).Send(kafka.KeyFetch, 12, req).Message.(*message.FetchResponse).Responses
	}
	for range 3 {
		if got := fetch("wide", 50); len(got[0].Partitions) != 50 || len(got[0].Partitions[0].Records.Bytes) == 0 {
			t.Fatalf("got %+v, want 50 partitions with records in the first", got)
		}
		got := fetch("narrow", 2)
		if len(got) != 1 || got[0].Topic != "narrow" || len(got[0].Partitions) != 2 {
			t.Fatalf("got %+v, want two partitions of narrow", got)
		}
		for _, p := range got[0].Partitions {
			if p.HighWatermark != 0 || len(p.Records.Bytes) > 0 {
				t.Errorf("got %+v, want an empty partition", p)
			}
		}
	}
}
