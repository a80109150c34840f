package deadletter

import (
	"errors"
	"testing"
	"testing/synctest"

	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
)

type leaderless struct{ Cluster }

func (leaderless) Assignment(kafka.TopicID, int32) cluster.Assignment {
	return cluster.Assignment{Leader: cluster.NoBroker}
}

func TestTargetFromAnotherBrokerIsNotMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, bucket := kvtest.NewMemory(), objecttest.NewMemory()
		brokerWith := func(changes ...metadata.Change) *metadata.Store {
			s, err := metadata.OpenShared(t.Context(), store, bucket, metadata.Options{}, zap.NewNop(), nil)
			if err == nil {
				_, err = s.Commit(t.Context(), changes...)
			}
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		source := share.Key{Topic: kafka.TopicID{1}}
		coordinator := brokerWith(metadata.TopicCreated{Name: "jobs", ID: source.Topic, Partitions: 1},
			metadata.GroupConfigsSet{Group: "g", Configs: map[string]string{metadata.DeadLetterTopicConfig: "dlq"}})
		enabled := map[string]string{metadata.DeadLetterEnableConfig: "true"}
		brokerWith(metadata.TopicCreated{Name: "dlq", ID: kafka.TopicID{2}, Partitions: 1, Configs: enabled})

		w := NewWriter(Options{Metadata: coordinator, Cluster: leaderless{}})
		got, err := w.send(t.Context(), attempt{group: "g", source: source, failures: make([]share.Failure, 1)})
		if !errors.Is(err, errNoLeader) {
			t.Errorf("got %+v and error %v, want a wait for the leader", got, err)
		}
	})
}
