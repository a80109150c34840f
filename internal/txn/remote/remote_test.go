package remote

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/coordinator"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/cluster/peer/peertest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/txn"
)

const currentEpoch = 5

// fakeBroker provides the dependencies of a Server. It knows only the topics passed to server.
type fakeBroker struct {
	coordinator.Permanent
	image                  *metadata.Image
	id                     int64
	confirmErr, catchUpErr error
	calls                  atomic.Int32 // that reached its participants
}

func (b *fakeBroker) Confirm(context.Context) error { return b.confirmErr }
func (b *fakeBroker) CatchUp(context.Context) error { return b.catchUpErr }
func (b *fakeBroker) Image() *metadata.Image        { return b.image }

func (*fakeBroker) Sync(context.Context, []txn.Participant) error { return nil }

func (b *fakeBroker) Prepare(_ context.Context, _ int64, all []txn.Participant) (ends []int64, err error) {
	b.calls.Add(1)
	for _, p := range all {
		ends = append(ends, 100*b.id+int64(p.Partition))
	}
	return ends, nil
}

// HasOpenTxn finds a transaction only on broker 2.
func (b *fakeBroker) HasOpenTxn(context.Context, int64, []txn.Participant) (bool, error) {
	return b.id == 2, nil
}

func (b *fakeBroker) WriteMarkers(context.Context, txn.Decision, int32) error {
	b.calls.Add(1)
	return nil
}

func (b *fakeBroker) server(t *testing.T, changes ...metadata.Change) Server {
	meta, err := metadata.OpenShared(t.Context(), kvtest.NewMemory(), objecttest.NewMemory(), metadata.Options{}, zap.NewNop(), nil)
	if err == nil && len(changes) > 0 {
		_, err = meta.Commit(t.Context(), changes...)
	}
	if err != nil {
		t.Fatal(err)
	}
	b.image = meta.Image()
	return Server{Local: b, Metadata: b, Lease: b, View: cluster.NewSingleNode("", 0, currentEpoch)}
}

// movingView has the groups on broker 0 and the partitions on broker 2. Its first lookup
// of a partition still returns broker 1.
type movingView struct{ lookups kafka.BrokerID }

func (v *movingView) Assignment(kafka.TopicID, int32) cluster.Assignment {
	v.lookups++
	return cluster.Assignment{Leader: min(v.lookups, 2)}
}

func (*movingView) Coordinator(cluster.CoordinatorType, string) (kafka.BrokerID, error) {
	return 0, nil
}

func TestPrepareFollowsAPartitionToItsNewLeader(t *testing.T) {
	brokers := []*fakeBroker{{id: 0}, {id: 1, confirmErr: errors.New("revoked")}, {id: 2}}
	nodes := peertest.Start(t, len(brokers))
	for i, b := range brokers {
		b.server(t).Register(nodes[i])
	}
	all := []txn.Participant{{Topic: kafka.TopicID{1}, Partition: 1}, {Group: "g"}, {Topic: kafka.TopicID{1}, Partition: 2}}
	got, err := Router{Node: nodes[0], View: new(movingView)}.Participants(0).Prepare(t.Context(), 1, all)
	if want := []int64{201, 0, 202}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	if n := brokers[0].calls.Load(); n != 1 {
		t.Errorf("the group was prepared %d times, want once", n)
	}
}

func TestOpenTransactionIsFoundOnItsNewLeader(t *testing.T) {
	brokers := []*fakeBroker{{id: 0}, {id: 1, confirmErr: errors.New("revoked")}, {id: 2}}
	nodes := peertest.Start(t, len(brokers))
	for i, b := range brokers {
		b.server(t).Register(nodes[i])
	}
	p := Router{Node: nodes[0], View: new(movingView)}.Participants(0)
	all := []txn.Participant{{Group: "g"}, {Topic: kafka.TopicID{1}}}
	for i, want := range []bool{false, true} {
		if got, err := p.HasOpenTxn(t.Context(), 1, all[:i+1]); err != nil || got != want {
			t.Errorf("%d participants: got %t, %v, want %t", i+1, got, err, want)
		}
	}
}

