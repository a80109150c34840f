//go:build !nocluster

package broker_test

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/vfs"
)

const (
	topic      = "orders"
	partitions = 6
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func newClient(t *testing.T, c *brokertest.Cluster, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options,
		kgo.SeedBrokers(c.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }), kgo.RequestRetries(6000))...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

// load writes 0, 1, 2, ... to every partition, so each value must equal its offset.
type load struct {
	t        *testing.T
	rounds   atomic.Int64 // acknowledged records per partition
	stopping atomic.Bool
	done     chan error
}

func startLoad(t *testing.T, c *brokertest.Cluster) *load {
	client, l := newClient(t, c), &load{t: t, done: make(chan error, 1)}
	_, err := kadm.NewClient(client).CreateTopic(t.Context(), partitions, 3, nil, topic)
	must(t, err)
	go func() { l.done <- l.produce(client) }()
	l.awaitProgress()
	return l
}

func (l *load) produce(client *kgo.Client) error {
	for ; !l.stopping.Load(); l.rounds.Add(1) {
		var records []*kgo.Record
		for p := range int32(partitions) {
			records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: fmt.Append(nil, l.rounds.Load())})
		}
		if err := client.ProduceSync(l.t.Context(), records...).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

func (l *load) awaitProgress() {
	l.t.Helper()
	want := l.rounds.Load() + 3
	eventually(l.t, "all partitions accept writes", func() bool { return l.rounds.Load() >= want || len(l.done) > 0 })
}

func (l *load) stop() {
	l.stopping.Store(true)
	must(l.t, <-l.done)
}

func (l *load) verify(c *brokertest.Cluster) {
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	client := newClient(l.t, c, kgo.ConsumeTopics(topic), kgo.FetchMaxWait(50*time.Millisecond))
	for left := l.rounds.Load() * partitions; left > 0; {
		fetches := client.PollFetches(ctx)
		must(l.t, fetches.Err())
		for r := range fetches.RecordsAll() {
			if left--; string(r.Value) != strconv.FormatInt(r.Offset, 10) {
				l.t.Fatalf("partition %d has record %s at offset %d", r.Partition, r.Value, r.Offset)
			}
		}
	}
}

func TestRecordsAndOffsetsFollowTheirLogs(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3)
	l := startLoad(t, c)
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 4, 2, -1)
	must(t, kadm.NewClient(newClient(t, c)).CommitAllOffsets(t.Context(), "billing", offsets))
	for _, change := range []func(){
		func() { c.Start(4) }, func() { c.Kill(1) }, func() { c.Fence(2) }, func() { c.Stop(3) }, c.KV.RevokeAll,
	} {
		change()
		c.AwaitBalance()
		l.awaitProgress()
	}
	l.stop()
	c.Kill(2)
	c.Kill(4)
	c.Start(1)
	l.verify(c)
	committed, err := kadm.NewClient(newClient(t, c)).FetchOffsets(t.Context(), "billing")
	if got, _ := committed.Lookup(topic, 4); err != nil || got.At != 2 {
		t.Errorf("committed offset = %d, %v, want 2", got.At, err)
	}
}

func TestBrokerWithoutAStoreIsReplacedAndReturns(t *testing.T) {
	t.Parallel()
	type link interface {
		CutOff()
		Restore()
	}
	for name, linkOf := range map[string]func(brokertest.Links) link{
		"etcd":   func(l brokertest.Links) link { return l.KV },
		"bucket": func(l brokertest.Links) link { return l.Bucket },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := brokertest.StartCluster(t, 1)
			b, err := c.Try(2, func(cfg *broker.Config) { cfg.Cluster.Lease = time.Second })
			must(t, err)
			c.AwaitBalance()
			l := startLoad(t, c)
			linkOf(c.Links(2)).CutOff()
			eventually(t, "the broker is unregistered and not ready", func() bool { return c.State().Broker(2) == nil && !isReady(t, b) })
			linkOf(c.Links(2)).Restore()
			eventually(t, "the broker is ready again", func() bool { return isReady(t, b) })
			c.AwaitBalance()
			l.awaitProgress()
			l.stop()
			l.verify(c)
		})
	}
}

func isReady(t *testing.T, b *brokertest.Broker) bool {
	resp, err := http.Get("http://" + b.HTTP + "/readyz")
	must(t, err)
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

func TestClusterStartupErrors(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1)
	for want, option := range map[string]func(*broker.Config){
		"cluster.id is":          func(cfg *broker.Config) { cfg.ClusterID = kafka.TopicID{1}.String() },
		"kaasd cluster recover":  func(cfg *broker.Config) { cfg.Cluster.KV = kvtest.NewMemory() },
		"node.id 1 is in use":    func(cfg *broker.Config) { cfg.NodeID, cfg.Cluster.Lease = 1, 100*time.Millisecond },
		"address already in use": func(cfg *broker.Config) { cfg.Cluster.Listen = c.Broker(1).Plain },
	} {
		if _, err := c.Try(2, option); err == nil || strings.Count(err.Error(), want) != 1 {
			t.Errorf("got %v, want %q once", err, want)
		}
	}
}

func TestStartupOutlastsLostResponses(t *testing.T) {
	t.Parallel()
	var writes atomic.Int32
	c := brokertest.StartCluster(t, 1, func(cfg *broker.Config) {
		cfg.Cluster.KV.(*kvtest.Faulty).SetHook(func(call kvtest.Call) (f fault.Fault) {
			if call.Writes("") && writes.Add(1) <= 4 {
				f.Outcome = fault.LoseReply
			}
			return f
		})
	})
	if !isReady(t, c.Broker(1)) {
		t.Error("the broker is not ready")
	}
}

func TestDataDirectoryKeepsItsMode(t *testing.T) {
	t.Parallel()
	disk := vfs.Memory()
	in := func(dir string) func(*broker.Config) {
		return func(cfg *broker.Config) { cfg.DataDir, cfg.Storage.FS = dir, disk }
	}
	brokertest.Start(t, in("single")).Stop()
	c := brokertest.StartCluster(t, 1, in("cache"))
	c.Stop(1)
	if _, err := brokertest.Try(t, zap.NewNop(), in("cache")); err == nil || !strings.Contains(err.Error(), "used in cluster mode") {
		t.Errorf("single node on a cache: %v", err)
	}
	if _, err := c.Try(1, in("single")); err == nil || !strings.Contains(err.Error(), "kaasd cluster import") {
		t.Errorf("cluster on the data of a single node: %v", err)
	}
}

func TestWildcardListenerIsRegisteredWithThePeerHost(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1, func(cfg *broker.Config) {
		cfg.Listeners[0].Host, cfg.Listeners[0].PerConnection = "localhost", true
		cfg.Listeners[1].Host = "localhost"
	})
	if got := c.State().Broker(1).Listeners; got[0].Host != "127.0.0.1" || got[1].Host != "localhost" {
		t.Errorf("listeners = %v", got)
	}
}
