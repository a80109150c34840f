//go:build !nocluster

package broker

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/member"
	"kaasd/internal/codec/record"
	"kaasd/internal/config"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/metric"
	"kaasd/internal/server"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/wal"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
	"kaasd/internal/txn"
)

var (
	ordersID    = kafka.TopicID{1}
	alwaysHolds = kv.Missing("fenced")
)

// idleBroker has opened a cluster's stores but runs no service. The test takes the part
// of its membership, and it learns of metadata changes only by catching up.
type idleBroker struct {
	*Broker
	t       *testing.T
	backend *clusterBackend
	logs    clusterLogs
	kv      *kvtest.Faulty
	disk    *vfs.Crash
}

// withIdleBroker runs test in virtual time. Another broker has just created the topic
// ordersID with one partition.
func withIdleBroker(t *testing.T, test func(*testing.T, *idleBroker)) {
	synctest.Test(t, func(t *testing.T) {
		store, bucket := kvtest.NewFaulty(kvtest.NewMemory()), objecttest.NewMemory()
		b := &idleBroker{t: t, kv: store, disk: vfs.NewCrash("/cache")}
		cfg := config.Default()
		cfg.DataDir, cfg.Storage.FS, cfg.HTTP.Listen = "/cache", b.disk, ""
		cfg.Listeners = []server.Listener{{Name: "PLAINTEXT", Protocol: server.Plaintext, Address: "127.0.0.1:0", Host: "127.0.0.1"}}
		cfg.Cluster.KV, cfg.Cluster.Bucket, cfg.Cluster.Listen, cfg.Cluster.Shards = store, bucket, "127.0.0.1:0", 1
		cfg.Cluster.GCDelay = time.Second // collects before the controller's other tasks catch up
		var err error
		b.Broker, err = New(cfg, zap.NewNop())
		b.must(err)
		b.backend = b.Broker.backend.(*clusterBackend)
		defer b.backend.close()
		b.must(b.backend.open(t.Context()))
		b.logs = clusterLogs{b: b.Broker, store: b.backend.store, shards: 1}
		defer b.logs.End()
		session := member.Session{Incarnation: "idle", Fence: alwaysHolds, Serving: func() bool { return true }, Fenced: func() {}}
		b.must(b.logs.Begin(t.Context(), session))

		other, err := metadata.OpenShared(t.Context(), store, bucket, metadata.Options{}, zap.NewNop(), nil)
		b.must(err)
		_, err = other.Commit(t.Context(), metadata.TopicCreated{Name: "orders", ID: ordersID, Partitions: 1})
		b.must(err)
		test(t, b)
	})
}

func (b *idleBroker) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *idleBroker) firstPartition(id kafka.TopicID) storage.Partition {
	p, _ := b.logs.Lookup(cluster.LogID{Topic: id})
	return p
}

func (b *idleBroker) acquire(id kafka.TopicID) error {
	return b.logs.Acquire(b.t.Context(), b.firstPartition(id), 1, alwaysHolds)
}

func TestCollectorKeepsATopicThatTheControllerHasNotSeen(t *testing.T) {
	withIdleBroker(t, func(t *testing.T, b *idleBroker) {
		created, deleted := wal.LogKey(wal.LogID{Topic: ordersID}), wal.LogKey(wal.LogID{Topic: kafka.TopicID{2}})
		_, err := b.kv.Txn(t.Context(), kv.Txn{Then: []kv.Op{kv.Put(created, wal.Root{}.Encode()), kv.Put(deleted, wal.Root{}.Encode())}})
		b.must(err)

		b.reg = metric.NewRegistry()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		b.backend.maintenance(b.logs)(ctx, alwaysHolds)

		left, _, err := b.kv.List(t.Context(), wal.LogPrefix)
		if err != nil || len(left) != 1 || left[0].Key != created {
			t.Errorf("got keys %v, %v, want only %s", left, err, created)
		}
	})
}

