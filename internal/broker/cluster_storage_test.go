//go:build !nocluster

package broker_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/storage/segment"
)

func TestClusterRejectsAKafkaDataDirectoryByName(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "__cluster_metadata-0"), 0o700))
	_, err := brokertest.StartCluster(t, 0).Try(1, func(cfg *broker.Config) { cfg.DataDir = dir })
	if !errors.Is(err, segment.ErrKafkaDir) {
		t.Errorf("got %v, want ErrKafkaDir", err)
	}
}

func TestClusterReportsThatEveryWriteIsFlushed(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1)
	described, err := kadm.NewClient(newClient(t, c)).DescribeBrokerConfigs(t.Context(), 1)
	must(t, err)
	for _, config := range described[0].Configs {
		if config.Key == "log.flush" && config.MaybeValue() == "always" {
			return
		}
	}
	t.Error("DescribeConfigs lacks log.flush=always")
}
