//go:build e2e

package compare

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/test/harness"
)

// identity is the user name and password of the clients.
const identity = "bench"

// superUsers are the clients that set a broker up.
const superUsers = "User:ANONYMOUS;User:" + identity

const policy = `version: 1
broker: {produce: 1TB}
pools: [{name: bench, client_ids: [quotas-and-pools], produce: 1TB}]
`

// variants are brokers that run the current kaasd with other flags.
var variants = map[string][]string{
	"kaasd-os":        {"--log-flush", "os"}, // like Kafka, it promises nothing about a power failure
	"kaasd-cpu-turns": {"--tenants-turns", "cpu"},
	"kaasd-no-turns":  {"--tenants-turns", "none"},
}

// environment starts brokers. Workloads without an authorizer share one Kafka, so that its
// JVM stays warm. The others start anew for each workload.
type environment struct {
	brokers    []string
	binaries   map[string]string
	kafka      *broker // nil before keepKafka
	keyStore   string
	policyFile string
	tls        *tls.Config
}

// broker is a running broker.
type broker struct {
	*harness.Process
	name          string
	clientID      string // differs by workload, so that no quota carries over
	address       string
	secureAddress string
	dataDir       string
	cli           string // the current kaasd, which has flags that releases lack; empty for Kafka
	startup       time.Duration
	options       []kgo.Opt // connect a client for the workload
	admin         *kadm.Client
}

func newEnvironment(b *testing.B, brokers []string) *environment {
	dir, ca := b.TempDir(), certificatetest.NewAuthority(b, identity)
	e := &environment{
		brokers: brokers, binaries: map[string]string{"kaasd": harness.Binary(b)}, tls: &tls.Config{RootCAs: certificatetest.Pool(ca)},
		keyStore: filepath.Join(dir, "server.pem"), policyFile: filepath.Join(dir, "policy.yaml"),
	}
	pair := ca.Issue(b, pkix.Name{CommonName: "broker"}, nil)
	check(b, os.WriteFile(e.keyStore, slices.Concat(pair.Key, pair.Cert), 0o600))
	check(b, os.WriteFile(e.policyFile, []byte(policy), 0o600))
	for _, name := range brokers {
		if variants[name] != nil {
			e.binaries[name] = e.binaries["kaasd"]
			continue
		}
		switch name {
		case "kaasd": // its commands also set up the releases
		case "baseline":
			e.binaries[name] = *baseline
		case "kafka": // scripts/install.sh provides it
		default:
			commit, ok := harness.Releases[name]
			if !ok {
				b.Fatalf("unknown broker %q (use kaasd, kaasd-os, kaasd-cpu-turns, kaasd-no-turns, kafka or a release, such as 0.3.0)", name)
			}
			e.binaries[name] = harness.Release(b, commit)
		}
	}
	return e
}

// keepKafka starts the Kafka that workloads share, if the run needs it. It runs until b ends.
func (e *environment) keepKafka(b *testing.B) {
	if e.kafka == nil && slices.Contains(e.brokers, "kafka") {
		e.kafka = e.startKafka(b)
	}
}

func (e *environment) startKafka(b *testing.B, properties ...string) *broker {
	secure := harness.FreeAddress()
	jvm := append([]string{"-XX:-UseDynamicNumberOfCompilerThreads"}, harness.ServerJVM...) // compilerTime needs lasting threads
	properties = append(properties,
		"listeners=${listeners},SASL_SSL://"+secure,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL",
		"ssl.keystore.type=PEM", "ssl.keystore.location="+e.keyStore, "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"socket.send.buffer.bytes="+*socketBuffer, "socket.receive.buffer.bytes="+*socketBuffer,
		"socket.listen.backlog.size=1024", "offsets.topic.num.partitions=1",
		"log.segment.delete.delay.ms=50", "log.initial.task.delay.ms=0") // free the disk between rounds
	k := harness.RunKafka(b, jvm, properties...)
	return &broker{Process: k.Process, name: "kafka", address: k.Address, secureAddress: secure, dataDir: k.DataDir, startup: k.Startup}
}

// command returns the command that starts a broker other than Kafka.
func (e *environment) command(br *broker, w workload) *exec.Cmd {
	listeners := "PLAINTEXT://" + br.address
	args := []string{"start", "--data-dir", br.dataDir, "--http-listen", harness.FreeAddress(), "--group-initial-rebalance-delay-ms", "0"}
	args = append(args, variants[br.name]...)
	if *socketBuffer != "-1" { // 0.2.0 lacks these flags, and leaves the buffers to the kernel
		args = append(args, "--socket-send-buffer-bytes", *socketBuffer, "--socket-receive-buffer-bytes", *socketBuffer)
	}
	if w.secure {
		br.secureAddress = harness.FreeAddress()
		listeners += ",SASL_SSL://" + br.secureAddress
		args = append(args, "--tls-cert-file", e.keyStore, "--tls-key-file", e.keyStore, "--super-users", superUsers)
	}
	if w.quotas {
		args = append(args, "--quota-model", "kafka", "--quota-policy-file", e.policyFile)
	}
	if w.authorizer {
		args = append(args, "--quota-model", "kafka", "--authorizer-class-name", "acl")
	}
	return harness.Command(e.binaries[br.name], append(args, "--listeners", listeners)...)
}

