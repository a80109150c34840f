package harness

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// KafkaVersion is the Apache Kafka release that kaasd is compared with.
const KafkaVersion = "4.4.0"

// Cache returns a path in the directory that scripts/install.sh fills.
func Cache(elem ...string) string {
	dir := cmp.Or(os.Getenv("KAASD_CACHE"), filepath.Join(Root(), ".cache"))
	return filepath.Join(append([]string{dir}, elem...)...)
}

// KafkaClassPath returns the class path of Apache Kafka's broker and tools.
func KafkaClassPath() string { return Cache("kafka-"+KafkaVersion, "*") }

// QuickJVM holds the JVM options that favor startup time over throughput. The codecs need native access.
var QuickJVM = []string{"-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:CICompilerCount=1", "-XX:+UseSerialGC", "-XX:-UsePerfData",
	"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", "--enable-native-access=ALL-UNNAMED"}

// ServerJVM holds the heap and collector options of kafka-server-start.sh. Use it
// for benchmarks.
var ServerJVM = []string{"-Xms1g", "-Xmx1g", "-XX:+UseG1GC"}

// Run runs cmd and returns its output. It fails the test unless the exit status is 0.
func Run(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	p, err := Start(cmd)
	if err == nil {
		err = p.Wait()
	}
	if err != nil {
		t.Fatalf("run %s: %v", cmd, err)
	}
	return p.Output()
}

// Kafka is a node of an Apache Kafka cluster. It keeps its addresses and data across
// restarts.
type Kafka struct {
	*Process
	Address string // host:port of the plaintext listener
	DataDir string
	Startup time.Duration // from starting the JVM to the first response

	controller string   // host:port
	launcher   []string // runs java; may be nil
	args       []string // of java
}

const kafkaProperties = `process.roles=broker,controller
node.id=1
listeners=%[1]s
controller.quorum.bootstrap.servers=%[2]s
controller.listener.names=CONTROLLER
log.dirs=%[3]s
group.initial.rebalance.delay.ms=0
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
`

// RunKafka runs a single node until the test ends. jvm is QuickJVM or ServerJVM, and
// each property is a key=value line for server.properties. In a property,
// ${listeners} stands for the default listeners.
func RunKafka(t testing.TB, jvm []string, properties ...string) *Kafka {
	t.Helper()
	return LaunchKafka(t, nil, jvm, properties...)
}

// LaunchKafka is RunKafka with a command that runs the JVM, as Broker.Launcher runs kaasd.
func LaunchKafka(t testing.TB, launcher, jvm []string, properties ...string) *Kafka {
	t.Helper()
	k := &Kafka{Address: FreeAddress(), DataDir: t.TempDir(), controller: FreeAddress(), launcher: launcher}
	k.run(t, jvm, "PLAINTEXT://"+k.Address+",CONTROLLER://"+k.controller, "--standalone", properties)
	return k
}

// AddBroker runs another broker of k's cluster until the test ends. k stays the only controller.
func (k *Kafka) AddBroker(t testing.TB, jvm []string, id int) *Kafka {
	t.Helper()
	added := &Kafka{Address: FreeAddress(), DataDir: t.TempDir(), controller: k.controller}
	properties := []string{"process.roles=broker", fmt.Sprint("node.id=", id)}
	added.run(t, jvm, "PLAINTEXT://"+added.Address, "--no-initial-controllers", properties)
	return added
}

// run formats the node's directory with a quorum flag of kafka-storage.sh, and starts it.
func (k *Kafka) run(t testing.TB, jvm []string, listeners, quorum string, properties []string) {
	t.Helper()
	config := filepath.Join(t.TempDir(), "server.properties")
	text := fmt.Sprintf(kafkaProperties, listeners, k.controller, k.DataDir) + strings.ReplaceAll(strings.Join(properties, "\n"), "${listeners}", listeners)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	Run(t, Java(KafkaClassPath(), "kafka.tools.StorageTool", "format", quorum, "-t", "a2Fhc2QtdGVzdC1rYWZrYQ", "-c", config))

	k.args = slices.Concat(jvm, []string{"-cp", KafkaClassPath(), "kafka.Kafka", config})
	if err := k.Start(); err != nil {
		t.Fatalf("start Apache Kafka: %v", err)
	}
	t.Cleanup(func() { k.Kill() }) // k.Process changes with each restart
}

// Start starts or restarts Kafka and waits until it responds. The previous process must
// have exited. Each override is a key=value that replaces a property for this run.
func (k *Kafka) Start(overrides ...string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Address))
	if err != nil {
		return err
	}
	defer client.Close()

	args := slices.Clone(k.args)
	for _, property := range overrides {
		args = append(args, "--override", property)
	}
	start := time.Now()
	p, err := Start(serverCommand(k.launcher, "java", args...))
	if err != nil {
		return err
	}
	if err := p.WaitUntil(func() bool { return client.Ping(context.Background()) == nil }); err != nil {
		p.Kill()
		return err
	}
	k.Process = p
	k.Startup = time.Since(start)
	return nil
}
