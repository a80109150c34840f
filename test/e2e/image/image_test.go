//go:build e2e && linux

package image

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

func TestImages(t *testing.T) {
	startPodman(t)
	t.Run("plain/metadata", testMetadata)
	t.Run("plain/confined", testConfined)
	t.Run("plain/no settings", testNoSettings)
	t.Run("plain/volumes", testVolumes)
	t.Run("plain/own file", testOwnFile)
	t.Run("plain/credentials mounted alone", testCredentialsMountedAlone)
	t.Run("plain/web config mounted alone", testWebConfigMountedAlone)
	t.Run("plain/replaced directory", testReplacedDirectory)
	t.Run("plain/init", testInit)
	t.Run("plain/rootless", testRootless)
	t.Run("compose", testCompose)
	t.Run("variables", testVariables)
	t.Run("init scripts", testInitScripts)
	t.Run("rejected", testRejected)
	t.Run("testcontainers", testTestcontainers)
}

func expect(t *testing.T, output string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(output, part) {
			t.Errorf("got %s\nwant it to contain %q", output, part)
		}
	}
}

func awaitReady(t *testing.T, container string) {
	t.Helper()
	harness.Eventually(t, func() error { return exec.Command("podman", "exec", container, "kaasd", "health").Run() })
}

func produce(t *testing.T, address, topic string) {
	t.Helper()
	cmd := exec.Command("kcat", "-b", address, "-P", "-t", topic)
	cmd.Stdin = strings.NewReader("a record\n")
	harness.Run(t, cmd)
}

func consume(t *testing.T, address, topic string) {
	t.Helper()
	expect(t, run(t, "kcat", "-b", address, "-C", "-t", topic, "-e", "-q"), "a record")
}

func testCompose(t *testing.T) {
	address := harness.FreeAddress()
	_, port, _ := net.SplitHostPort(address)
	t.Setenv("PORT", port)
	compose := func(args ...string) *exec.Cmd {
		return exec.Command(harness.Cache("compose/bin/docker-compose"), append([]string{"-p", "e2e", "-f", "testdata/compose.yaml"}, args...)...)
	}
	t.Cleanup(func() { harness.Run(t, compose("down", "-v")) })
	up, err := harness.Start(compose("up", "-d"))
	harness.Must(t, err)
	defer up.Kill()
	// Without systemd, Podman runs no health check by itself.
	const broker = "e2e-kafka-1"
	harness.Must(t, up.WaitUntil(func() bool { return exec.Command("podman", "healthcheck", "run", broker).Run() == nil }))
	harness.Must(t, up.Wait())
	if status := run(t, "podman", "wait", "e2e-init-1"); status != "0" {
		t.Fatalf("init exited with %s: %s", status, run(t, "podman", "logs", "e2e-init-1"))
	}
	produce(t, address, "orders")
	// Only quota.model=kafka accepts a quota for a client ID.
	run(t, "podman", "exec", broker, "/opt/bitnami/kafka/bin/kafka-configs.sh", "--bootstrap-server", "localhost:9092",
		"--alter", "--entity-type", "clients", "--entity-name", "etl", "--add-config", "producer_byte_rate=1048576")

	harness.Run(t, compose("up", "-d", "--force-recreate", "-V", "kafka"))
	awaitReady(t, broker)
	consume(t, address, "orders")
	expect(t, run(t, "kcat", "-b", address, "-L"), `"orders" with 2 partitions`, `"chat" with 3 partitions`)
	expect(t, run(t, "podman", "exec", broker, "kaasd", "quota", "describe"), "etl")
	expect(t, run(t, "podman", "exec", broker, "cat", "/proc/1/comm", "/opt/kafka/NOTICE"), "kaasd\n", "Apache Kafka")
	expect(t, run(t, "podman", "logs", broker), `"dir":"/var/lib/kafka/data"`, `"quota.model":"kafka"`, "Transitioning from RECOVERY to RUNNING")
}

