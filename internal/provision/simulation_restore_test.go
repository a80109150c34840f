//go:build !nocluster

package provision

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster/heartbeat"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
)

// restorable is an etcd that a snapshot can replace while brokers use it.
type restorable struct {
	kv.Store
	down     atomic.Bool
	restored atomic.Pointer[kvtest.Memory]
}

func (r *restorable) current() kv.Store {
	if restored := r.restored.Load(); restored != nil {
		return restored
	}
	return r.Store
}

func (r *restorable) Txn(ctx context.Context, t kv.Txn) (kv.Result, error) {
	return r.current().Txn(ctx, t)
}

func (r *restorable) List(ctx context.Context, prefix string) ([]kv.Entry, kv.Revision, error) {
	return r.current().List(ctx, prefix)
}

func (r *restorable) Watch(ctx context.Context, prefix string, after kv.Revision) iter.Seq2[[]kv.Event, error] {
	return r.current().Watch(ctx, prefix, after)
}

// snapshot is a moment in the history of etcd.
type snapshot struct {
	revision kv.Revision
	beat     int64
}

func (c *simCluster) snapshot() snapshot {
	r, err := c.kv.Txn(c.ctx, kv.Txn{Then: []kv.Op{kv.Get("heartbeat")}})
	must(c.t, err)
	_, name, _ := strings.Cut(string(r.Entries[0].Value), "/")
	digits, _, _ := strings.Cut(name, "-")
	beat, err := strconv.ParseInt(digits, 10, 64)
	must(c.t, err)
	return snapshot{r.Revision, beat}
}

// copyUpTo repeats the transactions of etcd, so that the copy has the same revisions.
func (c *simCluster) copyUpTo(last kv.Revision) *kvtest.Memory {
	copied := kvtest.NewMemory()
	var ops []kv.Op
	var revision kv.Revision
	for events, err := range c.kv.Watch(c.ctx, "", 0) {
		must(c.t, err)
		for _, e := range events {
			if e.Modified > revision && len(ops) > 0 {
				_, err := copied.Txn(c.ctx, kv.Txn{Then: ops})
				must(c.t, err)
				ops = nil
			}
			if e.Modified > last {
				return copied
			}
			op := kv.Put(e.Key, e.Value)
			if e.Deleted {
				op = kv.Delete(e.Key)
			}
			ops, revision = append(ops, op), e.Modified
		}
	}
	return copied
}

// restore replaces etcd with a snapshot under the running brokers, and gives them time to
// do damage. It does nothing with a snapshot that is too recent to be detected; see
// package heartbeat.
func (c *simCluster) restore(s snapshot) {
	if c.snapshot().beat < s.beat+2 {
		return
	}
	c.etcd.down.Store(true)
	time.Sleep(1500 * time.Millisecond)
	c.etcd.restored.Store(c.copyUpTo(s.revision))
	c.etcd.down.Store(false)
	c.outageEnd.Store(0)
	c.t.Log("restored a snapshot")
	time.Sleep(4 * time.Second)
	for range 100 {
		if c.allStopped() {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Error("a broker does not notice the restore")
}

func (c *simCluster) allStopped() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.ContainsFunc(c.brokers, func(b *simBroker) bool { return !errors.Is(b.monitor.Err(), heartbeat.ErrEtcdBehind) })
}

// emptyEtcd returns the etcd to recover into. A restored one is of no use to a broker or to
// a recovery until its keys are deleted.
func (c *simCluster) emptyEtcd() *kvtest.Memory {
	store := c.etcd.restored.Load()
	if store == nil {
		return kvtest.NewMemory()
	}
	ctx := c.t.Context()
	monitor := heartbeat.New(heartbeat.Options{KV: store, Bucket: c.bucket, Lease: time.Second}, zap.NewNop(), nil)
	wantError(c.t, monitor.Join(ctx, c.identity), "etcd is older than the bucket")
	_, err := Recover(ctx, Options{KV: store, Bucket: c.bucket})
	wantError(c.t, err, "etcdctl del")
	time.Sleep(time.Second) // for the brokers' last requests
	_, err = store.Txn(ctx, kv.Txn{Then: []kv.Op{kv.DeleteRange("0", "~")}})
	must(c.t, err)
	return store
}
