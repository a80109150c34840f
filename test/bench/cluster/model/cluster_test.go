//go:build e2e

package model

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/vfs"
)

const brokerCount = 3

// cluster is three brokers on the modeled stores, and the clients of one workload.
type cluster struct {
	*testing.T
	settings []string
	store    *Store
	etcd     *kvtest.Memory
	network  *network
	nodes    []*node
	started  uint64 // brokers, including stopped ones
}

// node is a broker and its connections.
type node struct {
	*brokertest.Broker
	host   *host
	etcd   *kvtest.Faulty
	link   objecttest.Link // to the bucket
	doomed atomic.Bool     // it is killed before it stores another segment
}

func startCluster(t *testing.T, settings []string) *cluster {
	c := &cluster{
		T: t, settings: settings, store: NewStore(), etcd: kvtest.NewMemory(),
		network: &network{listeners: map[string]*listener{}},
	}
	t.Cleanup(func() { time.Sleep(time.Minute) }) // the bubble must outlast the timers of closed connections
	c.startBrokers()
	return c
}

// startBrokers starts all brokers with empty disks.
func (c *cluster) startBrokers() {
	c.nodes = nil
	for id := range brokerCount {
		c.nodes = append(c.nodes, c.startBroker(id+1))
	}
	for _, n := range c.nodes {
		c.must(n.Member().AwaitBalance(c.Context()))
	}
}

// startBroker loads the configuration as "kaasd start" does, and then replaces the stores,
// the disk and the network.
func (c *cluster) startBroker(id int) *node {
	loaded, err := config.LoadPairs(slices.Concat([]string{
		fmt.Sprint("node.id=", id), "data.dir=" + c.TempDir(), "quota.model=kafka",
		"listeners=PLAINTEXT://127.0.0.1:0", "cluster.listen=127.0.0.1:0",
		"cluster.etcd.endpoints=http://127.0.0.1:1", "cluster.s3.endpoint=http://127.0.0.1:1",
		"cluster.s3.bucket=unused", "cluster.s3.credentials.file=unused",
	}, c.settings))
	c.must(err)
	c.started++
	n := &node{host: c.network.newHost(), etcd: kvtest.NewFaulty(c.etcd)}
	n.link.Bucket = c.store.Client(NewDelays(*seed, 2*c.started), n.reachBucket)
	etcdDelays := NewDelays(*seed, 2*c.started+1)
	n.etcd.SetHook(func(kvtest.Call) fault.Fault { return fault.Fault{Delay: etcdDelays.Etcd()} })
	c.Cleanup(n.host.kill)
	log := zaptest.NewLogger(c.T, zaptest.Level(zap.WarnLevel)).Named(fmt.Sprint("broker", id))
	n.Broker = brokertest.StartLogged(c.T, log, func(cfg *broker.Config) {
		*cfg = loaded.Broker
		cfg.HTTP.Listen = ""
		cfg.Storage.FS = vfs.Memory()
		cfg.Cluster.KV, cfg.Cluster.Bucket = n.etcd, &n.link
		cfg.Network.Bind, cfg.Cluster.Dial = n.host.listen, n.host.dial
	})
	return n
}

// reachBucket cuts a doomed broker off from everything. Its connections close, as in a crash.
func (n *node) reachBucket(name string) error {
	if n.doomed.Load() && strings.HasSuffix(name, ".segment") {
		n.etcd.CutOff()
		n.host.kill()
	}
	if n.host.alive.Err() != nil {
		return object.ErrUnavailable
	}
	return nil
}

// client returns an idempotent client that does not compress. Its linger, backoff and
// batch size are those of a Java producer with batch.size=1000000.
func (c *cluster) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(c.clientOptions(options...)...)
	c.must(err)
	c.Cleanup(client.Close)
	return client
}

func (c *cluster) clientOptions(options ...kgo.Opt) []kgo.Opt {
	var addresses []string
	for _, n := range c.nodes {
		addresses = append(addresses, n.Plain)
	}
	const backoff = 100 * time.Millisecond
	return append([]kgo.Opt{
		kgo.SeedBrokers(addresses...), kgo.Dialer(c.network.newHost().dial), kgo.DisableClientMetrics(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerLinger(*linger), kgo.MaxBufferedRecords(32 << 10),
		kgo.MetadataMinAge(backoff), kgo.RetryBackoffFn(func(int) time.Duration { return backoff }),
	}, options...)
}

// createTopic returns once every partition has acknowledged a record.
func (c *cluster) createTopic(topic string, partitions int) {
	client := c.client()
	_, err := kadm.NewClient(client).CreateTopic(c.Context(), int32(partitions), 1, nil, topic)
	c.must(err)
	c.writeToAll(client, topic, partitions)
}

// writeToAll writes a small record to each partition and waits for the acknowledgements.
func (c *cluster) writeToAll(client *kgo.Client, topic string, partitions int) {
	var records []*kgo.Record
	for p := range partitions {
		records = append(records, newRecord(topic, p, smallRecord))
	}
	c.must(client.ProduceSync(c.Context(), records...).FirstErr())
}

// awaitManifests waits until the bucket has received n more manifests.
func (c *cluster) awaitManifests(n int) {
	deadline := time.Now().Add(4 * time.Hour)
	for goal := c.store.Manifests() + n; c.store.Manifests() < goal; time.Sleep(100 * time.Millisecond) {
		if c.Failed() || time.Now().After(deadline) {
			c.Fatalf("got %d manifests, want %d", c.store.Manifests(), goal)
		}
	}
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

var zeros = make([]byte, bulkRecord)

func newRecord(topic string, partition, size int) *kgo.Record {
	return &kgo.Record{Topic: topic, Partition: int32(partition), Value: zeros[:size]}
}