func testVariables(t *testing.T) {
	address := harness.FreeAddress()
	_, port, _ := net.SplitHostPort(address)
	properties := t.TempDir() + "/server.properties"
	write(t, properties, "num.partitions=4\n")
	run(t, "podman", "run", "--pull=never", "-d", "--name=variables", "-p", address+":"+port, "-v", properties+":/mnt/shared/config/server.properties:ro",
		"-e", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://"+address, compat)
	awaitReady(t, "variables")
	produce(t, address, "auto")
	consume(t, address, "auto")
	expect(t, run(t, "kcat", "-b", address, "-L"), `"auto" with 4 partitions`)

	output, err := exec.Command("podman", "exec", "variables", "cub", "kafka-ready", "-b", address, "2", "0").CombinedOutput()
	if err == nil {
		t.Error("cub kafka-ready: got exit status 0, want a failure with one of two brokers")
	}
	expect(t, string(output), "expected 2 brokers")
}

func testInitScripts(t *testing.T) {
	scripts := t.TempDir()
	harness.Must(t, os.Chmod(scripts, 0o755))
	write(t, scripts+"/1.sh", "#!/bin/bash\necho the script ran\n")
	// A file that is not executable is sourced, so it can set variables.
	harness.Must(t, os.WriteFile(scripts+"/2.sh", []byte("export KAFKA_CREATE_TOPICS=sourced:1:1$UNSET\n"), 0o644))
	volume := t.TempDir() // unlike a named volume, it hides the image's /bitnami/kafka
	harness.Must(t, os.Chmod(volume, 0o777))
	for start, want := range []int{1, 0} {
		name := fmt.Sprint("scripts", start)
		run(t, "podman", "run", "--pull=never", "-d", "--name="+name, "--network=none", "--hostname=localhost",
			"-v", scripts+":/docker-entrypoint-initdb.d:ro", "-v", volume+":/bitnami", compat)
		awaitReady(t, name)
		expect(t, run(t, "podman", "exec", name, "kaasd", "topic", "list"), "sourced")
		run(t, "podman", "stop", name)
		if got := strings.Count(run(t, "podman", "logs", name), "the script ran"); got != want {
			t.Errorf("start %d: got %d runs of the script, want %d", start+1, got, want)
		}
	}
}

func testRejected(t *testing.T) {
	for command, want := range map[string]string{
		"kafka-topics --zookeeper zk:2181 --list": "with --bootstrap-server",
		"cub kafka-ready 1 5":                     "usage: kafka-ready -b",
		"cub kafka-ready -z zk:2181 1 5":          "replace -z with -b",
		"cub kafka-ready -b localhost:9092 1 0":   "expected 1 brokers at localhost:9092, but found 0",
		"kafka-storage format --add-scram x":      "KAFKA_CLIENT_USERS",
		"kafka-server-start /etc/kafka/server.properties --override zookeeper.connect=zk:2181 --override min.insync.replicas=2": "needs several brokers",
	} {
		output, err := exec.Command("podman", append([]string{"run", "--pull=never", "--rm", "--network=none", compat}, strings.Fields(command)...)...).CombinedOutput()
		if err == nil {
			t.Errorf("%s: got exit status 0, want a failure", command)
		}
		expect(t, string(output), want)
	}
}

const javaModules = `
import com.github.dockerjava.api.model.PortBinding;
import org.apache.kafka.clients.admin.Admin;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.kafka.*;
import org.testcontainers.utility.DockerImageName;

public class Modules {
    public static void main(String[] args) throws Exception {
        var image = DockerImageName.parse(args[0]);
        check(new KafkaContainer(image.asCompatibleSubstituteFor("apache/kafka")));
        check(new ConfluentKafkaContainer(image.asCompatibleSubstituteFor("confluentinc/cp-kafka")));
    }

    static void check(GenericContainer<?> c) throws Exception {
        c.withCreateContainerCmdModifier(cmd -> cmd.getHostConfig().withPortBindings(PortBinding.parse("127.0.0.1::9092")));
        c.start();
        try (c; var admin = Admin.create(java.util.Map.<String, Object>of("bootstrap.servers", "127.0.0.1:" + c.getMappedPort(9092)))) {
            System.out.println(c.getClass().getName() + " " + admin.describeCluster().clusterId().get());
        }
    }
}`

func testTestcontainers(t *testing.T) {
	soak.Only(t)
	t.Setenv("TESTCONTAINERS_RYUK_DISABLED", "true")
	t.Setenv("TESTCONTAINERS_CHECKS_DISABLE", "true")
	t.Setenv("TESTCONTAINERS_HOST_OVERRIDE", "127.0.0.1")
	const project = "testdata/testcontainers"
	// The program leaves the container running, and its last line is the address.
	words := strings.Fields(run(t, "go", "run", "-C", project, ".", compat))
	produce(t, words[len(words)-1], "go")
	consume(t, words[len(words)-1], "go")

	dir := t.TempDir()
	run(t, "mvn", "-q", "-B", "-f", project+"/pom.xml", "dependency:copy-dependencies", "-DoutputDirectory="+dir)
	write(t, dir+"/Modules.java", javaModules)
	const clusterID = " 4L6g3nShT-eMCtK--X86sw" // set by the modules
	expect(t, harness.Run(t, harness.Java(dir+"/*:"+harness.KafkaClassPath(), dir+"/Modules.java", compat)),
		".KafkaContainer"+clusterID, ".ConfluentKafkaContainer"+clusterID)
}
