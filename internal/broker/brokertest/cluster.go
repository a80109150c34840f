//go:build !nocluster

package brokertest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"

	"kaasd/internal/broker"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
)

// Cluster is a set of brokers on in-memory stores. Call its methods from the test's
// goroutine.
type Cluster struct {
	KV     *kvtest.Memory
	Bucket *objecttest.Memory
	Log    *zap.Logger // for brokers that start later; nil is the test log

	t       testing.TB
	options []func(*broker.Config)
	brokers map[kafka.BrokerID]*Broker
	links   map[kafka.BrokerID]Links
}

// Links are one broker's connections to the stores, for injecting faults.
type Links struct {
	KV     *kvtest.Faulty
	Bucket *objecttest.Faulty
}

// StartCluster runs brokers with the IDs 1 to n until the test ends. The options modify
// the configuration of each. Warnings and errors go to the test log.
func StartCluster(t testing.TB, n int, options ...func(*broker.Config)) *Cluster {
	t.Helper()
	c := &Cluster{
		KV: kvtest.NewMemory(), Bucket: objecttest.NewMemory(),
		t: t, options: options, brokers: map[kafka.BrokerID]*Broker{}, links: map[kafka.BrokerID]Links{},
	}
	for id := range kafka.BrokerID(n) {
		c.Start(id + 1)
	}
	t.Cleanup(c.stopAll)
	return c
}

// stopAll stops the brokers at once. One after another, each would stay for a second after its handover.
func (c *Cluster) stopAll() {
	var stopping sync.WaitGroup
	for _, b := range c.brokers {
		stopping.Go(b.Stop)
	}
	stopping.Wait()
}

// Start adds or restarts a broker, and waits until it has its share of the logs.
func (c *Cluster) Start(id kafka.BrokerID) *Broker {
	c.t.Helper()
	b, err := c.Try(id)
	if err != nil {
		c.t.Fatalf("start broker %d: %v", id, err)
	}
	c.AwaitBalance()
	return b
}

// Try starts a broker with additional options and returns the startup error.
func (c *Cluster) Try(id kafka.BrokerID, options ...func(*broker.Config)) (*Broker, error) {
	c.t.Helper()
	links := Links{kvtest.NewFaulty(c.KV), objecttest.NewFaulty(c.Bucket)}
	join := func(cfg *broker.Config) {
		cfg.NodeID, cfg.Cluster.KV, cfg.Cluster.Bucket = id, links.KV, links.Bucket
		cfg.Cluster.Listen, cfg.Cluster.WALInterval, cfg.Cluster.Shards = "127.0.0.1:0", time.Millisecond, 6
		cfg.Cluster.Lease = time.Hour // so that it expires on no machine; a test of the expiry sets its own
	}
	log := cmp.Or(c.Log, zaptest.NewLogger(c.t, zaptest.Level(zap.WarnLevel))).Named(fmt.Sprint("broker", id))
	b, err := Try(c.t, log, slices.Concat([]func(*broker.Config){join}, c.options, options)...)
	if err == nil {
		c.brokers[id], c.links[id] = b, links
	}
	return b, err
}

// Stop shuts a broker down gracefully, which hands its logs over.
func (c *Cluster) Stop(id kafka.BrokerID) {
	c.brokers[id].Stop()
	delete(c.brokers, id)
}

// Kill stops a broker without letting it write anything more. Its lease ends at once.
func (c *Cluster) Kill(id kafka.BrokerID) {
	c.t.Helper()
	c.links[id].Bucket.CutOff()
	c.links[id].KV.SetHook(failWrites)
	c.Fence(id)
	c.Stop(id)
}

// failWrites lets a broker notice that it is fenced, but neither register again nor wait
// for the bucket to accept a final heartbeat.
func failWrites(call kvtest.Call) fault.Fault {
	if call.Method == kvtest.Grant || call.Method == kvtest.Txn {
		return fault.Fault{Outcome: fault.Fail}
	}
	return fault.Fault{}
}

// Fence revokes the lease of a broker, if it has one.
func (c *Cluster) Fence(id kafka.BrokerID) {
	c.t.Helper()
	if b := c.State().Broker(id); b != nil {
		c.KV.RevokeKey(registry.Fence(b.Incarnation).Key)
	}
}

// State returns the current brokers and owners.
func (c *Cluster) State() *registry.State {
	c.t.Helper()
	state, err := registry.ReadState(context.Background(), c.KV)
	if err != nil {
		c.t.Fatal(err)
	}
	return state
}

// Broker returns a running broker, or nil.
func (c *Cluster) Broker(id kafka.BrokerID) *Broker { return c.brokers[id] }

// Links returns the connections of a broker to the stores.
func (c *Cluster) Links(id kafka.BrokerID) Links { return c.links[id] }

// Brokers returns the running brokers, sorted by ID.
func (c *Cluster) Brokers() []*Broker {
	var brokers []*Broker
	for _, id := range slices.Sorted(maps.Keys(c.brokers)) {
		brokers = append(brokers, c.brokers[id])
	}
	return brokers
}

// Addrs returns the addresses of the PLAINTEXT listeners.
func (c *Cluster) Addrs() []string {
	var addrs []string
	for _, b := range c.Brokers() {
		addrs = append(addrs, b.Plain)
	}
	return addrs
}

// AwaitBalance waits until the running brokers have completed the failovers and
// handovers that follow a change of the brokers, and all of them know the result.
func (c *Cluster) AwaitBalance() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for !c.agreeOnBrokers() {
		if ctx.Err() != nil {
			c.t.Fatal("the brokers do not agree on who is registered")
		}
		time.Sleep(time.Millisecond)
	}
	for id, b := range c.brokers {
		if err := b.Member().AwaitBalance(ctx); err != nil {
			c.t.Fatalf("wait for balance on broker %d: %v", id, err)
		}
	}
}

func (c *Cluster) agreeOnBrokers() bool {
	registered := c.State().Brokers
	same := func(a, b *registry.Broker) bool { return a.Incarnation == b.Incarnation }
	for _, b := range c.brokers {
		if !slices.EqualFunc(b.Member().State().Brokers, registered, same) {
			return false
		}
	}
	return len(registered) == len(c.brokers)
}
