package registry

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
)

// MismatchError means that the settings do not match what the stores hold. Retrying
// does not help.
type MismatchError struct{ message string }

// Error describes the mismatch and how to resolve it.
func (e *MismatchError) Error() string { return e.message }

// Mismatch returns a *MismatchError.
func Mismatch(message string) error { return &MismatchError{message} }

func mismatch(format string, args ...any) error {
	return &MismatchError{fmt.Sprintf(format, args...)}
}

// Open returns the identity of the cluster, which it creates if both stores are unused.
// clusterID, unless empty, must match an existing cluster; shards applies only to a new
// one. Open writes nothing if the stores disagree with each other or with clusterID.
// Calls may race, and may be repeated after an error.
func Open(ctx context.Context, store kv.Store, bucket object.Bucket, clusterID string, shards int) (Identity, error) {
	id, err := ReadIdentity(ctx, store)
	if errors.Is(err, ErrNoCluster) {
		id, err = create(ctx, store, bucket, NewIdentity(clusterID, shards))
	}
	if err != nil {
		return Identity{}, err
	}
	if clusterID != "" && clusterID != id.ID {
		return Identity{}, mismatch("cluster.id is %s, but etcd holds cluster %s (correct or remove the setting)", clusterID, id.ID)
	}
	if err := matchBucket(ctx, bucket, id); err != nil {
		return Identity{}, err
	}
	// Only a running broker can delete a topic, and thereby free a full bucket.
	if err := ProbeBucket(ctx, bucket); !errors.Is(err, object.ErrFull) {
		return id, err
	}
	return id, nil
}

// create proposes an identity and returns the one that won. The bucket has no
// conditional writes, so etcd decides, and the cluster object follows. A marker
// identifies the right bucket in between.
func create(ctx context.Context, store kv.Store, bucket object.Bucket, proposed Identity) (Identity, error) {
	if inUse := checkUnused(ctx, store, bucket); inUse != nil {
		// Another broker may have created the cluster since the first read.
		if id, err := ReadIdentity(ctx, store); !errors.Is(err, ErrNoCluster) {
			return id, err
		}
		return Identity{}, inUse
	}
	if err := ProbeBucket(ctx, bucket); err != nil {
		return Identity{}, err
	}
	if err := object.Write(ctx, bucket, proposed.marker(), probeContent); err != nil {
		return Identity{}, fmt.Errorf("write to the bucket: %w", err)
	}
	id, err := createKey(ctx, store, proposed)
	if err == nil && id.Token != proposed.Token {
		err = bucket.Delete(ctx, proposed.marker())
	}
	return id, err
}

func (id Identity) marker() string { return probePrefix + id.Token }

func checkUnused(ctx context.Context, store kv.Store, bucket object.Bucket) error {
	const advice = "finish `kaasd cluster import`, or use another cluster.prefix"
	switch id, err := ReadBucketIdentity(ctx, bucket); {
	case err == nil:
		return mismatch("the bucket holds cluster %s, but etcd holds none "+
			"(check cluster.etcd.endpoints; if etcd has lost its data, run `kaasd cluster recover`)", id.ID)
	case !errors.Is(err, ErrNoCluster):
		return err
	}
	for info, err := range bucket.List(ctx, "") {
		if err != nil {
			return fmt.Errorf("list the bucket: %w", err)
		}
		if info.Name != "" && !strings.HasPrefix(info.Name, probePrefix) {
			return mismatch("the bucket holds no cluster, but objects such as %q exist under the prefix (%s)", info.Name, advice)
		}
	}
	entries, _, err := store.List(ctx, "")
	if err != nil {
		return fmt.Errorf("list the keys in etcd: %w", err)
	}
	if len(entries) > 0 {
		return mismatch("etcd holds no cluster, but keys such as %q exist under the prefix (%s)", entries[0].Key, advice)
	}
	return nil
}

// matchBucket checks that the bucket belongs to the cluster.
func matchBucket(ctx context.Context, bucket object.Bucket, id Identity) error {
	const advice = "check cluster.s3.endpoint, cluster.s3.bucket and cluster.etcd.endpoints"
	stored, err := ReadBucketIdentity(ctx, bucket)
	if errors.Is(err, ErrNoCluster) {
		if err := completeCreation(ctx, bucket, id); err != nil {
			return err
		}
		stored, err = ReadBucketIdentity(ctx, bucket)
	}
	switch {
	case errors.Is(err, ErrNoCluster):
		return mismatch("etcd holds cluster %s, but the bucket holds none (%s)", id.ID, advice)
	case err == nil && (stored.ID != id.ID || stored.Token != id.Token):
		return mismatch("etcd holds cluster %s, but the bucket holds another cluster with ID %s (%s)", id.ID, stored.ID, advice)
	}
	return err
}

// completeCreation replaces the marker of id, if it exists, with the cluster object.
func completeCreation(ctx context.Context, bucket object.Bucket, id Identity) error {
	switch _, err := object.Read(ctx, bucket, id.marker()); {
	case errors.Is(err, object.ErrNotFound):
		return nil
	case err != nil:
		return fmt.Errorf("read from the bucket: %w", err)
	}
	if err := writeObject(ctx, bucket, id); err != nil {
		return err
	}
	return bucket.Delete(ctx, id.marker())
}
