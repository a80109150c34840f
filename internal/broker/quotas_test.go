package broker

import (
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota"
	"kaasd/internal/quota/model"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

func openMetadataInMemory(t *testing.T) *metadata.Store {
	t.Helper()
	o := segment.DefaultOptions()
	o.FS, o.Dir, o.NodeID, o.DiskReserve = vfs.Memory(), "/data", 1, 0
	logs, err := segment.Open(o, zap.NewNop(), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- logs.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	log, err := logs.Open(metadata.LogPartition, metadata.LogID, metadata.LogConfig())
	if err != nil {
		t.Fatal(err)
	}
	store, err := metadata.Open(t.Context(), log, metadata.Options{NodeID: 1}, zap.NewNop(), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// Two enforcers on one metadata log stand in for two brokers.
func TestConcurrentAltersOnTwoEnforcersKeepBothKeys(t *testing.T) {
	store, alice := openMetadataInMemory(t), "alice"
	entity := []model.Component{{Type: kafka.EntityUser, Name: &alice}}
	enforcers := map[string]*quota.Enforcer{}
	for _, key := range []string{kafka.ConsumerByteRate, kafka.ProducerByteRate} {
		enforcers[key] = quota.New(model.Kafka(model.DefaultWindows()), quota.DefaultOptions(), zap.NewNop(), nil)
		followQuotas(enforcers[key], quotaStore{store, singleNode{}})
	}
	for _, remove := range []bool{false, true} {
		var wg sync.WaitGroup
		for key, e := range enforcers {
			wg.Go(func() {
				entry := quota.Alteration{Components: entity, Ops: []model.Op{{Key: key, Value: 7, Remove: remove}}}
				if err := e.Alter(t.Context(), time.Now(), []quota.Alteration{entry}, false)[0].Err; err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		want := []quota.Entry{{Components: entity, Values: []model.Value{{Key: kafka.ConsumerByteRate, Value: 7}, {Key: kafka.ProducerByteRate, Value: 7}}}}
		if remove {
			want = nil
		}
		for key, e := range enforcers {
			got, err := e.Describe(model.Filter{})
			if diff := cmp.Diff(want, got); err != nil || diff != "" {
				t.Errorf("enforcer that altered %s: error %v, quotas (-want +got):\n%s", key, err, diff)
			}
		}
	}
}
