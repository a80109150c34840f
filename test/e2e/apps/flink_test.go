//go:build e2e

package apps

import (
	"context"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// The job uses more transactional IDs than the budget holds, and then recovers from a failure.
func TestFlinkSinkOutlastsTheBudgetAndRecovers(t *testing.T) {
	soak.Only(t)
	const records, timeoutMs = 9000, "5000"
	jars, classes := harness.Cache("flink"), t.TempDir()
	harness.Run(t, harness.Command("mvn", "-q", "-B", "-f", filepath.Join(harness.Root(), "test/e2e/apps/testdata/flink/pom.xml"),
		"dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory="+jars))
	classPath := classes + ":" + filepath.Join(jars, "*")
	harness.Run(t, harness.Command("javac", "-proc:none", "-cp", classPath, "-d", classes, "testdata/FlinkSink.java"))

	b := harness.RunSingleNode(t, "--memory-limit=32MiB", "--transaction-max-timeout-ms="+timeoutMs)
	harness.CreateTopic(t, []string{b.Address}, "out", 1, nil)
	job := harness.Command("java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
		"-cp", classPath, "FlinkSink", b.Address, strconv.Itoa(records), timeoutMs)
	if out, err := job.CombinedOutput(); err != nil || !strings.Contains(string(out), "failed once: true") {
		t.Fatalf("the job ended with %v:\n%s\n%s", err, out, b.Tail())
	}
	evictions := b.Metrics(t)["kaasd_transactional_id_evictions_total"]
	t.Logf("%g IDs expired early", evictions)
	if evictions == 0 {
		t.Error("the job did not fill the budget")
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(b.Address), kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	harness.Must(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	seen := map[string]bool{}
	for len(seen) < records {
		fetches := client.PollFetches(ctx)
		harness.Must(t, fetches.Err())
		for _, r := range fetches.Records() {
			if seen[string(r.Value)] {
				t.Fatalf("record %s is duplicated", r.Value)
			}
			seen[string(r.Value)] = true
		}
	}
}