func TestOnlyExistingPartitionsAreAcquired(t *testing.T) {
	withIdleBroker(t, func(t *testing.T, b *idleBroker) {
		b.must(b.acquire(ordersID))
		if err := b.acquire(kafka.TopicID{2}); kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
			t.Errorf("deleted topic: got %v, want UNKNOWN_TOPIC_OR_PARTITION", err)
		}
		if p, ok := b.logs.Lookup(cluster.LogID{Topic: ordersID, Partition: 1}); ok {
			t.Errorf("found %v in a topic with one partition", p)
		}
	})
}

// Retention applies the log's config even if no client opens the partition.
func TestConfigChangeDuringATakeoverReachesTheLog(t *testing.T) {
	withIdleBroker(t, func(t *testing.T, b *idleBroker) {
		b.must(b.logs.CatchUp(t.Context()))
		b.kv.SetHook(func(call kvtest.Call) fault.Fault {
			if call.Writes(wal.LogPrefix) {
				change := metadata.TopicConfigsSet{ID: ordersID, Configs: map[string]string{"segment.bytes": "1048576"}}
				if _, err := b.metadata.Commit(t.Context(), change); err != nil {
					t.Error(err)
				}
			}
			return fault.Fault{}
		})
		b.must(b.acquire(ordersID))
		log, _ := b.store.Lookup(b.firstPartition(ordersID).TopicPartition, ordersID)
		_, err := log.Append(record.NewBuilder(record.None).Add(0, nil, make([]byte, 1<<20)).Batch(), time.Now())
		if kafka.CodeOf(err) != kafka.RecordListTooLarge {
			t.Errorf("got %v, want RECORD_LIST_TOO_LARGE", err)
		}
	})
}

func TestFormerOwnerKeepsNothingOfItsLogs(t *testing.T) {
	ids := []kafka.TopicID{ordersID, group.LogID, txn.LogID}
	for name, lose := range map[string]func(*idleBroker){
		"session ended": func(b *idleBroker) { b.logs.End() },
		"released": func(b *idleBroker) {
			for _, id := range ids {
				b.must(b.logs.Release(b.t.Context(), b.firstPartition(id)))
			}
		},
	} {
		withIdleBroker(t, func(t *testing.T, b *idleBroker) {
			b.must(b.logs.CatchUp(t.Context()))
			for _, id := range ids {
				b.must(b.acquire(id))
			}
			_, err := b.partitions.GetByID(ordersID, 0)
			b.must(err)

			lose(b)
			if _, err := b.partitions.GetByID(ordersID, 0); kafka.CodeOf(err) != kafka.NotLeaderOrFollower {
				t.Errorf("%s: got %v, want NOT_LEADER_OR_FOLLOWER", name, err)
			}
			if groups, transactions := len(b.groups.Loaded()), len(b.transactions.Loaded()); groups+transactions > 0 {
				t.Errorf("%s: got %d group and %d transaction shards, want none", name, groups, transactions)
			}
		})
	}
}

// It would otherwise keep its logs while it waits for a handover that needs the disk.
func TestBrokerWithAFailedDiskFailsItsSelfCheck(t *testing.T) {
	withIdleBroker(t, func(t *testing.T, b *idleBroker) {
		b.must(b.backend.selfCheck())
		b.disk.Fail(func(string) error { return syscall.EIO })
		want := b.backend.store.MonitorDisk(t.Context())
		if got := b.backend.selfCheck(); !errors.Is(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

// The broker is not registered, so it has no lease.
func TestCoordinatorsNeedTheBrokersLease(t *testing.T) {
	withIdleBroker(t, func(t *testing.T, b *idleBroker) {
		ctx := t.Context()
		b.must(errors.Join(b.acquire(group.LogID), b.acquire(txn.LogID)))
		_, fetchErr := b.groups.For("g").FetchAllOffsets(ctx, "g")
		_, initErr := b.transactions.For("tx").Init(ctx, time.Now(), "tx", kafka.NoProducer, 1000, tenant.Owner{})
		if slices.Contains([]error{fetchErr, initErr}, nil) {
			t.Errorf("got %v and %v, want two errors", fetchErr, initErr)
		}
	})
}
