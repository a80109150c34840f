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
	"kaasd/internal/cluster/peer/peertest"
	"kaasd/internal/kafka"
	"kaasd/internal/kv/kvtest"
	"kaasd/internal/metadata"
	"kaasd/internal/object/objecttest"
	"kaasd/internal/txn"
)

const currentEpoch = 5

// fakeBroker provides the dependencies of a Server. It knows no topics.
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

func (b *fakeBroker) WriteMarkers(context.Context, txn.Decision, int32) error {
	b.calls.Add(1)
	return nil
}

func (b *fakeBroker) server(t *testing.T) Server {
	meta, err := metadata.OpenShared(t.Context(), kvtest.NewMemory(), objecttest.NewMemory(), metadata.Options{}, zap.NewNop(), nil)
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
