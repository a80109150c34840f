package produce_test

import (
	"testing"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/codec/record"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/storage/vfs"
)

func TestBatchesStayInOrderWhileLogLoads(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
		p := r.Connect(PlainListener)
		for i, step := range []struct {
			leader   kafka.BrokerID
			producer int64
			sequence int32
			want     kafka.Code
		}{
			{cluster.NoBroker, 1, 0, kafka.NotLeaderOrFollower},
			{cluster.NoBroker, 2, 0, kafka.NotLeaderOrFollower},
			{1, 1, 1, kafka.NotLeaderOrFollower},
			{1, 1, 2, kafka.NotLeaderOrFollower},
			{1, 3, 1, kafka.NoError}, // another producer
			{1, 1, 0, kafka.NoError},
			{1, 1, 1, kafka.NoError},
			{1, 1, 2, kafka.NoError},
			{1, 1, 3, kafka.NoError},
			{1, 2, 1, kafka.NotLeaderOrFollower},
			{1, 2, 1, kafka.NoError}, // another broker has acknowledged sequence 0
		} {
			f.Leader = step.leader
			if got := p.Produce(12, "t", kafka.TopicID{}, Sequenced(step.producer, step.sequence)); got.ErrorCode != step.want || got.CurrentLeader != nil {
				t.Fatalf("step %d: got %+v, want %s and no leader hint", i, got, step.want)
			}
		}
	})
}

func TestRejectedBatchesAreBounded(t *testing.T) {
	const maxRejectedBatches = 1024
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, _ *FakeRemote) {
		p := r.Connect(PlainListener)
		for producer := range int64(maxRejectedBatches + 1) {
			p.Produce(12, "missing", kafka.TopicID{}, Sequenced(producer, 0))
			if want := producer == maxRejectedBatches; p.Last.Close != want {
				t.Fatalf("producer %d: got close=%v, want %v", producer, p.Last.Close, want)
			}
		}
	})
}

func TestSequencesSurviveRestarts(t *testing.T) {
	fs := vfs.Memory()
	r := NewFixture(t, OnDisk(fs))
	id := r.Topic("orders", 1).ID
	send := func(r *Fixture, sequence int32) (kafka.Code, int64) {
		b := record.NewBuilder(record.None).Producer(9, 0, sequence).Add(time.Now().UnixMilli(), nil, nil).Batch()
		got := r.Connect(PlainListener).Produce(13, "", id, b)
		return got.ErrorCode, got.BaseOffset
	}
	send(r, 0)
	send(r, 1)
	r.Stop()
	r = NewFixture(t, OnDisk(fs))
	if code, base := send(r, 1); code != kafka.NoError || base != 1 {
		t.Errorf("duplicate batch: got %v at %d, want NONE at 1", code, base)
	}
	if code, base := send(r, 2); code != kafka.NoError || base != 2 {
		t.Errorf("next batch: got %v at %d, want NONE at 2", code, base)
	}
}
