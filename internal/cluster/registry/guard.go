package registry

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"kaasd/internal/object"
)

// verificationLifetime is how long deletions share one read of the cluster object.
const verificationLifetime = time.Second

// ErrBucketTaken means that the bucket's cluster object has been replaced.
var ErrBucketTaken = errors.New("the bucket now belongs to another cluster, such as one from `kaasd cluster recover` (restart the broker with that cluster's cluster.etcd.endpoints)")

// GuardedBucket keeps a broker from damaging a cluster that has replaced its own. The two
// share objects, and each takes the other's new ones for garbage.
type GuardedBucket struct {
	object.Bucket
	token string
	taken atomic.Bool

	verifying *semaphore.Weighted // guards verified
	verified  time.Time           // start of the last successful read
}

var _ object.Bucket = (*GuardedBucket)(nil)

// Guard wraps a bucket. Call Bind before using it.
func Guard(bucket object.Bucket) *GuardedBucket {
	return &GuardedBucket{Bucket: bucket, verifying: semaphore.NewWeighted(1)}
}

// Bind sets the cluster that the bucket must belong to.
func (g *GuardedBucket) Bind(id Identity) { g.token = id.Token }

// Verify returns nil if the bucket belonged to the cluster a moment before the call.
// ErrBucketTaken is permanent.
func (g *GuardedBucket) Verify(ctx context.Context) error {
	oldest := time.Now().Add(-verificationLifetime)
	if err := g.verifying.Acquire(ctx, 1); err != nil {
		return err
	}
	defer g.verifying.Release(1)
	if g.taken.Load() {
		return ErrBucketTaken
	}
	if g.verified.After(oldest) {
		return nil
	}
	start := time.Now()
	stored, err := ReadBucketIdentity(ctx, g.Bucket)
	if err != nil {
		return err
	}
	if stored.Token != g.token {
		g.taken.Store(true)
		return ErrBucketTaken
	}
	g.verified = start
	return nil
}

// Put fails once Verify has found another cluster, which would never see the records.
func (g *GuardedBucket) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	if g.taken.Load() {
		return ErrBucketTaken
	}
	return g.Bucket.Put(ctx, name, content, size)
}

// Delete calls Verify first, except for a probe.
func (g *GuardedBucket) Delete(ctx context.Context, name string) error {
	if !IsProbe(name) {
		if err := g.Verify(ctx); err != nil {
			return err
		}
	}
	return g.Bucket.Delete(ctx, name)
}
