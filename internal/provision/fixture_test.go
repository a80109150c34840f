//go:build !nocluster

package provision

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/wal"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

const (
	dataDir = "/data"
	shards  = 6 // as in brokertest
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", what, diff)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got error %v, want %q", err, text)
	}
}

// client sends single requests, so that a transaction can outlive its brokers. It uses
// partition 0 of each topic.
type client struct {
	*kgo.Client
	t     *testing.T
	admin *kadm.Client
}

func connect(t *testing.T, addresses ...string) client {
	c, err := kgo.NewClient(kgo.SeedBrokers(addresses...), kgo.MaxVersions(kversion.V3_5_0()),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	must(t, err)
	t.Cleanup(c.Close)
	return client{c, t, kadm.NewClient(c)}
}

func send[R kmsg.Response](c client, req kmsg.Request) R {
	c.t.Helper()
	resp, err := c.Request(c.t.Context(), req)
	must(c.t, err)
	return resp.(R)
}

func (c client) ok(code int16) {
	c.t.Helper()
	must(c.t, kerr.ErrorForCode(code))
}

func (c client) partition(topic string) kadm.PartitionDetail {
	m, err := c.admin.Metadata(c.t.Context(), topic)
	must(c.t, err, m.Topics.Error())
	return m.Topics[topic].Partitions[0]
}

func (c client) produce(topic string, txnID *string, b *record.Builder, value string) int64 {
	c.t.Helper()
	req := kmsg.ProduceRequest{TransactionID: txnID, Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{{
		Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Add(time.Now().UnixMilli(), []byte(value[:1]), []byte(value)).Batch()}},
	}}}
	resp, err := req.RequestWith(c.t.Context(), c.Broker(int(c.partition(topic).Leader)))
	must(c.t, err)
	c.ok(resp.Topics[0].Partitions[0].ErrorCode)
	return resp.Topics[0].Partitions[0].BaseOffset
}

// write appends records whose keys are the first bytes of their values.
func (c client) write(topic string, values ...string) (last int64) {
	for _, value := range values {
		last = c.produce(topic, nil, record.NewBuilder(record.None), value)
	}
	return last
}

// committed appends a final record and returns the committed ones before it.
func (c client) committed(topic string) (values []string) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	end := c.write(topic, "final")
	c.AddConsumeTopics(topic)
	defer c.PurgeTopicsFromConsuming(topic)
	for {
		fetches := c.PollFetches(ctx)
		must(c.t, fetches.Err())
		for _, r := range fetches.Records() {
			if r.Offset == end {
				return values
			}
			values = append(values, fmt.Sprintf("%d:%.10s", r.Offset, r.Value))
		}
	}
}

// offset returns a group's stable offset in orders, or -1.
func (c client) offset(group string) int64 {
	ctx, cancel := context.WithTimeout(kadm.RequireStable(c.t.Context()), time.Minute)
	defer cancel()
	offsets, err := c.admin.FetchOffsets(ctx, group)
	for errors.Is(offsets.Error(), kerr.UnstableOffsetCommit) {
		time.Sleep(time.Millisecond)
		offsets, err = c.admin.FetchOffsets(ctx, group)
	}
	must(c.t, err, offsets.Error())
	if o, ok := offsets.Lookup("orders", 0); ok {
		return o.At
	}
	return -1
}

type transaction struct {
	name string
	kafka.Producer
}

// begin starts a transaction that writes its name to orders, and commits offset 2 for the
// group of that name.
func (c client) begin(name string) transaction {
	init := send[*kmsg.InitProducerIDResponse](c, &kmsg.InitProducerIDRequest{TransactionalID: &name, TransactionTimeoutMillis: 600_000, ProducerID: -1, ProducerEpoch: -1})
	c.ok(init.ErrorCode)
	tx := transaction{name, kafka.Producer{ID: init.ProducerID, Epoch: init.ProducerEpoch}}
	c.ok(send[*kmsg.AddPartitionsToTxnResponse](c, &kmsg.AddPartitionsToTxnRequest{
		TransactionalID: name, ProducerID: tx.ID, ProducerEpoch: tx.Epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "orders", Partitions: []int32{0}}},
	}).Topics[0].Partitions[0].ErrorCode)
	c.sendFirst(tx)
	c.ok(send[*kmsg.AddOffsetsToTxnResponse](c, &kmsg.AddOffsetsToTxnRequest{TransactionalID: name, ProducerID: tx.ID, ProducerEpoch: tx.Epoch, Group: name}).ErrorCode)
	c.ok(send[*kmsg.TxnOffsetCommitResponse](c, &kmsg.TxnOffsetCommitRequest{
		TransactionalID: name, ProducerID: tx.ID, ProducerEpoch: tx.Epoch, Group: name, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "orders", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 2}}}},
	}).Topics[0].Partitions[0].ErrorCode)
	return tx
}

// sendFirst sends or repeats the first batch of tx and returns its offset.
func (c client) sendFirst(tx transaction) int64 {
	return c.produce("orders", &tx.name, record.NewBuilder(record.None).Producer(tx.ID, tx.Epoch, 0).Transactional(), tx.name)
}

func (c client) end(tx transaction, commit bool) error {
	req := &kmsg.EndTxnRequest{TransactionalID: tx.name, ProducerID: tx.ID, ProducerEpoch: tx.Epoch, Commit: commit}
	return kerr.ErrorForCode(send[*kmsg.EndTxnResponse](c, req).ErrorCode)
}

