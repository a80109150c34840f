//go:build e2e && linux

package docker

import (
	"os"
	"path/filepath"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

const localBroker = "localhost:9092"

// enterWithEngine prepares an engine that can build the image. It returns nil unless
// the caller is the copy of the test in the sandbox.
func enterWithEngine(t *testing.T, architectures ...string) *engine {
	soak.Only(t)
	if !sandbox.Inside() {
		run(t, "go", "mod", "download")
	}
	if !sandbox.Enter(t) {
		return nil
	}
	e := startEngine(t)
	loadBaseImages(t, architectures...)
	return e
}

func TestDocker(t *testing.T) {
	if enterWithEngine(t) == nil {
		return
	}
	loadCompatBaseImage(t)

	run(t, "make", "image", "image-sync", "image-compat")
	version := run(t, "cat", "internal/version/VERSION")
	expect(t, docker(t, "run", "--rm", "kaasd:"+version, "version"), "kaasd "+version)
	expect(t, docker(t, "run", "--rm", "kaasd-sync:latest", "--help"), "kaasd-sync")

	t.Run("run", testRun)
	t.Run("volumes of another user", testVolumesOfAnotherUser)
	t.Run("init", testInitInImage)
	t.Run("compat", testCompat)
	t.Run("CI service", testCIService)
	t.Run("mapped port", testMappedPort)

	// TestDockerTeams runs the other compose files.
	files, err := filepath.Glob(harness.Root() + "/deploy/compose/cluster*.yaml")
	harness.Must(t, err)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			loadServiceImages(t, file)
			testComposeCluster(t, newProject(t, file))
		})
	}
}

// removeAfter removes a container and all unused volumes when the test ends, and shows its log if the test failed.
func removeAfter(t *testing.T, container string) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(try("docker", "logs", "--tail=40", container))
		}
		_, _ = try("docker", "rm", "-f", container) // --rm may be faster
		awaitRemoval(t, container)
		docker(t, "volume", "prune", "-f")
	})
}

func awaitRemoval(t *testing.T, container string) {
	t.Helper()
	await(t, "gone", "sh", "-c", `docker container inspect "$0" >/dev/null || echo gone`, container)
}

// awaitHealthy waits for the result of the image's own health check.
func awaitHealthy(t *testing.T, container string) {
	t.Helper()
	await(t, "is healthy", "docker", "inspect", "--format=is {{.State.Health.Status}}", container)
}

// produceFromContainer produces from another container on a network.
func produceFromContainer(t *testing.T, network, address string) {
	t.Helper()
	docker(t, "run", "--rm", "--network="+network, "kaasd:latest", "perf", "produce", "--bootstrap-server", address,
		"--topic", "inside", "--bytes", "1KiB", "--record-size", "1KiB")
}

func processStatus(t *testing.T, container string) string {
	t.Helper()
	return run(t, "cat", "/proc/"+inspect(t, container, ".State.Pid")+"/status")
}

func testRun(t *testing.T) {
	removeAfter(t, "kaasd")
	command := documented(t, "docker run --rm -d --name kaasd ")
	run(t, "sh", "-c", command)
	awaitHealthy(t, "kaasd")
	expect(t, processStatus(t, "kaasd"), "Uid:\t65532\t65532", "Gid:\t65532\t65532", "CapEff:\t0000000000000000")
	expect(t, run(t, "curl", "-fsS", "http://localhost:9404/metrics"), "\nkaasd_ready 1")
	produce(t, localBroker, "kept")
	produceFromContainer(t, "bridge", inspect(t, "kaasd", ".NetworkSettings.IPAddress")+":9092")

	docker(t, "stop", "kaasd")
	awaitRemoval(t, "kaasd")
	if _, err := os.Stat(inspect(t, "kaasd-data", ".Mountpoint") + "/clean"); err != nil {
		t.Errorf("docker stop left no clean data directory: %v", err)
	}
	run(t, "sh", "-c", command)
	awaitReady(t, "kaasd")
	expectRecords(t, localBroker, "kept")
}

// awaitReady is faster than awaitHealthy, which waits for the check's interval.
func awaitReady(t *testing.T, container string) {
	t.Helper()
	await(t, "", "docker", "exec", container, "kaasd", "health")
}

// Docker gives a new volume the owner and mode of its mount point. Podman gives it to the container's user.
func testVolumesOfAnotherUser(t *testing.T) {
	removeAfter(t, "other")
	for _, path := range []string{"/var/lib/kaasd", "/var/lib/kafka/data", "/bitnami/kafka"} {
		volume := docker(t, "volume", "create")
		var records []string
		for _, record := range []string{"first", "second"} {
			docker(t, "run", "-d", "--name=other", "--user=1000:1000", "-p", "9092:9092", "-v", volume+":"+path, "kaasd:latest")
			awaitReady(t, "other")
			produce(t, localBroker, record)
			records = append(records, record)
			expectRecords(t, localBroker, records...)
			docker(t, "stop", "other")
			equal(t, "exit code after SIGTERM", inspect(t, "other", ".State.ExitCode"), "0")
			docker(t, "rm", "-v", "other")
		}
	}
}

func testCompat(t *testing.T) {
	removeAfter(t, "kafka")
	run(t, "sh", "-c", documented(t, "docker run --rm -d --name kafka "))
	awaitReady(t, "kafka")
	expect(t, processStatus(t, "kafka"), "Name:\tkaasd", "Uid:\t1000\t1000")
	produce(t, localBroker, "first")
	expect(t, run(t, "sh", "-c", documented(t, "docker exec kafka ")), "orders")
}

// testCIService starts a container as GitHub Actions starts the guide's service.
func testCIService(t *testing.T) {
	removeAfter(t, "service")
	docker(t, "network", "create", "job")
	docker(t, "run", "-d", "--name=service", "--network=job", "--network-alias=kafka", "-p", "9092:9092", "-p", "9404:9404",
		"-e", "KAASD_DATA_DIR=:memory:", "kaasd:latest")
	awaitHealthy(t, "service")
	produce(t, localBroker, "first")
	expectRecords(t, localBroker, "first")
	produceFromContainer(t, "job", "kafka:9092")
}

// testMappedPort takes the steps of the guide's generic container for Testcontainers.
func testMappedPort(t *testing.T) {
	removeAfter(t, "mapped")
	docker(t, "run", "-d", "--name=mapped", "-p", "127.0.0.1::9092", "kaasd:latest",
		"start", "--data-dir=:memory:", "--advertised-listeners-file=/etc/kaasd/advertised")
	await(t, "waiting for the advertised listeners file", "docker", "logs", "mapped")
	address := docker(t, "port", "mapped", "9092")
	file := t.TempDir() + "/advertised"
	write(t, file, "PLAINTEXT://"+address)
	docker(t, "cp", file, "mapped:/etc/kaasd/advertised")
	awaitReady(t, "mapped")
	produce(t, address, "first")
	expectRecords(t, address, "first")
}
