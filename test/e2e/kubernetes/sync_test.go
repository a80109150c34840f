//go:build e2e

package kubernetes

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
)

func (r *release) hasPassword(user, password string) bool {
	stored := r.credentials().Users[user].Scram
	derived, err := kafka.NewScramCredential(stored.Mechanism, password, stored.Salt, stored.Iterations)
	must(r.t, err)
	return bytes.Equal(stored.StoredKey, derived.StoredKey)
}

func (c *cluster) testStrimzi(t *testing.T) {
	c.installCRD(t, "kafka.strimzi.io", "v1beta2", "KafkaUser")
	r := c.install(t, "strimzi", "--set", "sync.apiGroup=kafka.strimzi.io,sync.apiVersion=v1beta2,sync.selector=strimzi.io/cluster=main,sync.secretPrefix=kafka-")
	r.userAPI = "kafka.strimzi.io/v1beta2"
	must(t, c.request(http.MethodPost, r.path(r.userAPI, "kafkausers"), "apiVersion: "+r.userAPI+"\nkind: KafkaUser\nmetadata: {name: unselected}", nil))
	r.applyUser("malformed", "quotas: [1]")
	tooLong := strings.Repeat("a", 253) // for a Secret's name, with the prefix
	r.applyUser(tooLong, scramAuth)
	r.applyUser("alice", "authentication: {type: scram-sha-512, password: {valueFrom: {secretKeyRef: {name: passwords, key: alice}}}}, "+
		"quotas: {producerByteRate: 1, consumerByteRate: 2, requestPercentage: 3, controllerMutationRate: 0.5}")
	r.startSync()
	r.awaitCondition("malformed", "Ready=False InvalidSpec: spec.quotas must be an object")
	r.awaitCondition(tooLong, "Ready=False PasswordUnavailable: cannot create")
	r.awaitCondition("alice", "Ready=False PasswordUnavailable")
	for _, password := range []string{"first", "second"} {
		r.applySecret("passwords", map[string][]byte{"alice": []byte(password)})
		r.awaitCondition("alice", "Ready=True")
		must(t, r.sync.WaitUntil(func() bool { return r.hasPassword("alice", password) }))
	}

	r.applyUser("alice", "quotas: {producerByteRate: -1}")
	r.awaitCondition("alice", "Ready=False InvalidSpec")
	users := r.credentials().Users
	want := map[string]float64{kafka.ProducerByteRate: 1, kafka.ConsumerByteRate: 2, kafka.RequestPercentage: 3, kafka.ControllerMutationRate: 0.5}
	if diff := cmp.Diff(want, users["alice"].Quotas); diff != "" || len(users) != 1 {
		t.Errorf("got %d users, want only alice with her previous quotas (-want +got):\n%s", len(users), diff)
	}

	// Strimzi 1.0 removes v1beta2, while kaasd-sync is running and before it next starts.
	c.installCRD(t, "kafka.strimzi.io", "v1", "KafkaUser")
	r.userAPI = "kafka.strimzi.io/v1"
	must(t, r.sync.WaitForOutput(`"api_version":"kafka.strimzi.io/v1"`))
	r.delete(r.userAPI, "kafkausers/alice")
	must(t, r.sync.WaitUntil(func() bool { return len(r.credentials().Users) == 0 }))
	must(t, r.sync.Stop())
	r.startSync()
	r.applyUser("bob", scramAuth)
	r.awaitCondition("bob", "Ready=True")
}

func (c *cluster) testCredentialsSecret(t *testing.T) {
	r := c.install(t, "secret")
	r.applySecret(credentialsSecret, map[string][]byte{"credentials.json": []byte("foreign")})
	r.sync = r.newPod("deployments/kaasd-sync")
	r.sync.launch()
	must(t, r.sync.WaitForOutput("it was not created by kaasd-sync"))
	if string(r.secret(credentialsSecret).Data["credentials.json"]) != "foreign" || r.sync.passes(r.sync.spec.Containers[0].ReadinessProbe) {
		t.Error("kaasd-sync overwrites a foreign Secret or reports that it is ready")
	}
	r.delete("v1", "secrets/"+credentialsSecret)
	must(t, r.sync.WaitForOutput("kaasd-sync ready"))
	must(t, r.sync.Stop())

	// An invalid resource keeps its entry, so one huge entry can fill the Secret.
	r.applyUser("huge", "quotas: {producerByteRate: 1, producerMaxByteRatePerBroker: 2}")
	huge := fmt.Appendf(nil, `{"users":[{"username":"huge","authType":"tls","tlsCN":%q}]}`, strings.Repeat("x", 1<<20-200))
	r.applySecret(credentialsSecret, map[string][]byte{"credentials.json": huge})
	r.startSync()
	r.applyUser("alice", scramAuth)
	r.awaitCondition("alice", "Ready=False SecretTooLarge")
	r.applyUser("small", "authentication: {type: tls}")
	r.awaitCondition("small", "Ready=True")
	r.delete(r.userAPI, "kafkausers/huge")
	r.awaitCondition("alice", "Ready=True")

	before := r.credentials().SHA256
	r.delete("v1", "secrets/"+credentialsSecret)
	must(t, r.sync.WaitUntil(func() bool { return c.get(r.path("v1", "secrets/"+credentialsSecret), nil) == nil }))
	if r.credentials().SHA256 != before {
		t.Error("the recreated Secret differs from the deleted one")
	}
}

