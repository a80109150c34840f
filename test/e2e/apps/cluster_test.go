//go:build e2e

package apps

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// aborted is the value of records that no read_committed consumer may see.
const aborted = "aborted"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cluster is a test's connection to kaasd or Kafka.
type cluster struct {
	t       *testing.T
	address string
	binary  string    // of kaasd, for run
	login   string    // path of a client file, or empty
	access  []kgo.Opt // SASL and TLS
	client  *kgo.Client
	admin   *kadm.Client
}

func newCluster(t *testing.T, address string, access ...kgo.Opt) *cluster {
	c := &cluster{t: t, address: address, access: access}
	c.client = c.connect()
	c.admin = kadm.NewClient(c.client)
	return c
}

// runKaasd runs a broker that rebalances, cleans and aborts without delay.
func runKaasd(t *testing.T, flags ...string) (*harness.Broker, *cluster) {
	b := harness.RunBroker(t, append(flags, "--group-initial-rebalance-delay-ms=0", "--log-cleaner-backoff-ms=50",
		"--transaction-abort-timed-out-transaction-cleanup-interval-ms=500")...)
	return b, newCluster(t, b.Address)
}

// options configures a read_committed client that reconnects quickly.
func (c *cluster) options(more ...kgo.Opt) []kgo.Opt {
	return slices.Concat([]kgo.Opt{
		kgo.SeedBrokers(c.address), kgo.DisableClientMetrics(), kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
		kgo.Dialer(dialUntilUp), kgo.RequestRetries(1000), kgo.UnknownTopicRetries(1000),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500 * time.Millisecond),
	}, c.access, more)
}

// dialUntilUp waits for a broker that is restarting.
func dialUntilUp(ctx context.Context, network, address string) (net.Conn, error) {
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil || ctx.Err() != nil || time.Now().After(deadline) {
			return conn, err
		}
	}
}

func (c *cluster) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(c.options(options...)...)
	must(c.t, err)
	c.t.Cleanup(client.Close)
	return client
}

func (c *cluster) createTopic(name string, partitions int32, configs map[string]*string) {
	c.t.Helper()
	_, err := c.admin.CreateTopic(c.t.Context(), partitions, 1, configs, name)
	must(c.t, err)
}

func (c *cluster) produce(records ...*kgo.Record) {
	c.t.Helper()
	must(c.t, c.client.ProduceSync(c.t.Context(), records...).FirstErr())
}

// transact writes each value in its own transaction, and commits all but aborted.
func (c *cluster) transact(topic string, values ...string) {
	c.t.Helper()
	producer := c.connect(kgo.TransactionalID(topic))
	for _, r := range records(topic, "key", values...) {
		must(c.t, producer.BeginTransaction())
		must(c.t, producer.ProduceSync(c.t.Context(), r).FirstErr())
		must(c.t, producer.EndTransaction(c.t.Context(), string(r.Value) != aborted))
	}
}

// poll returns between 1 and limit records. It tolerates errors until the timeout,
// because the broker may be restarting or the topic not created yet.
func (c *cluster) poll(consumer *kgo.Client, limit int) []*kgo.Record {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), harness.Timeout)
	defer cancel()
	for ctx.Err() == nil {
		if polled := consumer.PollRecords(ctx, limit).Records(); len(polled) > 0 {
			return polled
		}
	}
	c.t.Fatalf("timed out waiting for records of %v", consumer.GetConsumeTopics())
	return nil
}

// wantNext checks the values of the consumer's next records.
func (c *cluster) wantNext(consumer *kgo.Client, want ...string) {
	c.t.Helper()
	for len(want) > 0 {
		var got []string
		for _, r := range c.poll(consumer, len(want)) {
			got = append(got, string(r.Value))
		}
		if diff := cmp.Diff(want[:len(got)], got); diff != "" {
			c.t.Fatalf("records of %v (-want +got):\n%s", consumer.GetConsumeTopics(), diff)
		}
		want = want[len(got):]
	}
}

func records(topic, key string, values ...string) (list []*kgo.Record) {
	for _, value := range values {
		list = append(list, &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)})
	}
	return list
}

// numbered returns prefix followed by each number from first to last.
func numbered(prefix string, first, last int) (values []string) {
	for n := first; n <= last; n++ {
		values = append(values, fmt.Sprint(prefix, n))
	}
	return values
}

// start runs an application until the test ends, and logs its output after a failure.
func start(t *testing.T, cmd *exec.Cmd) *harness.Process {
	// A killed JVM leaves its unpacked native libraries behind.
	cmd.Env = append(cmd.Env, "JDK_JAVA_OPTIONS=-Dorg.slf4j.simpleLogger.defaultLogLevel=warn -Djava.io.tmpdir="+t.TempDir())
	p, err := harness.Start(cmd)
	must(t, err)
	t.Cleanup(func() {
		if p.Kill(); t.Failed() {
			t.Logf("%s:\n%s", cmd, p.Output())
		}
	})
	return p
}

func tempFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}
