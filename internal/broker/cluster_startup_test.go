//go:build !nocluster

package broker

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/cluster/heartbeat"
	"kaasd/internal/config"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/object/retry"
)

func TestStartSaysWhatItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, logs := observer.New(zap.InfoLevel)
		bucket := objecttest.NewFaulty(objecttest.NewMemory())
		bucket.SetHook(func(c objecttest.Call) (f fault.Fault) {
			if c.Method == objecttest.List && strings.HasPrefix(c.Name, "beat/") {
				f = fault.Fault{Delay: 20 * time.Second, Outcome: fault.Fail}
			}
			return f
		})
		c := &clusterBackend{b: &Broker{cfg: config.Default(), log: zap.New(core)}, requests: retry.Wrap(bucket, nil)}
		stores := heartbeat.Options{KV: kvtest.NewMemory(), Bucket: c.requests, Lease: time.Minute}
		c.heartbeat = heartbeat.New(stores, zap.NewNop(), nil)
		result := make(chan error)
		go func() {
			_, err := c.openShared(t.Context(), stores, metadata.Options{})
			result <- err
		}()

		time.Sleep(5 * time.Second)
		if logs.FilterMessage("the start is waiting for the bucket").Len() != 1 {
			t.Errorf("after 5 s: got %v, want one line about the bucket", logs.All())
		}
		if err := <-result; !errors.Is(err, fault.ErrInjected) {
			t.Errorf("got error %v, want that of the bucket", err)
		}
		failures := logs.FilterMessageSnippet("trying again").FilterFieldKey("error")
		if got, want := failures.Len(), minStartupAttempts-1; got != want {
			t.Errorf("got %d failed attempts in the log, want %d", got, want)
		}
	})
}