// launch runs a broker until b ends, and waits for its first response.
func (e *environment) launch(b *testing.B, name string, w workload) *broker {
	if name == "kafka" && w.authorizer {
		return e.startKafka(b, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users="+superUsers)
	}
	if name == "kafka" {
		return new(*e.kafka)
	}
	br := &broker{name: name, cli: e.binaries["kaasd"], address: harness.FreeAddress(), dataDir: b.TempDir()}
	cmd, start := e.command(br, w), time.Now()
	var err error
	br.Process, err = harness.Start(cmd)
	check(b, err)
	b.Cleanup(br.Kill)
	for err := br.ping(); err != nil; err = br.ping() {
		if time.Since(start) > 20*time.Second {
			b.Fatalf("start %s: %v\n%s", name, err, br.Output())
		}
		time.Sleep(500 * time.Microsecond)
	}
	br.startup = time.Since(start)
	return br
}

// ping waits for a response. A connection alone does not show that the broker runs,
// because kaasd binds and closes its ports once before it opens its data.
func (br *broker) ping() error {
	c, err := br.dial(harness.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.RoundTrip(&kmsg.ApiVersionsRequest{}, &kmsg.ApiVersionsResponse{})
}

// start launches a broker and creates the user and the quota that w needs.
func (e *environment) start(b *testing.B, name string, w workload) *broker {
	br := e.launch(b, name, w)
	br.clientID = w.name
	br.connect(b, kgo.SeedBrokers(br.address))
	if w.secure {
		br.createUser(b, identity)
		br.connect(b, kgo.SeedBrokers(br.secureAddress), kgo.DialTLSConfig(e.tls), login(identity))
		check(b, br.WaitUntil(func() bool { _, err := br.admin.BrokerMetadata(b.Context()); return err == nil }))
	}
	if w.quotas {
		br.setQuota(b, 1e12)
	}
	return br
}

// createUser creates a SCRAM user whose password is its name.
func (br *broker) createUser(b *testing.B, name string) {
	user := kadm.UpsertSCRAM{User: name, Password: name, Mechanism: kadm.ScramSha512, Iterations: 4096}
	altered, err := br.admin.AlterUserSCRAMs(b.Context(), nil, []kadm.UpsertSCRAM{user})
	check(b, err)
	check(b, altered.Error())
}

func login(user string) kgo.Opt {
	return kgo.SASL(scram.Auth{User: user, Pass: user}.AsSha512Mechanism())
}

func (br *broker) connect(b *testing.B, options ...kgo.Opt) {
	br.options = append(options, kgo.DisableClientMetrics(), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }))
	client, err := br.newClient()
	check(b, err)
	b.Cleanup(client.Close)
	br.admin = kadm.NewClient(client)
}

func (br *broker) newClient(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(br.options, options)...)
}

func (br *broker) usage(b *testing.B) harness.Usage {
	u, err := br.Usage()
	check(b, err)
	return u
}

// createTopic creates a topic and waits until every partition has stored a record.
func (t *target) createTopic(b *testing.B) {
	t.topic = fmt.Sprint("bench-", time.Now().UnixNano())
	_, err := t.admin.CreateTopic(b.Context(), t.workload.partitions, 1, nil, t.topic)
	check(b, err)
	switch t.name {
	case "kafka": // creates the logs after it responds
		t.waitForLogs(b, int(t.workload.partitions))
	case "floor": // has none
		return
	}
	client, err := t.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(harness.Timeout))
	check(b, err)
	defer client.Close()
	var records []*kgo.Record
	for p := range t.workload.partitions {
		records = append(records, &kgo.Record{Topic: t.topic, Partition: p})
	}
	if err := client.ProduceSync(b.Context(), records...).FirstErr(); err != nil {
		b.Fatalf("%s: %v", t.name, err)
	}
}

// deleteTopic waits until the files are gone, so that deletion does not disturb the
// next round.
func (t *target) deleteTopic(b *testing.B) {
	_, err := t.admin.DeleteTopic(b.Context(), t.topic)
	check(b, err)
	t.waitForLogs(b, 0)
}

// waitForLogs waits until the topic has n partition directories.
func (t *target) waitForLogs(b *testing.B, n int) {
	check(b, t.WaitUntil(func() bool {
		dirs, _ := filepath.Glob(filepath.Join(t.dataDir, t.topic+"*")) // the pattern is valid
		return len(dirs) == n
	}))
}
