package heartbeat

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
)

const (
	// trustTime is how long calls to etcd rely on a read of the heartbeat, unless one fails.
	trustTime = 2 * pollInterval
	// deletionWindow is how long deletions rely on a comparison of the stores.
	deletionWindow = time.Second
)

// KV returns the store that the broker must use after Join. It rejects all reads and
// writes of an etcd that has gone back in time. Leases can still be revoked.
func (m *Monitor) KV() kv.Store { return guardedKV{m.o.KV, m} }

// Bucket returns the bucket that the broker must use after Join. It compares the stores
// before it deletes, and rejects all writes after a mismatch.
func (m *Monitor) Bucket() object.Bucket { return guardedBucket{m.o.Bucket, m} }

type guardedKV struct {
	kv.Store
	m *Monitor
}

func (g guardedKV) Txn(ctx context.Context, t kv.Txn) (kv.Result, error) {
	if err := g.m.admitCall(ctx); err != nil {
		return kv.Result{}, err
	}
	r, err := g.Store.Txn(ctx, t)
	g.m.noteCall(err)
	if err != nil {
		return r, err
	}
	// A call that has waited out an outage may have reached a restored etcd.
	err = g.m.admitCall(ctx)
	if r.Succeeded {
		g.m.noteWrites(t.Then, r.Revision)
	}
	return r, err
}

func (g guardedKV) List(ctx context.Context, prefix string) ([]kv.Entry, kv.Revision, error) {
	if err := g.m.admitCall(ctx); err != nil {
		return nil, 0, err
	}
	entries, revision, err := g.Store.List(ctx, prefix)
	g.m.noteCall(err)
	return entries, revision, err
}

func (g guardedKV) Watch(ctx context.Context, prefix string, after kv.Revision) iter.Seq2[[]kv.Event, error] {
	return func(yield func([]kv.Event, error) bool) {
		for events, err := range g.Store.Watch(ctx, prefix, after) {
			g.m.noteCall(err)
			if !yield(events, err) {
				return
			}
		}
	}
}

// Renew never waits for another call, which could cost the lease.
func (g guardedKV) Renew(ctx context.Context, l kv.Lease) error {
	if err := g.m.Err(); err != nil {
		return err
	}
	err := g.Store.Renew(ctx, l)
	g.m.noteCall(err)
	return err
}

// admitCall checks etcd if it may have been restored since the last check.
func (m *Monitor) admitCall(ctx context.Context) error {
	m.mu.Lock()
	trusted := time.Now().Before(m.trustedUntil)
	m.mu.Unlock()
	if trusted {
		return m.Err()
	}
	if _, err := m.readEtcd(ctx); !errors.Is(err, errOtherEtcd) {
		return err
	}
	return nil
}

// noteCall ends the trust in etcd after a failure, because a restore begins with an outage.
func (m *Monitor) noteCall(err error) {
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failedCalls++
	m.trustedUntil = time.Time{}
}

// noteWrites remembers the last key that a transaction has put.
func (m *Monitor) noteWrites(ops []kv.Op, revision kv.Revision) {
	var key string
	for _, op := range ops {
		if op.Kind == kv.OpPut {
			key = op.Key
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if key == "" || revision < m.written.revision {
		return
	}
	if m.written.revision <= m.seen.modified { // the first write since the last beat
		m.signal()
	}
	m.written = write{key, revision}
}

type guardedBucket struct {
	object.Bucket
	m *Monitor
}

func (g guardedBucket) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	if err := g.m.Err(); err != nil {
		return err
	}
	return g.Bucket.Put(ctx, name, content, size)
}

// Delete exempts probes, which must also work while etcd is down.
func (g guardedBucket) Delete(ctx context.Context, name string) error {
	if !registry.IsProbe(name) {
		if err := g.m.verifyWithin(ctx, deletionWindow); err != nil {
			return err
		}
	}
	return g.Bucket.Delete(ctx, name)
}
