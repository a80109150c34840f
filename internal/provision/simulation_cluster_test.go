//go:build !nocluster

package provision

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster/heartbeat"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote"
	"kaasd/internal/storage/remote/garbage"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/txn"
)

var (
	groupShard       = partitionOf(group.LogPartition.Topic, group.LogID, 0)
	transactionShard = partitionOf(txn.LogPartition.Topic, txn.LogID, 0)

	errNoOwner = errors.New("the log has no owner")
)

// dice is a source of randomness for several goroutines.
type dice struct {
	mu  sync.Mutex
	rng *rand.Rand
}

func (d *dice) roll(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rng.IntN(n)
}

func (d *dice) upTo(limit time.Duration) time.Duration { return time.Duration(d.roll(int(limit))) }

func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// simCluster is a cluster during the life of one etcd. It runs the real log stores,
// metadata stores, coordinators, heartbeat and garbage collector, and takes the part of the
// controller. A fenced broker goes on serving until a commit fails.
type simCluster struct {
	*dice
	t        *testing.T
	kv       *kvtest.Memory
	etcd     restorable // what the brokers connect to
	identity registry.Identity
	bucket   *objecttest.Memory
	options  remote.Options
	ctx      context.Context // ends when the brokers stop
	cancel   context.CancelFunc
	tasks    sync.WaitGroup

	epoch, producerID atomic.Int64
	unreliable        atomic.Bool
	outageEnd         atomic.Int64 // of the bucket, in Unix ns

	mu      sync.Mutex
	brokers []*simBroker
	owners  map[storage.Partition]*owner
}

// simBroker is one incarnation of a broker.
type simBroker struct {
	name    string
	kv      *kvtest.Faulty
	bucket  *objecttest.Faulty
	meta    *metadata.Store
	store   *remote.Store
	monitor *heartbeat.Monitor
	fenced  atomic.Bool
}

// owner is a log during one epoch.
type owner struct {
	storage.Log
	groups       *group.Coordinator
	transactions *txn.Coordinator
	moving       atomic.Bool
}

func startSimCluster(t *testing.T, d *dice, fastRate int64, store *kvtest.Memory, bucket *objecttest.Memory) *simCluster {
	c := &simCluster{dice: d, t: t, kv: store, bucket: bucket, options: remote.DefaultOptions(), owners: map[storage.Partition]*owner{}}
	c.ctx, c.cancel = context.WithCancel(t.Context())
	t.Cleanup(c.crash)
	c.etcd.Store = store
	var err error
	c.identity, err = registry.Open(c.ctx, store, bucket, "", 1)
	must(t, err)
	c.epoch.Store(int64(c.identity.FirstEpoch))
	c.producerID.Store(openMetadata(t, store, bucket).Image().NextProducerID + firstTransactionalID)
	if d.roll(4) > 0 {
		c.options.CheckpointInterval = 200 * time.Millisecond << d.roll(6)
	}
	if d.roll(2) > 0 {
		c.options.WALInterval = remote.AutoWALInterval
	}
	c.options.GCDelay = time.Duration(d.roll(3)) * time.Second
	c.options.Fast.Rate = fastRate
	c.options.Fast.For = [][]string{{remote.FastRecords}, {remote.FastOffsets}, {remote.FastRecords, remote.FastOffsets}}[d.roll(3)]
	c.keep(groupShard)
	return c
}

func (c *simCluster) write(op kv.Op) {
	if _, err := c.kv.Txn(context.Background(), kv.Txn{Then: []kv.Op{op}}); err != nil {
		c.t.Error(err)
	}
}

// faults returns the hook of one connection.
func faults[C any](c *simCluster, maxDelay time.Duration, down func() bool) func(C) fault.Fault {
	random := fault.Random[C](uint64(c.roll(1<<30)), 0.05, maxDelay)
	return func(call C) fault.Fault {
		switch {
		case down():
			return fault.Fault{Outcome: fault.Fail, Delay: maxDelay}
		case c.unreliable.Load():
			return random(call)
		}
		return fault.Fault{}
	}
}

