package local

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
	"kaasd/internal/txn"
)

const commitDelay = 100 * time.Millisecond

var (
	topicID      = kafka.TopicID{1}
	participants = []txn.Participant{{Topic: topicID}, {Topic: topicID, Partition: 1}, {Group: "g"}}
)

// node is a broker without a network, on logs whose commits take commitDelay.
type node struct {
	Participants
	t           *testing.T
	stored      *segment.Store
	store       *storagetest.FaultyStore
	meta        *metadata.Store
	groups      *group.Coordinator
	coordinator *txn.Coordinator
	producer    kafka.Producer
	flushAlways bool
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// newNode returns a node with a transaction that has all participants and a pending offset.
func newNode(t *testing.T) *node {
	ctx, o := t.Context(), segment.DefaultOptions()
	o.FS, o.Dir, o.DiskReserve = vfs.Memory(), "/data", 0
	n := &node{t: t, stored: must(segment.Open(o, zap.NewNop(), prometheus.NewRegistry()))}
	t.Cleanup(func() { n.want(n.stored.Run(ctx), kafka.NoError) })
	log := must(n.stored.Open(metadata.LogPartition, metadata.LogID, metadata.LogConfig()))
	n.meta = must(metadata.Open(ctx, log, metadata.Options{NodeID: 1, FlushInterval: time.Second}, zap.NewNop(), prometheus.NewRegistry()))
	must(n.meta.Update(ctx, func(d *metadata.Draft) error {
		return d.Add(metadata.TopicCreated{Name: "t", ID: topicID, Partitions: 2})
	}))
	n.start()
	n.producer = must(n.coordinator.Init(ctx, time.Now(), "tx", kafka.NoProducer, 60_000, tenant.Owner{}))
	offsets := &group.CommitRequest{Generation: -1, Topics: []group.Topic{{ID: topicID, Partitions: []group.Partition{{}}}}}
	n.want(n.groups.CommitPending(ctx, time.Now(), "g", n.producer, offsets, func() error {
		return n.coordinator.Add(ctx, time.Now(), "tx", n.producer, participants, tenant.Owner{})
	}), kafka.NoError)
	return n
}

// start builds the node from what its logs have stored.
func (n *node) start() {
	ctx, logger := n.t.Context(), zap.NewNop()
	n.store = storagetest.NewFaultyStore(n.stored, storagetest.Fault{Delay: commitDelay})
	n.groups = must(group.Open(ctx, must(n.store.Open(group.LogPartition, group.LogID, group.LogConfig(storage.FlushOS))), group.DefaultOptions(), logger))
	n.Participants = Participants{partition.Open(n.store, n.meta, nil, logger, prometheus.NewRegistry()), func(string) Groups { return n.groups }}
	o := txn.DefaultOptions()
	o.Participants, o.NewProducerID, o.Sync = n.Participants, txn.NewProducerIDs(n.meta).Next, n.flushAlways
	o.FlushAlways = n.flushAlways
	n.coordinator = must(txn.Open(ctx, must(n.store.Open(txn.LogPartition, txn.LogID, txn.LogConfig(storage.FlushOS))), o, logger))
	n.want(n.Recover(ctx, n.coordinator, false, logger), kafka.NoError)
}

func (n *node) want(err error, code kafka.Code) {
	n.t.Helper()
	if kafka.CodeOf(err) != code {
		n.t.Fatalf("got %v, want %s", err, code)
	}
}

func (n *node) stage(index int32) *partition.TxnBatch {
	t, _ := n.meta.Image().TopicByID(topicID)
	records := record.NewBuilder(record.None).Producer(n.producer.ID, n.producer.Epoch, 0).Transactional().Add(1, nil, nil).Batch()
	b, _, err := must(n.Partitions.Get(t, index)).Stage(records, partition.AppendOptions{Topic: &t.Settings, Now: time.Now()})
	n.want(err, kafka.NoError)
	return &b
}

func (n *node) produce() {
	for index := range int32(2) {
		must(n.stage(index).Append(time.Now()))
	}
}

func (n *node) end(commit bool) error {
	_, err := n.coordinator.End(n.t.Context(), time.Now(), "tx", txn.EndRequest{Producer: n.producer, Commit: commit})
	return err
}

func (n *node) fail(tp kafka.TopicPartition, id kafka.TopicID, outcome storagetest.Outcome) {
	log, _ := n.store.Lookup(tp, id)
	log.(*storagetest.FaultyLog).Set(storagetest.Fault{Delay: commitDelay, Outcome: outcome})
}

// wantCommitted checks for the offset, and for one record and one marker in each partition.
func (n *node) wantCommitted() {
	n.t.Helper()
	for index := range int32(2) {
		s := must(must(n.Partitions.GetByID(topicID, index)).Read(n.t.Context(), -1, storage.Read{MaxBytes: 1 << 20, Committed: true}))
		if s.Offsets.LastStable != 2 || len(s.Aborted) > 0 {
			n.t.Fatalf("partition %d: got %+v, aborted %v", index, s.Offsets, s.Aborted)
		}
		s.Records.Release()
	}
	if got := must(n.groups.FetchAllOffsets(n.t.Context(), "g")); len(got) != 1 {
		n.t.Errorf("got offsets %v, want one", got)
	}
}

func TestSlowLogsCommitInParallel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		start := time.Now()
		n.produce()
		if n.want(n.end(true), kafka.NoError); time.Since(start) != 3*commitDelay {
			t.Errorf("took %v, want one delay each for data, decision and markers", time.Since(start))
		}
		n.wantCommitted()
	})
}