func (r *release) awaitSyncReady(want bool) {
	r.t.Helper()
	must(r.t, r.sync.WaitUntil(func() bool {
		return r.sync.passes(r.sync.spec.Containers[0].ReadinessProbe) == want && (r.sync.metric("kaasd_sync_ready") == 1) == want
	}))
}

// testOutage stops the API server under one kaasd-sync, and starts another meanwhile.
func (c *cluster) testOutage(t *testing.T) {
	running, restarted := c.install(t, "running"), c.install(t, "restarted")
	versions := map[*release]string{}
	for _, r := range []*release{running, restarted} {
		r.startSync()
		r.applyUser("alice", scramAuth)
		r.awaitCondition("alice", "Ready=True")
		versions[r] = r.secret(credentialsSecret).Metadata.ResourceVersion
	}
	must(t, restarted.sync.Stop())
	c.server.Kill()
	restarted.sync.launch()
	for r := range versions {
		must(t, r.sync.WaitForOutput("connection refused"))
	}
	for r := range versions {
		r.awaitSyncReady(false)
	}
	c.startServer(t)
	for r, version := range versions {
		r.awaitSyncReady(true)
		// This changes the status but not the file, and shows that the sync has resumed.
		r.applyUser("alice", scramAuth+", template: {}")
		r.awaitCondition("alice", "Warning=True")
		if got := r.secret(credentialsSecret).Metadata.ResourceVersion; got != version {
			t.Errorf("%s: the Secret was rewritten: got version %s, want %s", r.namespace, got, version)
		}
	}
}

// BenchmarkSync measures kaasd-sync with 2,000 SCRAM users that have generated passwords.
// An iteration changes one quota and polls the status, which is written after the Secret.
// Polling the Secret itself would overload the API server.
func BenchmarkSync(b *testing.B) {
	const users = 2000
	r := startCluster(b).install(b, "bench")
	r.startSync()
	rate := 1 << 20
	apply := func(i int) {
		r.applyUser(fmt.Sprint("application-", i), fmt.Sprintf("%s, quotas: {producerByteRate: %d, consumerByteRate: 2097152}", scramAuth, rate))
	}
	change := func() float64 {
		start := time.Now()
		rate++
		apply(users - 1)
		r.awaitCondition(fmt.Sprint("application-", users-1), "Ready=True")
		latency := time.Since(start)
		if !bytes.Contains(r.secret(credentialsSecret).Data["credentials.json"], fmt.Append(nil, ":", rate)) {
			b.Fatal("the user is ready, but the Secret lacks its quota")
		}
		return latency.Seconds()
	}
	peakWhenReady := func() float64 {
		must(b, r.sync.WaitUntil(func() bool { return r.sync.metric(`kaasd_sync_users{state="ready"}`) == users }))
		usage, err := r.sync.Usage()
		must(b, err)
		return float64(usage.PeakResident) / 1e6
	}
	for i := range users {
		apply(i)
	}
	peakWhenReady()
	var latencies []float64
	for b.Loop() {
		latencies = append(latencies, change())
	}
	peak := peakWhenReady()
	must(b, r.sync.Stop())
	r.startSync()
	b.ReportMetric(change(), "s/change-after-restart")
	b.ReportMetric(slices.Sorted(slices.Values(latencies))[len(latencies)/2], "s/median-change")
	b.ReportMetric(slices.Max(latencies), "s/slowest-change")
	b.ReportMetric(max(peak, peakWhenReady()), "peak-MB")
	b.ReportMetric(r.sync.metric("kaasd_sync_credentials_bytes")/users, "file-bytes/user")
}