// startBroker requires mu.
func (c *simCluster) startBroker() *simBroker {
	b := &simBroker{name: registry.NewToken(), kv: kvtest.NewFaulty(&c.etcd), bucket: objecttest.NewFaulty(c.bucket)}
	b.monitor = heartbeat.New(heartbeat.Options{KV: b.kv, Bucket: b.bucket, Lease: 6 * time.Second}, zap.NewNop(), nil)
	must(c.t, b.monitor.Join(context.Background(), c.identity))
	store, bucket := b.monitor.KV(), b.monitor.Bucket()
	b.meta = openMetadata(c.t, store, bucket)
	o := c.options
	o.KV, o.Bucket, o.FS, o.Dir, o.SaveMetadata = store, bucket, vfs.Memory(), "/data", b.meta.Save
	if o.Fast.Rate > 0 {
		o.Fast.Brokers, o.Fast.Bucket = func() int { return 2 }, b.bucket
		o.Fast.Obstacle = func() remote.Fallback {
			if !b.meta.Saved() {
				return remote.FallbackMetadata
			}
			return ""
		}
	}
	var err error
	b.store, err = remote.New(o, zap.NewNop(), nil)
	must(c.t, err)
	c.write(kv.Put(b.name, nil))
	fence := kv.ValueEqual(b.name, nil)
	must(c.t, b.store.Begin(context.Background(), remote.Session{Incarnation: b.name, Fence: fence, Serving: func() bool { return true }, Fenced: func() {}}))
	b.kv.SetHook(faults[kvtest.Call](c, 10*time.Millisecond, c.etcd.down.Load))
	b.bucket.SetHook(faults[objecttest.Call](c, 60*time.Millisecond, func() bool { return time.Now().UnixNano() < c.outageEnd.Load() }))

	collector := garbage.New(garbage.Options{
		KV: store, Bucket: bucket, Incarnations: c.liveBrokers,
		Delay: func() time.Duration { return o.GCDelay }, ScanInterval: func() time.Duration { return 2 * time.Second },
		Topics: func(ctx context.Context) (func(kafka.TopicID) bool, error) { return b.hasTopic, b.meta.CatchUp(ctx) },
	}, zap.NewNop(), nil)
	c.tasks.Go(func() { _ = b.store.Run(c.ctx) })
	c.tasks.Go(func() { collector.Run(c.ctx, fence) })
	c.tasks.Go(func() { b.meta.Maintain(c.ctx, 4*o.BaseCheckpointInterval()) })
	c.tasks.Go(func() {
		if err := b.monitor.Run(c.ctx); err != nil && c.etcd.restored.Load() == nil {
			c.t.Errorf("without a restore: %v", err)
		}
	})
	c.brokers = append(c.brokers, b)
	return b
}

func (b *simBroker) hasTopic(id kafka.TopicID) bool {
	_, exists := b.meta.Image().TopicByID(id)
	return exists || id == group.LogID || id == txn.LogID
}

func (c *simCluster) liveBrokers(context.Context) (map[string]bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	live := map[string]bool{}
	for _, b := range c.brokers {
		if !b.fenced.Load() {
			live[b.name] = true
		}
	}
	return live, nil
}

// pick returns one of two live brokers, or nil once the cluster has stopped or etcd
// was restored.
func (c *simCluster) pick() *simBroker {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil || c.etcd.restored.Load() != nil {
		return nil
	}
	skip := c.roll(2)
	for _, b := range c.brokers {
		if b.fenced.Load() {
			continue
		}
		if skip == 0 {
			return b
		}
		skip--
	}
	return c.startBroker()
}

func (c *simCluster) fence(b *simBroker) {
	c.write(kv.Delete(b.name))
	b.fenced.Store(true)
}

// crash stops all brokers at one instant. Their requests in flight may still be applied.
func (c *simCluster) crash() {
	c.mu.Lock()
	for _, b := range c.brokers {
		b.kv.CutOff()
		b.bucket.CutOff()
	}
	c.cancel()
	c.mu.Unlock()
	c.tasks.Wait()
}

// owner returns the last owner of a log, which may have lost it.
func (c *simCluster) owner(p storage.Partition) (*owner, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if o := c.owners[p]; o != nil {
		return o, nil
	}
	return nil, errNoOwner
}

// keep gives a log a new owner whenever it needs one, until its topic is deleted.
func (c *simCluster) keep(p storage.Partition) {
	c.tasks.Go(func() {
		for b := c.pick(); b != nil && c.own(b, p); b = c.pick() {
			pause(c.ctx, c.upTo(200*time.Millisecond))
		}
	})
}