func TestFailedCommitsOfParticipants(t *testing.T) {
	for _, outcome := range []storagetest.Outcome{storagetest.FailStored, storagetest.FailLost} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t)
			n.fail(kafka.TopicPartition{Topic: "t"}, topicID, outcome)
			n.produce()
			n.want(n.end(true), kafka.CoordinatorNotAvailable) // data failed: no decision
			n.start()
			n.produce()
			n.fail(kafka.TopicPartition{Topic: "t"}, topicID, outcome)
			n.fail(group.LogPartition, group.LogID, outcome)
			n.want(n.end(true), kafka.NoError) // markers failed: the decision stands
			n.start()
			n.wantCommitted()
		})
	}
}

// KAFKA-14884.
func TestAbortBetweenVerificationAndAppend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		b := n.stage(0)
		n.want(n.end(false), kafka.NoError)
		_, err := b.Append(time.Now())
		n.want(err, kafka.InvalidTxnState)
	})
}

// producerIn returns the only producer of a partition.
func (n *node) producerIn(index int32) storage.Producer {
	return must(must(n.Partitions.GetByID(topicID, index)).Producers())[0]
}

// The partition itself must reject a fenced producer and a former coordinator.
func TestMarkerCarriesBothEpochs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.produce()
		targets := []txn.Target{{Participant: participants[0], Before: txn.AnyOffset}}
		n.want(n.WriteMarkers(t.Context(), txn.Decision{Producer: n.producer, Fence: true, Targets: targets}, 5), kafka.NoError)
		if got := n.producerIn(0); got.Epoch != n.producer.Epoch+1 || got.CoordinatorEpoch != 5 {
			t.Errorf("got %+v, want producer epoch %d and coordinator epoch 5", got, n.producer.Epoch+1)
		}
	})
}

func TestDeletedTopicDoesNotHoldUpACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		deleted := []txn.Participant{{Topic: kafka.TopicID{2}}}
		n.want(n.coordinator.Add(t.Context(), time.Now(), "tx", n.producer, deleted, tenant.Owner{}), kafka.NoError)
		n.produce()
		n.want(n.end(true), kafka.NoError)
		n.wantCommitted()
	})
}

func TestHasOpenTxnRejectsTheWritesThatItMisses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		must(n.stage(1).Append(time.Now()))
		verified := n.stage(0)
		all := append([]txn.Participant{{Topic: kafka.TopicID{2}}}, participants...)
		for i, want := range []bool{false, false, true, true} { // a deleted topic, two partitions, a group
			if got := must(n.HasOpenTxn(t.Context(), n.producer.ID, all[i:i+1])); got != want {
				t.Errorf("%v: got %t, want %t", all[i], got, want)
			}
		}
		_, err := verified.Append(time.Now())
		n.want(err, kafka.InvalidTxnState)
		if must(n.HasOpenTxn(t.Context(), n.producer.ID+1, all)) {
			t.Error("another producer has an open transaction")
		}
		n.want(n.end(true), kafka.NoError)
		if must(n.HasOpenTxn(t.Context(), n.producer.ID, all)) {
			t.Error("the transaction is open after its commit")
		}
	})
}
