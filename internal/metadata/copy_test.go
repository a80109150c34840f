package metadata

import (
	"context"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
)

func (c testCluster) saved() *Image {
	c.t.Helper()
	image, _, err := ReadImageCopy(c.t.Context(), c.bucket)
	if err != nil {
		c.t.Fatal(err)
	}
	return image
}

func TestCommitIsInTheBucketWhenItReturns(t *testing.T) {
	withCluster(t, func(t *testing.T, c testCluster) {
		s, _ := c.join(Options{})
		for want, change := range []Change{orders, TopicDeleted{ID: orders.ID}} {
			commit(t, s, change)
			if got := len(c.saved().Topics()); got != 1-want {
				t.Errorf("after %T: got %d topics, want %d", change, got, 1-want)
			}
		}
	})
}

func TestCommitsAreSavedInTheBackground(t *testing.T) {
	withCluster(t, func(t *testing.T, c testCluster) {
		bucket := objecttest.NewFaulty(c.bucket)
		s, err := OpenShared(t.Context(), c.kv, bucket, Options{}, zap.NewNop(), nil)
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		stopped := make(chan error)
		go func() { stopped <- s.Run(ctx) }()

		// The test acts between two background attempts. At the instant of one, either could be first.
		time.Sleep(saveInterval / 2)
		bucket.SetFault(fault.Fault{Delay: time.Hour})
		start := time.Now()
		commit(t, s, orders)
		if waited := time.Since(start); waited != saveTimeout {
			t.Errorf("waited %v for a bucket that hangs, want %v", waited, saveTimeout)
		}
		time.Sleep(saveInterval) // a background attempt hangs too, and must time out before the next
		bucket.SetHook(nil)
		time.Sleep(saveTimeout + saveInterval)
		if got := len(c.saved().Topics()); got != 1 {
			t.Errorf("got %d topics after the outage, want 1", got)
		}

		commit(t, s, ProducerIDsReserved{Next: 7})
		stop()
		<-stopped
		if got := c.saved().NextProducerID; got != 7 {
			t.Errorf("got producer ID %d after a clean stop, want 7", got)
		}
	})
}

func TestOpenRejectsEtcdThatIsBehindTheJournal(t *testing.T) {
	withCluster(t, func(t *testing.T, c testCluster) {
		s, _ := c.join(Options{})
		before := c.kv.Snapshot()
		commit(t, s, orders)
		c.join(Options{})

		_, err := OpenShared(t.Context(), before, c.bucket, Options{}, zap.NewNop(), nil)
		if err == nil || !strings.Contains(err.Error(), "etcd is older than the bucket") {
			t.Errorf("got error %v, want that etcd is older than the bucket", err)
		}
	})
}

func TestOpenRejectsEtcdThatAnUnfinishedRecoveryHasReplaced(t *testing.T) {
	withCluster(t, func(t *testing.T, c testCluster) {
		s, _ := c.join(Options{})
		other := c.kv.Snapshot()
		if err := WriteSharedImage(t.Context(), other, c.bucket, s.Image()); err != nil {
			t.Fatal(err)
		}
		_, err := OpenShared(t.Context(), c.kv, c.bucket, Options{}, zap.NewNop(), nil)
		if err == nil || !strings.Contains(err.Error(), "kaasd cluster recover") {
			t.Errorf("got error %v, want the advice to finish the recovery", err)
		}
	})
}