// own runs one epoch of a log, and reports whether the log still exists.
func (c *simCluster) own(b *simBroker, p storage.Partition) bool {
	// repeat reports whether step succeeded before the broker was gone.
	repeat := func(step func() error) bool {
		for !b.fenced.Load() && c.ctx.Err() == nil {
			if step() == nil {
				return true
			}
			pause(c.ctx, 50*time.Millisecond)
		}
		return false
	}
	epoch := c.epoch.Add(1)
	key, value := "owner/"+logID(p).String(), fmt.Append(nil, epoch)
	c.write(kv.Put(key, value))
	ownership := remote.Ownership{
		Partition: p, Epoch: int32(epoch), Fence: kv.ValueEqual(key, value),
		Config: storage.Config{SegmentBytes: 1 << 20, RetentionAge: -1, RetentionBytes: -1},
	}
	if !repeat(func() error { return b.meta.CatchUp(c.ctx) }) {
		return true
	}
	if !b.hasTopic(p.ID) {
		return false
	}
	o := &owner{}
	coordinating, unload := context.WithCancel(c.ctx)
	var coordinator sync.WaitGroup
	loaded := repeat(func() (err error) {
		if o.Log, err = b.store.Acquire(c.ctx, ownership); err != nil {
			return err
		}
		return c.load(coordinating, &coordinator, b, p, o)
	})
	if loaded {
		c.mu.Lock()
		c.owners[p] = o
		c.mu.Unlock()
	}
	for loaded && !b.fenced.Load() && !o.moving.Load() && b.hasTopic(p.ID) && pause(c.ctx, 100*time.Millisecond) {
	}
	if b.fenced.Load() {
		c.tasks.Go(func() {
			pause(c.ctx, time.Second)
			unload()
			coordinator.Wait()
		})
		return true
	}
	unload()
	coordinator.Wait()
	if !b.hasTopic(p.ID) {
		_ = b.store.Delete(p.TopicPartition, p.ID)
		return false
	}
	repeat(func() error { return b.store.Release(c.ctx, p) })
	return true
}

// load runs the coordinator of a shard until ctx ends.
func (c *simCluster) load(ctx context.Context, running *sync.WaitGroup, b *simBroker, p storage.Partition, o *owner) (err error) {
	switch p {
	case groupShard:
		options := group.DefaultOptions()
		options.Metadata, options.Classic.InitialDelay, options.SnapshotSlack = b.meta.Image, 0, 8<<10
		options.Remote = struct{ group.Remote }{} // only makes it behave as in a cluster
		if o.groups, err = group.Open(ctx, o.Log, options, zap.NewNop()); err == nil {
			running.Go(func() { _ = o.groups.Run(ctx) })
		}
	case transactionShard:
		options := txn.DefaultOptions()
		options.Remote = struct{ txn.Remote }{} // only makes it behave as in a cluster
		options.Participants, options.Sync, options.SnapshotSlack = c, false, 2<<10
		options.NewProducerID = func(context.Context) (int64, error) { return c.producerID.Add(1), nil }
		if o.transactions, err = txn.Open(ctx, o.Log, options, zap.NewNop()); err == nil {
			running.Go(func() { _ = o.transactions.Run(ctx) })
		}
	}
	return err
}

func (c *simCluster) ownerOf(p txn.Participant) (*owner, error) {
	if p.IsGroup() {
		return c.owner(groupShard)
	}
	return c.owner(events[p.Partition])
}

// Prepare implements txn.Participants.
func (c *simCluster) Prepare(ctx context.Context, producerID int64, participants []txn.Participant) ([]int64, error) {
	ends := make([]int64, len(participants))
	for i, p := range participants {
		o, err := c.ownerOf(p)
		if err != nil {
			return nil, err
		}
		if p.IsGroup() {
			ends[i], err = o.groups.PrepareTxn(ctx, p.Group, producerID)
		} else if ends[i], err = o.PrepareTxn(producerID); err == nil {
			err = o.Wait(ctx, ends[i])
		}
		if err != nil {
			return nil, err
		}
	}
	return ends, nil
}

// WriteMarkers implements txn.Participants. It writes one marker at a time, so that many
// crashes fall between two.
func (c *simCluster) WriteMarkers(ctx context.Context, d txn.Decision, coordinatorEpoch int32) error {
	m := storage.Marker{ProducerID: d.Producer.ID, ProducerEpoch: d.Producer.Epoch, TxnEpoch: d.Producer.Epoch, CoordinatorEpoch: coordinatorEpoch, Commit: d.Commit}
	if d.Fence {
		m.ProducerEpoch++
	}
	for _, target := range d.Targets {
		o, err := c.ownerOf(target.Participant)
		if err != nil {
			return err
		}
		m.Before = target.Before
		var appended storage.Appended
		if target.IsGroup() {
			err = o.groups.EndTxn(ctx, time.Now(), target.Group, d.Producer, target.Before, d.Commit)
		} else if appended, err = o.AppendMarker(m, time.Now()); err == nil {
			err = o.Wait(ctx, appended.NextOffset)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// HasOpenTxn implements txn.Participants. A presumed transaction then times out like any other.
func (c *simCluster) HasOpenTxn(context.Context, int64, []txn.Participant) (bool, error) {
	return true, nil
}

// Sync implements txn.Participants.
func (c *simCluster) Sync(context.Context, []txn.Participant) error {
	return errors.New("a cluster does not sync")
}
