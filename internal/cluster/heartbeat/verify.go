package heartbeat

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
)

const recoverAdvice = "stop all brokers and run `kaasd cluster recover` on an empty etcd"

// The mismatches between the stores. Each is permanent for a Monitor.
var (
	ErrEtcdBehind = registry.Mismatch("etcd is older than the bucket, as after restoring a snapshot (if the cluster runs on " +
		"another etcd, correct cluster.etcd.endpoints; otherwise " + recoverAdvice + ")")
	ErrBucketBehind = registry.Mismatch("the bucket is older than etcd, as an earlier copy is (correct cluster.s3.endpoint " +
		"and cluster.s3.bucket; if no newer bucket exists, " + recoverAdvice + ")")
	ErrBucketTaken = registry.Mismatch("the bucket now belongs to another cluster, such as one from `kaasd cluster recover` " +
		"(restart the broker with that cluster's cluster.etcd.endpoints)")
)

// errOtherEtcd is not permanent: package member reports it and waits for the right etcd.
var errOtherEtcd = errors.New("etcd no longer holds this cluster")

// errWriteLost is evidence of a restore that the heartbeat itself may not show.
var errWriteLost = errors.New("a confirmed write is gone")

// reading is the result of one read of etcd.
type reading struct {
	beat
	modified  kv.Revision // of the beat
	requested kv.Revision // of the last request for one
	revision  kv.Revision // of the store
}

// write is a change that etcd has confirmed to this broker.
type write struct {
	key      string
	revision kv.Revision
}

// readEtcd returns the current beat, and checks that etcd has lost nothing that this
// broker has seen in it.
func (m *Monitor) readEtcd(ctx context.Context) (reading, error) {
	if err := m.Err(); err != nil {
		return reading{}, err
	}
	start := time.Now()
	m.mu.Lock()
	seen, written, failedCalls := m.seen, m.written, m.failedCalls
	m.mu.Unlock()

	result, err := m.o.KV.Txn(ctx, kv.Txn{Then: []kv.Op{kv.Get(beatKey), kv.Get(requestKey), kv.Get(written.key)}})
	if err != nil {
		m.noteCall(err)
		return reading{}, fmt.Errorf("read the heartbeat from etcd: %w", err)
	}
	key, request, own := result.Entries[0], result.Entries[1], result.Entries[2]
	r := reading{beat{cluster: m.cluster}, key.Modified, request.Modified, result.Revision}
	if key.Exists() {
		if r.beat, err = parseBeat(string(key.Value), valuePrefix); err != nil {
			return reading{}, fmt.Errorf("etcd key %s: %w", beatKey, err)
		}
	}

	// A restore may raise the revision of the store, but not that of a key.
	reverted := own.Exists() && own.Modified < written.revision
	switch {
	case r.number < seen.number || r.cluster != m.cluster:
		return reading{}, m.etcdWentBack(ctx, fmt.Errorf("the heartbeat in etcd fell from %d to %d", seen.number, r.number))
	case reverted || r.revision < written.revision:
		return reading{}, m.etcdWentBack(ctx, errWriteLost)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case r.number > m.seen.number:
		m.seen, m.advanced = r, start
	case r.number == m.seen.number && r.revision > m.seen.revision:
		m.seen = r
	}
	if m.failedCalls == failedCalls {
		// On a slow etcd, the next read may follow a write, and takes as long as this one.
		m.trustedUntil = time.Now().Add(trustTime + 2*time.Since(start))
	}
	return r, nil
}

// etcdWentBack tells a restored etcd from an empty one or that of another cluster.
func (m *Monitor) etcdWentBack(ctx context.Context, evidence error) error {
	id, err := registry.ReadIdentity(ctx, m.o.KV)
	switch {
	case errors.Is(err, registry.ErrNoCluster), err == nil && id.Token != m.cluster:
		return errOtherEtcd
	case err != nil:
		return err
	}
	return m.fail(fmt.Errorf("%w: %w", evidence, ErrEtcdBehind))
}

// verify compares the stores. It returns the current beat and the objects near it, or all
// objects if thorough is set.
func (m *Monitor) verify(ctx context.Context, thorough bool) (reading, []beat, error) {
	const attempts = 5
	start := time.Now()
	for range attempts {
		current, err := m.readEtcd(ctx)
		if err != nil {
			return reading{}, nil, err
		}
		prefix := current.neighbors()
		if thorough || current.number == 0 {
			prefix = objectPrefix
		}
		listed, err := listBeats(ctx, m.o.Bucket, prefix)
		if err != nil {
			return reading{}, nil, err
		}
		// This follows the listing, so the listed beats of other clusters are obsolete.
		if err := m.verifyOwner(ctx); err != nil {
			return reading{}, nil, err
		}
		stored, err := m.isStored(ctx, current.beat, listed)
		if err != nil {
			return reading{}, nil, err
		}
		if stored && newest(listed, m.cluster) <= current.number+1 {
			m.verified.Store(&start)
			return current, listed, nil
		}

		// Another broker may have advanced the heartbeat during the listing.
		again, err := m.readEtcd(ctx)
		if err != nil {
			return reading{}, nil, err
		}
		if again.beat == current.beat {
			return reading{}, nil, m.storesDiffer(ctx, current.beat)
		}
	}
	return reading{}, nil, errors.New("the heartbeat changed during each listing of the bucket")
}

// isStored reports whether the bucket holds the object of b. A listing that lags behind
// the uploads is not enough evidence to stop a cluster.
func (m *Monitor) isStored(ctx context.Context, b beat, listed []beat) (bool, error) {
	if b.number == 0 || slices.Contains(listed, b) {
		return true, nil
	}
	_, err := object.Read(ctx, m.o.Bucket, b.object())
	if err != nil && !errors.Is(err, object.ErrNotFound) {
		return false, fmt.Errorf("read the heartbeat from the bucket: %w", err)
	}
	return err == nil, nil
}

// verifyOwner checks that no recovery has given the bucket to a new cluster.
func (m *Monitor) verifyOwner(ctx context.Context) error {
	id, err := registry.ReadBucketIdentity(ctx, m.o.Bucket)
	if err == nil && id.Token != m.cluster {
		return m.fail(ErrBucketTaken)
	}
	return err
}

// storesDiffer finds out which store is behind, given a beat that does not match the bucket.
func (m *Monitor) storesDiffer(ctx context.Context, current beat) error {
	all, err := listBeats(ctx, m.o.Bucket, objectPrefix)
	if err != nil {
		return err
	}
	inBucket, cause := newest(all, m.cluster), ErrEtcdBehind
	if inBucket < current.number {
		cause = ErrBucketBehind
	}
	return m.fail(fmt.Errorf("the heartbeat is %d in etcd and %d in the bucket: %w", current.number, inBucket, cause))
}

// verifyWithin calls verify unless a call that began less than maxAge ago has succeeded.
func (m *Monitor) verifyWithin(ctx context.Context, maxAge time.Duration) error {
	oldest := time.Now().Add(-maxAge)
	if err := m.verifying.Acquire(ctx, 1); err != nil {
		return err
	}
	defer m.verifying.Release(1)
	if last := m.verified.Load(); last != nil && last.After(oldest) {
		return m.Err()
	}
	_, _, err := m.verify(ctx, false)
	return err
}
