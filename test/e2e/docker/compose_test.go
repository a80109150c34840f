//go:build e2e && linux

package docker

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// project runs "docker compose" on one file.
type project func(args ...string) string

func newProject(t *testing.T, file string) project {
	compose := func(args ...string) string {
		t.Helper()
		return docker(t, append([]string{"compose", "-f", file}, args...)...)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(compose("logs", "--tail=20"))
		}
		compose("down", "-v", "-t", "0")
	})
	return compose
}

// up starts the project, and waits until its brokers are healthy.
func (compose project) up(t *testing.T, brokers ...string) {
	t.Helper()
	compose("up", "-d")
	for _, broker := range brokers {
		container := compose("ps", "-aq", broker)
		awaitHealthy(t, container)
		expect(t, processStatus(t, container), "Uid:\t65532\t65532", "CapBnd:\t0000000000000000", "NoNewPrivs:\t1")
	}
}

// down stops the project, and removes all but its volumes.
func (compose project) down(t *testing.T, brokers ...string) {
	t.Helper()
	compose("stop")
	for _, broker := range brokers {
		equal(t, "exit code of "+broker, inspect(t, compose("ps", "-aq", broker), ".State.ExitCode"), "0")
	}
	compose("down")
}

func (compose project) network(t *testing.T, service string) string {
	t.Helper()
	return inspect(t, compose("ps", "-q", service), ".HostConfig.NetworkMode")
}

// kill restarts a broker after "docker kill". It logs whether the others evicted it, which they
// cannot if the container loses its name or address before their dial.
func (compose project) kill(t *testing.T, victim string, brokers, addresses []string) {
	t.Helper()
	survivor := addresses[(slices.Index(brokers, victim)+1)%len(brokers)]
	evictions := func() int { return strings.Count(compose("logs"), "evicted a broker") }
	before := evictions()
	container := compose("ps", "-q", victim)
	start := time.Now()
	docker(t, "kill", container)
	await(t, " 2 brokers:", "kcat", "-b", survivor, "-L")
	t.Logf("%s was gone %v after docker kill; evictions: %d", victim, time.Since(start), evictions()-before)
	expectRecords(t, survivor, addresses...)
	docker(t, "start", container)
	awaitHealthy(t, container)
}

func testComposeCluster(t *testing.T, compose project) {
	brokers := []string{"kaasd-1", "kaasd-2", "kaasd-3"}
	addresses := []string{"127.0.0.1:19092", "127.0.0.1:29092", "127.0.0.1:39092"}
	compose.up(t, brokers...)
	for _, address := range addresses {
		await(t, " 3 brokers:", "kcat", "-b", address, "-L")
		produce(t, address, address)
	}
	expect(t, run(t, "kcat", "-b", "localhost:19092", "-L"), addresses...)
	expect(t, strings.ToLower(run(t, "curl", "-fsS", "http://localhost:19404/ui/")), "<html")
	produceFromContainer(t, compose.network(t, "kaasd-1"), "kaasd-1:9092")
	for _, broker := range brokers {
		compose.kill(t, broker, brokers, addresses)
	}

	compose.down(t, brokers...)
	compose.up(t, brokers...)
	expectRecords(t, "localhost:19092", addresses...)
}
