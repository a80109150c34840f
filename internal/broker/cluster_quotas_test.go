//go:build !nocluster

package broker_test

import (
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
)

func TestClusterWarnsAboutTheUserModel(t *testing.T) {
	t.Parallel()
	for model, want := range map[string]int{"user": 1, "kafka": 0} {
		core, logs := observer.New(zap.WarnLevel)
		brokertest.StartLogged(t, zap.New(core), func(cfg *broker.Config) {
			cfg.Cluster.KV, cfg.Cluster.Bucket, cfg.Cluster.Listen = kvtest.NewMemory(), objecttest.NewMemory(), "127.0.0.1:0"
			cfg.Quota.Model = model
		}).Stop()
		if got := logs.FilterMessageSnippet("only on the broker that receives").Len(); got != want {
			t.Errorf("quota.model=%s: got %d warnings, want %d", model, got, want)
		}
	}
}
