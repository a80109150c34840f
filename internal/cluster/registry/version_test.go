package registry

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
)

func registerRelease(t *testing.T, store kv.Store, id Identity, broker kafka.BrokerID, maxVersion int) kv.Lease {
	t.Helper()
	lease, err := store.Grant(t.Context(), time.Hour)
	must(t, err)
	_, err = Register(t.Context(), store, id, &Broker{ID: broker, Incarnation: NewToken(), Release: "0.3.0", MaxVersion: maxVersion}, lease)
	must(t, err)
	return lease
}

func expectVersions(t *testing.T, store kv.Store, bucket object.Bucket, want string) {
	t.Helper()
	key, keyErr := kv.Read(t.Context(), store, identityName)
	stored, objectErr := object.Read(t.Context(), bucket, identityName)
	must(t, errors.Join(keyErr, objectErr))
	for _, value := range [][]byte{key.Value, stored} {
		if !strings.HasPrefix(string(value), `{"version":`+want+",") {
			t.Errorf("got %.20s, want version %s", value, want)
		}
	}
}

func TestTenantsWaitForOlderBrokers(t *testing.T) {
	store, bucket, id := newCluster(t)
	registerRelease(t, store, id, 1, MaxVersion)
	older := registerRelease(t, store, id, 2, 0)
	err := RaiseVersion(t.Context(), store, bucket, id, 2)
	if kafka.CodeOf(err) != kafka.InvalidConfig || !strings.Contains(err.Error(), "broker 2 runs kaasd 0.3.0") {
		t.Errorf("got %v, want a rejection that names broker 2", err)
	}
	expectVersions(t, store, bucket, "1")

	must(t, store.Revoke(t.Context(), older))
	must(t, RaiseVersion(t.Context(), store, bucket, id, 2))
	expectVersions(t, store, bucket, "2")
	registerRelease(t, store, id, 2, MaxVersion) // with the identity that it read at startup
	reopened, err := Open(t.Context(), store, bucket, "", 4)
	if err != nil || !reopened.equal(id) {
		t.Errorf("got the cluster %v and the error %v", reopened, err)
	}
}

func TestOlderBrokerThatJoinsMeanwhileStopsTenants(t *testing.T) {
	store, bucket, id := newCluster(t)
	faulty := kvtest.NewFaulty(store)
	joined := false
	faulty.SetHook(func(call kvtest.Call) fault.Fault {
		if len(call.Txn.If) > 0 && !joined {
			joined = true
			registerRelease(t, store, id, 1, 0)
		}
		return fault.Fault{}
	})
	if err := RaiseVersion(t.Context(), faulty, bucket, id, 2); kafka.CodeOf(err) != kafka.InvalidConfig {
		t.Errorf("got %v, want a rejection", err)
	}
	expectVersions(t, store, bucket, "1")
}

func TestTenantsLeaveAnotherClustersBucketAlone(t *testing.T) {
	store, bucket, id := newCluster(t)
	otherStore, otherBucket, _ := newCluster(t)
	if err := RaiseVersion(t.Context(), store, otherBucket, id, 2); !errors.Is(err, ErrReplaced) {
		t.Errorf("got %v, want ErrReplaced", err)
	}
	expectVersions(t, otherStore, otherBucket, "1")
	must(t, RaiseVersion(t.Context(), store, bucket, id, 2)) // finishes what etcd already has
	expectVersions(t, store, bucket, "2")
}

func TestLateWriteDoesNotLowerTheVersion(t *testing.T) {
	store, bucket, id := newCluster(t)
	slow := objecttest.NewFaulty(bucket)
	slow.SetHook(func(call objecttest.Call) fault.Fault {
		if call.Method == objecttest.Put {
			must(t, RaiseVersion(t.Context(), store, bucket, id, 3))
		}
		return fault.Fault{}
	})
	must(t, RaiseVersion(t.Context(), store, slow, id, 2))
	expectVersions(t, store, bucket, "3")
}

func TestHigherVersionDoesNotImplyFastCommits(t *testing.T) {
	for _, versions := range [][]int{{5}, {3, 5, 2}, {4, 5}, {5, 4}, {5, 4, 5, 3}} {
		store, bucket, id := newCluster(t)
		for _, version := range versions {
			must(t, RaiseVersion(t.Context(), store, bucket, id, version))
		}
		expectVersions(t, store, bucket, "5")
		key, keyErr := ReadIdentity(t.Context(), store)
		stored, objectErr := ReadBucketIdentity(t.Context(), bucket)
		must(t, errors.Join(keyErr, objectErr))
		if want := slices.Contains(versions, FastCommitVersion); key.UsedFastCommits() != want || stored.UsedFastCommits() != want {
			t.Errorf("after %v: got fast commits %t in etcd and %t in the bucket, want %t",
				versions, key.UsedFastCommits(), stored.UsedFastCommits(), want)
		}
		registerRelease(t, store, id, 1, MaxVersion) // with the identity that it read at startup
	}
}