// populate creates an unused topic, one whose records are all deleted, and orders:
//
//	0 deleted, 1 plain, 2 aborted, 3 its marker, 4 open
func (c client) populate() (open transaction) {
	ctx := c.t.Context()
	created, err := c.admin.CreateTopics(ctx, 1, 1, nil, "orders", "unused", "emptied")
	must(c.t, err, created.Error())
	c.write("orders", "deleted", "plain")
	c.write("emptied", "a", "b")
	deleted, err := c.admin.DeleteRecords(ctx, kadm.OffsetsList{{Topic: "orders", At: 1}, {Topic: "emptied", At: 2}}.Offsets())
	must(c.t, err, deleted.Error(), c.end(c.begin("aborted"), false))
	c.offset("aborted") // waits for the markers
	for group, at := range map[string]int64{"billing": 1, "ahead": 100} {
		must(c.t, c.admin.CommitAllOffsets(ctx, group, kadm.OffsetsList{{Topic: "orders", At: at, LeaderEpoch: -1}}.Offsets()))
	}
	return c.begin("open")
}

func startSingleNode(t *testing.T, fsys vfs.FS) *brokertest.Broker {
	return brokertest.Start(t, func(c *broker.Config) {
		c.DataDir, c.Storage.FS, c.Storage.DiskReserve = dataDir, fsys, 0
		c.Properties["log.cleaner.backoff.ms"] = "10"
	})
}

// stoppedDir returns a populated data directory.
func stoppedDir(t *testing.T) (*vfs.Crash, transaction) {
	fsys := vfs.NewCrash(dataDir)
	b := startSingleNode(t, fsys)
	defer b.Stop()
	return fsys, connect(t, b.Plain).populate()
}

func emptyStores() Options {
	return Options{KV: kvtest.NewMemory(), Bucket: objecttest.NewMemory(), Shards: shards}
}

func importDir(t *testing.T, fsys vfs.FS, o Options) error {
	dir, err := segment.OpenStopped(fsys, dataDir)
	if err != nil {
		return err
	}
	defer dir.Close()
	_, err = Import(t.Context(), dir, o)
	return err
}

func startCluster(t *testing.T, o Options) client {
	c := brokertest.StartCluster(t, 0, func(c *broker.Config) { c.Quota.Model = "kafka" })
	c.KV, c.Bucket = o.KV.(*kvtest.Memory), o.Bucket.(*objecttest.Memory)
	c.Start(1)
	c.Start(2)
	return connect(t, c.Addrs()...)
}

// describe summarizes what a broker would load from the stores.
func describe(t *testing.T, o Options) []string {
	ctx := t.Context()
	id, openErr := registry.Open(ctx, o.KV, o.Bucket, "", shards)
	store, storeErr := metadata.OpenShared(ctx, o.KV, o.Bucket, metadata.Options{}, zap.NewNop(), nil)
	roots, _, listErr := o.KV.List(ctx, wal.LogPrefix)
	reader, err := newRun(ctx, Options{KV: kvtest.NewMemory(), Bucket: o.Bucket}, importOperation)
	must(t, openErr, storeErr, listErr, err)
	defer reader.close()
	partitions := store.Image().Partitions()
	if partitions == 0 { // OpenShared creates a missing log
		t.Fatal("the metadata has no partitions")
	}
	lines := []string{fmt.Sprintln(id.ID, id.Shards, id.FirstEpoch, partitions)}
	for _, e := range roots {
		id, keyErr := wal.ParseLogKey(e.Key)
		root, rootErr := wal.DecodeRoot(e.Value)
		log, err := reader.openLog(ctx, partitionOf("", id.Topic, id.Partition), root.Manifest)
		must(t, keyErr, rootErr, err)
		s := log.State()
		batches, err := readArchive(ctx, log)
		must(t, err)
		lines = append(lines, fmt.Sprintln(id, s.Start, s.End, s.Size, s.Epochs, len(s.Producers), len(batches)))
	}
	return lines
}

// crashing returns stores whose nth write has an outcome and whose later writes fail.
func crashing(o Options, n int64, outcome fault.Outcome) Options {
	var writes atomic.Int64
	decide := func(write bool) fault.Fault {
		if !write {
			return fault.Fault{}
		}
		switch i := writes.Add(1); {
		case i < n:
			return fault.Fault{}
		case i == n:
			return fault.Fault{Outcome: outcome, Delay: 30 * time.Second}
		}
		return fault.Fault{Outcome: fault.Fail}
	}
	store, bucket := kvtest.NewFaulty(o.KV), objecttest.NewFaulty(o.Bucket)
	store.SetHook(func(c kvtest.Call) fault.Fault { return decide(c.Writes("")) })
	bucket.SetHook(func(c objecttest.Call) fault.Fault { return decide(c.Method == objecttest.Put) })
	o.KV, o.Bucket = store, bucket
	return o
}

// crashAtEachWrite checks that an interrupted and repeated operation has the same result
// as an undisturbed one.
func crashAtEachWrite(t *testing.T, prepare func(*testing.T) Options, operation func(*testing.T, Options) error) {
	synctest.Test(t, func(t *testing.T) {
		undisturbed := prepare(t)
		must(t, operation(t, undisturbed))
		want := describe(t, undisturbed)
		for _, outcome := range []fault.Outcome{fault.LoseReply, fault.ApplyLate} {
			for n := int64(1); ; n++ {
				o := prepare(t)
				if operation(t, crashing(o, n, outcome)) == nil {
					equal(t, "more than ten writes", n > 10, true)
					break
				}
				if err := operation(t, o); !errors.Is(err, ErrClusterExists) { // only the last reply was lost
					must(t, err)
				}
				time.Sleep(time.Minute)
				equal(t, fmt.Sprint("state after a crash at write ", n), describe(t, o), want)
			}
		}
	})
}