func TestUnknownPartitionOfAKnownTopicMayBeNew(t *testing.T) {
	b := &fakeBroker{catchUpErr: errors.New("etcd is down")}
	s := b.server(t, metadata.TopicCreated{Name: "t", ID: kafka.TopicID{1}, Partitions: 1})
	for partition, want := range []error{nil, b.catchUpErr} {
		r := prepareRequest{Participants: []txn.Participant{{Topic: kafka.TopicID{1}, Partition: int32(partition)}}}
		if _, err := s.prepare(t.Context(), r); !errors.Is(err, want) {
			t.Errorf("partition %d: got %v, want %v", partition, err, want)
		}
	}
}

// epochPerShard gives each shard its number as the coordinator epoch.
type epochPerShard struct{ *movingView }

func (epochPerShard) Assignment(_ kafka.TopicID, shard int32) cluster.Assignment {
	return cluster.Assignment{LeaderEpoch: shard}
}

func TestMarkersAreFencedByTheEpochOfTheirShard(t *testing.T) {
	node := peertest.Start(t, 1)[0]
	s := new(fakeBroker).server(t)
	s.View = epochPerShard{}
	s.Register(node)
	d := txn.Decision{Targets: []txn.Target{{Group: "g"}}}
	for shard, want := range map[int32]kafka.Code{1: kafka.NoError, 2: kafka.TransactionCoordinatorFenced} {
		err := Router{Node: node, View: s.View}.Participants(shard).WriteMarkers(t.Context(), d, 1)
		if kafka.CodeOf(err) != want {
			t.Errorf("shard %d: got %v, want %s", shard, err, want)
		}
	}
}

func TestResponseOfAnotherLengthIsRejected(t *testing.T) {
	node := peertest.Start(t, 1)[0]
	joinMethod.Handle(node, func(context.Context, txn.JoinRequest) ([]peer.Result, error) { return make([]peer.Result, 2), nil })
	prepareMethod.Handle(node, func(context.Context, prepareRequest) ([]int64, error) { return make([]int64, 2), nil })
	r, one := Router{Node: node, View: new(movingView)}, []txn.Participant{{Group: "g"}}
	if got := r.Join(t.Context(), txn.JoinRequest{Participants: one}); len(got) != 1 || got[0] == nil {
		t.Errorf("Join: got %v, want one error", got)
	}
	if got, err := r.Participants(0).Prepare(t.Context(), 1, one); err == nil {
		t.Errorf("Prepare: got %v, want an error", got)
	}
}

func TestMarkersNeedCurrentState(t *testing.T) {
	down := kafka.Errorf(kafka.RequestTimedOut, "etcd is down")
	group, partition := txn.Participant{Group: "g"}, txn.Participant{Topic: kafka.TopicID{1}}
	for name, tt := range map[string]struct {
		broker *fakeBroker
		target txn.Participant
		epoch  int32
		want   kafka.Code
	}{
		"group":              {&fakeBroker{catchUpErr: down}, group, currentEpoch, kafka.NoError},
		"former coordinator": {&fakeBroker{}, group, currentEpoch - 1, kafka.TransactionCoordinatorFenced},
		"former owner":       {&fakeBroker{confirmErr: down}, group, currentEpoch, kafka.NotLeaderOrFollower},
		"deleted topic":      {&fakeBroker{}, partition, currentEpoch, kafka.NoError},
		"possibly new topic": {&fakeBroker{catchUpErr: down}, partition, currentEpoch, kafka.RequestTimedOut},
	} {
		r := markersRequest{Decision: txn.Decision{Targets: []txn.Target{{Participant: tt.target}}}, CoordinatorEpoch: tt.epoch}
		_, err := tt.broker.server(t).writeMarkers(t.Context(), r)
		if written := tt.broker.calls.Load() > 0; kafka.CodeOf(err) != tt.want || written != (err == nil) {
			t.Errorf("%s: got %v (written: %t), want %s", name, err, written, tt.want)
		}
	}
}
