//go:build e2e

package monitoring

import (
	"math"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// TestNoisyClientGuide finds a noisy Java producer beside a quiet librdkafka producer, observes
// a broker total as docs/policy.md describes, and enforces it.
func TestNoisyClientGuide(t *testing.T) {
	t.Parallel()
	const (
		total     = 500 << 10
		unbounded = math.MaxFloat64
		noisyRate = `rate(kaasd_client_bytes_total{direction="produce", client_id="noisy"}[8s])`
		quietRate = `rate(kaasd_client_bytes_total{direction="produce", client_id="quiet"}[8s])`
	)
	dir := t.TempDir()
	b := harness.RunSingleNode(t, "--quota-policy-file", writeFile(t, dir, "policy.yaml", "version: 1\n"))
	p := startPrometheus(t, b)
	browser := openBrowser(t, b, "guide.mjs", "http://"+b.HTTP+"/ui/")
	quiet := start(t, harness.Command(harness.Cache("venv", "bin", "python"), "quiet_producer.py", b.Address))
	start(t, harness.Tool("ProducerPerformance", "--bootstrap-server", b.Address, "--topic", "events", "--num-records", "1000000",
		"--record-size", "20480", "--throughput", "50", "--command-property", "client.id=noisy", "buffer.memory=1048576"))

	// 1. Find the noisy client.
	p.await(t, noisyRate, 1.5*total, unbounded)
	p.await(t, quietRate, 0.2*total, 0.5*total)
	browser.check(t, "found")

	// 2. Observe the suggested policy, with a broker total.
	suggestion, err := harness.Command(b.Binary, "quota", "suggest", "--headroom", "4", "--http", "http://"+b.HTTP).Output()
	must(t, err)
	policy := string(suggestion) + "broker: {produce: 500KiB, mode: observe}\n"
	writeFile(t, dir, "policy.yaml", policy)
	p.await(t, `kaasd_quota_observed_excess_bytes_total{scope="broker"}`, total, unbounded)
	p.await(t, `sum(kaasd_client_throttled_seconds_total)`, 0, 0)
	browser.check(t, "observed")

	// 3. Enforce it. The noisy client gets what the quiet one leaves.
	writeFile(t, dir, "policy.yaml", strings.ReplaceAll(policy, "mode: observe", "mode: enforce"))
	p.await(t, noisyRate, 0.5*total, 0.8*total)
	p.await(t, "sum("+noisyRate+" or "+quietRate+")", 0.9*total, 1.1*total)
	p.await(t, `rate(kaasd_client_throttled_seconds_total{client_id="noisy"}[8s])`, 0.5, unbounded)
	p.await(t, `sum(kaasd_client_throttled_seconds_total{client_id="quiet"})`, 0, 0)
	browser.check(t, "enforced")

	// 4. Stop the quiet client. The noisy one gets the whole total.
	quiet.Kill()
	if strings.Contains(quiet.Output(), "throttled") {
		t.Errorf("the quiet client was throttled:\n%s", quiet.Output())
	}
	p.await(t, noisyRate, 0.95*total, 1.05*total)
	browser.check(t, "reassigned")
}
