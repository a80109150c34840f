package topicapi_test

import (
	"slices"
	"testing"

	"kaasd/internal/cluster"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/topicapi"
	"kaasd/internal/kafka"
)

func TestPartitionWithoutALeaderKeepsItsReplicaCount(t *testing.T) {
	lists := topicapi.NewReplicaLists(NewFixture(t).Cluster, map[kafka.BrokerID]string{2: "", 3: ""}, 3, true)
	for name, tt := range map[string]struct{ owner, want []int32 }{
		"a stopped owner":   {[]int32{2}, []int32{2, 1, 3}},
		"a forgotten owner": {[]int32{9}, []int32{1, 2, 3}},
		"no owner":          {nil, []int32{1, 2, 3}},
	} {
		got := lists.Complete(cluster.Assignment{Leader: cluster.NoBroker, Replicas: tt.owner})
		if !slices.Equal(got.Replicas, tt.want) || len(got.ISR) > 0 {
			t.Errorf("%s: got %+v, want the replicas %v and no ISR", name, got, tt.want)
		}
	}
}
