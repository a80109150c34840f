package cli

import (
	"strings"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
)

func TestPerfConsumeEndsIfCompactionRemovedTheLastRecord(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) {
		c.Storage.RetentionInterval = 10 * time.Millisecond
		c.Properties["log.cleaner.backoff.ms"] = "10"
	})
	env := []string{"KAASD_BOOTSTRAP_SERVER=" + b.Plain}
	wantRun(t, env, "", "topic create t --partitions 1 --config cleanup.policy=compact --config delete.retention.ms=0 "+
		"--config max.compaction.lag.ms=1 --config segment.ms=1 --config min.cleanable.dirty.ratio=0", exit.OK, `(?s:.*)`)
	wantRun(t, env, `{"key":"a","value":"v"}`+"\n"+`{"key":"b","value":null}`, "topic produce t --format json", exit.OK, "")
	awaitMatch(t, `^v\n$`, func() string { return mustRun(t, env, "topic", "consume", "t") })
	if got := mustRun(t, env, "perf", "consume", "--topic", "t"); !strings.HasPrefix(got, "consumed 1 record ") {
		t.Errorf("got %q, want 1 record", got)
	}
}
