package registry

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/object"
)

func TestGuardedBucketDeletesOnlyForItsCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		_, bucket, id := newCluster(t)
		guarded := Guard(bucket)
		guarded.Bind(id)
		wantDelete := func(want error) {
			t.Helper()
			time.Sleep(verificationLifetime)
			must(t, object.Write(ctx, bucket, "log/a", nil))
			err := guarded.Delete(ctx, "log/a")
			if kept := len(bucket.Names("log/")) > 0; !errors.Is(err, want) || kept != (want != nil) {
				t.Errorf("got %v with the object kept = %t, want %v", err, kept, want)
			}
		}
		wantDelete(nil)
		must(t, bucket.Delete(ctx, identityName))
		wantDelete(ErrNoCluster)
		must(t, ProbeBucket(ctx, guarded))
		must(t, writeObject(ctx, bucket, id))
		wantDelete(nil)

		must(t, writeObject(ctx, bucket, NewIdentity(id.ID, id.Shards)))
		wantDelete(ErrBucketTaken)
		if err := object.Write(ctx, guarded, "wal/a", nil); !errors.Is(err, ErrBucketTaken) {
			t.Errorf("Put: got %v, want ErrBucketTaken", err)
		}
	})
}
