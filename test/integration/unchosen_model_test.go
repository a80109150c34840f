//go:build !nocluster

package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

func withChosenModel(name string) func(*broker.Config) {
	return func(c *broker.Config) { c.Quota.Model = name }
}

func withUnchosenModel(c *broker.Config) {
	c.Quota.Model, c.Unchosen.QuotaModel = config.UserModel, true
}

func storeQuota(t *testing.T, b *brokertest.Broker) {
	t.Helper()
	results := dial(t, b.Plain).alterAll(1, false, entry("alice", set("producer_byte_rate", 1024)))
	expectEqual(t, "storing a quota", results[0].ErrorCode, kafka.NoError)
}

func wantModelRefusal(t *testing.T, what string, err error) {
	t.Helper()
	if text := fmt.Sprint(err); !strings.Contains(text, "quota.model=kafka") || !strings.Contains(text, "quota.model=user") {
		t.Errorf("%s: got %v, want an error that names both models", what, err)
	}
}

func TestStoredQuotaStopsAStartThatChangesNothing(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrash("/data")
	b := brokertest.Start(t, onCrashFS(fs, storage.FlushAlways, "boot"), withChosenModel(config.KafkaModel))
	storeQuota(t, b)
	fs = fs.AfterKill()
	onDisk := onCrashFS(fs, storage.FlushAlways, "boot")
	wantModelRefusal(t, "start", startError(t, onDisk, withUnchosenModel))
	wantModelRefusal(t, "start with an authorizer", startError(t, onDisk, withUnchosenModel, withNamedAuthorizer))
	cfg := config.Default()
	onDisk(&cfg)
	withUnchosenModel(&cfg)
	wantModelRefusal(t, "config validate", broker.CheckFiles(cfg, zap.NewNop()))
	if diff := cmp.Diff([]string(nil), fs.Calls()); diff != "" {
		t.Errorf("the refusals have changed the directory: %s", diff)
	}

	// Only the recovery can read a log with a torn end.
	file, err := fs.OpenWrite("/data/__kaasd_metadata-0/00000000000000000000.log")
	noErrors(t, err)
	size, _ := file.Size()
	_, err = file.WriteAt([]byte("torn"), size)
	noErrors(t, err)
	wantModelRefusal(t, "start after a torn write", startError(t, onDisk, withUnchosenModel))
	brokertest.Start(t, onDisk, withChosenModel(config.UserModel))
}

func TestStoredQuotaStopsABrokerOfACluster(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1, withChosenModel(config.KafkaModel))
	storeQuota(t, c.Broker(1))
	c.Stop(1)
	_, err := c.Try(1, withUnchosenModel)
	wantModelRefusal(t, "start", err)
}
