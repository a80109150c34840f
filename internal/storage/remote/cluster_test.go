package remote

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/wal"
	"kaasd/internal/storage/vfs"
)

// cluster holds the shared stores and takes the part of the controller.
type cluster struct {
	testing.TB
	kv      *kvtest.Memory
	bucket  *objecttest.Memory
	options Options
	config  storage.Config
	nodes   atomic.Int32
	epoch   atomic.Int32

	wrapBucket func(object.Bucket) object.Bucket // if set, applies to the next nodes
}

// node is one incarnation of a broker.
type node struct {
	*Store
	c              *cluster
	name           string
	kv             *kvtest.Faulty
	bucket         *objecttest.Faulty
	leaseInDoubt   atomic.Bool
	dead, notified atomic.Bool // its key is gone; the store has called Fenced
	stop           func()
}

func newCluster(t testing.TB) *cluster {
	c := &cluster{TB: t, kv: kvtest.NewMemory(), bucket: objecttest.NewMemory(), options: DefaultOptions()}
	c.options.FS, c.options.Dir = nil, "/data"
	c.config = storage.Config{SegmentBytes: 1 << 30, RetentionAge: -1, RetentionBytes: -1}
	return c
}

// simulate runs a test in virtual time.
func simulate(t *testing.T, test func(*cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(newCluster(t)) })
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func equal[T any](c *cluster, what string, got, want T) {
	c.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		c.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func (c *cluster) write(op kv.Op) {
	_, err := c.kv.Txn(context.Background(), kv.Txn{Then: []kv.Op{op}})
	c.must(err)
}

func (c *cluster) root(index int32) wal.Root {
	e, err := kv.Read(c.Context(), c.kv, wal.LogKey(logID(partition(index))))
	c.must(err)
	r, err := wal.DecodeRoot(e.Value)
	c.must(err)
	return r
}

// open returns a registered node whose store is not running yet.
func (c *cluster) open() *node {
	n := &node{c: c, kv: kvtest.NewFaulty(c.kv), bucket: objecttest.NewFaulty(c.bucket)}
	o := c.options
	if o.KV, o.Bucket = n.kv, n.bucket; o.FS == nil {
		o.FS = vfs.Memory()
	}
	if c.wrapBucket != nil {
		o.Bucket = c.wrapBucket(o.Bucket)
	}
	var err error
	n.Store, err = New(o, zap.NewNop(), nil)
	c.must(err)
	n.register()
	return n
}

func (c *cluster) start() *node {
	n := c.open()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	n.stop = sync.OnceFunc(func() {
		cancel()
		c.must(<-done)
	})
	c.Cleanup(n.stop)
	return n
}

func (n *node) register() {
	n.name = fmt.Sprint("node", n.c.nodes.Add(1))
	n.c.write(kv.Put(n.name, []byte("alive")))
	n.c.must(n.Begin(n.c.Context(), Session{
		Incarnation: n.name, Fence: kv.ValueEqual(n.name, []byte("alive")),
		Serving: func() bool { return !n.leaseInDoubt.Load() }, Fenced: func() { n.notified.Store(true) },
	}))
}

// expire ends the node's lease without its knowledge.
func (n *node) expire() {
	n.c.write(kv.Delete(n.name))
	n.dead.Store(true)
}

func (n *node) kill() {
	n.stop()
	n.expire()
}

// count counts the node's bucket calls of one method from now on.
func (n *node) count(method objecttest.Method) *atomic.Int64 {
	calls := new(atomic.Int64)
	n.bucket.SetHook(func(call objecttest.Call) fault.Fault {
		if call.Method == method {
			calls.Add(1)
		}
		return fault.Fault{}
	})
	return calls
}

func (n *node) walObjects() int { return len(n.c.bucket.Names(wal.ObjectPrefix + n.name + "/")) }

func partition(index int32) storage.Partition {
	return storage.Partition{Topic: "orders", Partition: index, ID: kafka.TopicID{1}}
}

// assign begins a new epoch of a log.
func (c *cluster) assign(p storage.Partition) Ownership {
	epoch := c.epoch.Add(1)
	key, value := "owner/"+logID(p).String(), fmt.Append(nil, epoch)
	c.write(kv.Put(key, value))
	return Ownership{Partition: p, Epoch: epoch, Fence: kv.ValueEqual(key, value), Config: c.config}
}

func (n *node) own(index int32) storage.Log {
	n.c.Helper()
	l, err := n.Acquire(n.c.Context(), n.c.assign(partition(index)))
	n.c.must(err)
	return l
}

// ownAll acquires the first count partitions at once.
func (n *node) ownAll(count int32) []storage.Log {
	logs := make([]storage.Log, count)
	var wg sync.WaitGroup
	for i := range count {
		wg.Go(func() { logs[i] = n.own(i) })
	}
	wg.Wait()
	return logs
}

func batchOf(value string) record.Batch {
	return record.NewBuilder(record.None).Add(int64(value[0]), []byte("key"), []byte(value)).Batch()
}

func (c *cluster) send(l storage.Log, value string) (next int64) {
	c.Helper()
	a, err := l.Append(batchOf(value), time.Now())
	c.must(err)
	return a.NextOffset
}

func (c *cluster) commit(l storage.Log, value string) {
	c.Helper()
	c.must(l.Wait(c.Context(), c.send(l, value)))
}

func appendCode(l storage.Log) kafka.Code {
	_, err := l.Append(batchOf("x"), time.Now())
	return kafka.CodeOf(err)
}

func (c *cluster) readCode(l storage.Log, offset int64) kafka.Code {
	_, _, err := readBatches(c.Context(), l, offset)
	return kafka.CodeOf(err)
}

// values concatenates the values that a read_committed consumer receives.
func (c *cluster) values(l storage.Log) string {
	c.Helper()
	values, err := consume(c.Context(), l)
	c.must(err)
	return values
}

func consume(ctx context.Context, l storage.Log) (string, error) {
	var values []byte
	for offset := l.Offsets().Start; ; {
		batches, aborted, err := readBatches(ctx, l, offset)
		if err != nil || len(batches) == 0 {
			return string(values), err
		}
		for _, b := range batches {
			visible := !b.Control()
			for _, txn := range aborted {
				visible = visible && (txn.ProducerID != b.ProducerID() || b.BaseOffset() < txn.FirstOffset || b.BaseOffset() > txn.LastOffset)
			}
			for r := range b.Records() {
				if visible {
					values = append(values, r.Value...)
				}
			}
			offset = b.NextOffset()
		}
	}
}

func readBatches(ctx context.Context, l storage.Log, offset int64) (batches []record.Batch, _ []storage.AbortedTxn, _ error) {
	s, err := l.Read(ctx, storage.Read{Offset: offset, MaxBytes: 500, AtLeast1: true, Committed: true})
	if err != nil || s.Records == nil {
		return nil, nil, err
	}
	defer s.Records.Release()
	var buf bytes.Buffer
	_, err = s.Records.WriteTo(&buf)
	for rest := buf.Bytes(); err == nil && len(rest) > 0; {
		var b record.Batch
		if b, rest, err = record.Next(rest); err == nil {
			batches, err = append(batches, b), b.Check()
		}
	}
	return batches, s.Aborted, err
}
