package registry

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newCluster(t *testing.T) (*kvtest.Memory, *objecttest.Memory, Identity) {
	store, bucket := kvtest.NewMemory(), objecttest.NewMemory()
	id, err := Open(t.Context(), store, bucket, "orders", 4)
	must(t, err)
	if got := bucket.Names(""); !slices.Equal(got, []string{identityName}) {
		t.Fatalf("a new cluster has the objects %q", got)
	}
	return store, bucket, id
}

func TestRacingBrokersCreateOneCluster(t *testing.T) {
	for seed := range uint64(100) {
		synctest.Test(t, func(t *testing.T) {
			store, bucket := kvtest.NewFaulty(kvtest.NewMemory()), objecttest.NewFaulty(objecttest.NewMemory())
			store.SetHook(fault.Random[kvtest.Call](seed, 0.1, time.Second))
			bucket.SetHook(fault.Random[objecttest.Call](seed, 0.1, time.Second))
			var ids [4]Identity
			var brokers sync.WaitGroup
			for i := range ids {
				brokers.Go(func() {
					err := fault.ErrInjected
					for errors.Is(err, fault.ErrInjected) {
						ids[i], err = Open(t.Context(), store, bucket, "", 4)
					}
					if err != nil {
						t.Errorf("seed %d: %v", seed, err)
					}
				})
			}
			brokers.Wait()
			time.Sleep(time.Minute) // for late writes
			bucket.SetHook(nil)
			stored, err := ReadBucketIdentity(t.Context(), bucket)
			must(t, err)
			for _, id := range ids {
				if !id.equal(stored) {
					t.Errorf("seed %d: a broker has cluster %s, the bucket %s", seed, id.ID, stored.ID)
				}
			}
		})
	}
}

func TestMismatchWritesNothing(t *testing.T) {
	store, bucket, _ := newCluster(t)
	_, otherBucket, _ := newCluster(t)
	importing := objecttest.NewMemory()
	must(t, object.Write(t.Context(), importing, "import", []byte("x")))
	for _, tc := range []struct {
		name     string
		store    *kvtest.Memory
		bucket   *objecttest.Memory
		id, want string
	}{
		{"cluster ID", store, bucket, "other", "cluster.id is other, but etcd holds cluster orders"},
		{"empty bucket", store, objecttest.NewMemory(), "", "the bucket holds none"},
		{"other cluster with the same ID", store, otherBucket, "", "holds another cluster"},
		{"empty etcd", kvtest.NewMemory(), bucket, "", "kaasd cluster recover"},
		{"unfinished import", kvtest.NewMemory(), importing, "", "kaasd cluster import"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			store, bucket := kvtest.NewFaulty(tc.store), objecttest.NewFaulty(tc.bucket)
			wrote := false
			store.SetHook(func(c kvtest.Call) fault.Fault {
				wrote = wrote || c.Writes("")
				return fault.Fault{}
			})
			bucket.SetHook(func(c objecttest.Call) fault.Fault {
				wrote = wrote || c.Method == objecttest.Put || c.Method == objecttest.Delete
				return fault.Fault{}
			})
			_, err := Open(t.Context(), store, bucket, tc.id, 4)
			if _, ok := errors.AsType[*MismatchError](err); !ok || !strings.Contains(err.Error(), tc.want) || wrote {
				t.Errorf("got %v (wrote: %t), want a mismatch with %q", err, wrote, tc.want)
			}
		})
	}
}

func TestNoClusterIsCreatedWithoutFullAccess(t *testing.T) {
	for _, denied := range []objecttest.Call{{Method: objecttest.Put}, {Method: objecttest.Get}, {Method: objecttest.List}, {Method: objecttest.Delete}} {
		store, bucket := kvtest.NewMemory(), objecttest.NewFaulty(objecttest.NewMemory())
		bucket.SetHook(func(c objecttest.Call) (f fault.Fault) {
			if c.Method == denied.Method {
				f.Outcome = fault.Fail
			}
			return f
		})
		_, err := Open(t.Context(), store, bucket, "", 4)
		if _, readErr := ReadIdentity(t.Context(), store); err == nil || !errors.Is(readErr, ErrNoCluster) {
			t.Errorf("without %v: Open = %v, ReadIdentity = %v", denied.Method, err, readErr)
		}
	}
}

func TestPublishNeverReplacesACluster(t *testing.T) {
	store, bucket, id := kvtest.NewMemory(), objecttest.NewMemory(), NewIdentity("", 4)
	must(t, Publish(t.Context(), store, bucket, id))
	must(t, Publish(t.Context(), store, bucket, id))
	if err := Publish(t.Context(), store, bucket, NewIdentity("", 4)); err == nil {
		t.Error("published a second cluster")
	}
	if got, err := Open(t.Context(), store, bucket, "", 16); err != nil || !got.equal(id) {
		t.Errorf("Open = %+v, %v, want %+v", got, err, id)
	}
}

func TestOnlyStaleProbesAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, bucket, _ := newCluster(t)
		must(t, object.Write(t.Context(), bucket, "probe/old", probeContent))
		time.Sleep(2 * time.Hour)
		must(t, object.Write(t.Context(), bucket, "probe/running", probeContent))
		must(t, DeleteStaleProbes(t.Context(), bucket))
		if got, want := bucket.Names(""), []string{"cluster", "probe/running"}; !slices.Equal(got, want) {
			t.Errorf("objects = %q, want %q", got, want)
		}
	})
}
