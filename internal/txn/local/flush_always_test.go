package local

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/partition"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
	"kaasd/internal/txn"
)

// transact commits a record to each partition and an offset, one request after the other as Java does.
// Other clients keep writing to the same logs.
func (n *node) transact(v2 bool, sequence int32) {
	ctx := n.t.Context()
	add := func(p ...txn.Participant) error {
		return n.coordinator.Add(ctx, time.Now(), "tx", n.producer, p, tenant.Owner{})
	}
	t, _ := n.meta.Image().TopicByID(topicID)
	o := partition.AppendOptions{Topic: &t.Settings, Now: time.Now()}
	n.want(add(participants[:2]...), kafka.NoError)
	var commits partition.Commits
	for index := range int32(2) {
		log := must(n.Partitions.Get(t, index))
		records := record.NewBuilder(record.None).Producer(n.producer.ID, n.producer.Epoch, sequence).Transactional().Add(1, nil, nil).Batch()
		b, _, err := log.Stage(records, o)
		n.want(err, kafka.NoError)
		commits.Add(log, must(b.Append(time.Now())), 2)
	}
	n.want(commits.Wait(ctx), kafka.NoError)
	offsets := func() *group.CommitRequest {
		return &group.CommitRequest{Generation: -1, Topics: []group.Topic{{ID: topicID, Partitions: []group.Partition{{}}}}}
	}
	n.want(n.groups.CommitPending(ctx, time.Now(), "g", n.producer, offsets(), func() error { return add(participants[2]) }), kafka.NoError)
	must(n.groups.BeginCommit(ctx, time.Now(), "g", offsets()))
	n.producer = must(n.coordinator.End(ctx, time.Now(), "tx", txn.EndRequest{Producer: n.producer, Commit: true, BumpEpoch: v2}))
}

func TestSyncsInARowOfARegularProducer(t *testing.T) {
	for v2, want := range map[bool]time.Duration{true: 3, false: 4} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Second) // delayed commits end
			n := newNode(t)
			n.flushAlways = true
			n.start()
			var syncs []time.Duration
			for i := range int32(100) { // more than an ID keeps decisions
				start := time.Now()
				if v2 {
					i = 0
				}
				n.transact(v2, i)
				syncs = append(syncs, time.Since(start)/commitDelay)
			}
			if got := slices.Max(syncs[2:]); got != want {
				t.Errorf("V2 %t: got %d syncs in a row, want %d from the third transaction on", v2, syncs, want)
			}
		})
	}
}

func TestCommitOutlivesMarkersThatItDidNotWaitFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Second)
		n := newNode(t)
		n.flushAlways = true
		n.start()
		for range 3 {
			n.transact(true, 0)
		}
		// The next transaction leaves out a partition whose marker is lost.
		n.want(n.coordinator.Add(t.Context(), time.Now(), "tx", n.producer, participants, tenant.Owner{}), kafka.NoError)
		time.Sleep(commitDelay)
		n.produce()
		time.Sleep(commitDelay)
		n.fail(kafka.TopicPartition{Topic: "t"}, topicID, storagetest.FailLost)
		for range 2 {
			n.producer = must(n.coordinator.End(t.Context(), time.Now(), "tx", txn.EndRequest{Producer: n.producer, Commit: true, BumpEpoch: true}))
			n.want(n.coordinator.Add(t.Context(), time.Now(), "tx", n.producer, participants[1:], tenant.Owner{}), kafka.NoError)
		}
		time.Sleep(commitDelay)
		n.start()
		if p := n.producerIn(0); p.TxnStart >= 0 {
			t.Errorf("got the open transaction %+v, want it committed", p)
		}
		s := must(must(n.Partitions.GetByID(topicID, 0)).Read(t.Context(), -1, storage.Read{Offset: 6, MaxBytes: 1 << 20, Committed: true}))
		defer s.Records.Release()
		if s.Offsets.LastStable != 8 || len(s.Aborted) > 0 {
			t.Errorf("got %+v and the aborts %v, want four committed transactions", s.Offsets, s.Aborted)
		}
	})
}

func TestGroupStepsWaitForTheirRecords(t *testing.T) {
	decision := func(n *node, noWait bool) txn.Decision {
		targets := []txn.Target{{Participant: participants[2], Before: txn.AnyOffset}}
		return txn.Decision{Producer: n.producer, Commit: true, Targets: targets, NoWait: noWait}
	}
	prepare := func(n *node) { must(n.Prepare(n.t.Context(), n.producer.ID, participants[2:])) }
	for name, step := range map[string]func(*node){
		"Prepare after offsets": func(n *node) {
			offsets := &group.CommitRequest{Generation: -1, Topics: []group.Topic{{ID: topicID, Partitions: []group.Partition{{}}}}}
			go n.groups.CommitPending(n.t.Context(), time.Now(), "g", n.producer, offsets, func() error { return nil })
			synctest.Wait()
			prepare(n)
		},
		"Prepare after a marker": func(n *node) {
			n.want(n.WriteMarkers(n.t.Context(), decision(n, true), 0), kafka.NoError)
			prepare(n)
		},
		"marker": func(n *node) { n.want(n.WriteMarkers(n.t.Context(), decision(n, false), 0), kafka.NoError) },
	} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Second)
			n, start := newNode(t), time.Now()
			step(n)
			if got := time.Since(start); got != commitDelay {
				t.Errorf("%s: got a wait of %v, want one commit", name, got)
			}
		})
	}
}

// The coordinator drops a decision once Prepare has returned, and repeats markers after an error.
func TestMarkersThatAwaitTheirSync(t *testing.T) {
	fs, o := vfs.NewCrash("/data"), segment.DefaultOptions()
	o.FS, o.Dir = fs, "/data"
	store := must(segment.Open(o, zap.NewNop(), prometheus.NewRegistry()))
	t.Cleanup(func() { _ = store.Run(t.Context()) })
	log := must(store.Open(txn.LogPartition, txn.LogID, txn.LogConfig(storage.FlushAlways)))
	for producer := range int64(2) {
		b := record.NewBuilder(record.None).Producer(producer, 0, 0).Transactional().Add(1, nil, nil).Batch()
		must(log.AppendWith(b, time.Now(), storage.AppendOptions{Guard: must(log.TxnGuard(b))}))
	}
	if err := log.Wait(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	resumed := make(chan struct{})
	defer close(resumed)
	fs.Fail(func(call string) error {
		if strings.HasPrefix(call, "sync") {
			<-resumed
		}
		return nil
	})

	decided := storage.Marker{Commit: true, Before: 2, Decided: true}
	for _, m := range []storage.Marker{decided, {ProducerID: 1, Before: 2}, decided} {
		must(log.AppendMarker(m, time.Now()))
	}
	if got := must(log.PrepareTxn(0)); got != 3 {
		t.Errorf("got the prepared offset %d, want 3, which covers the marker", got)
	}
	if got := log.Offsets().LastStable; got != 1 {
		t.Errorf("got the last stable offset %d, want 1, where the other transaction begins", got)
	}
}

// markerSpy is a store whose logs report their markers.
type markerSpy struct {
	storage.Store
	report func(storage.Marker)
}

type spiedLog struct {
	storage.Log
	report func(storage.Marker)
}

func (s markerSpy) Open(tp kafka.TopicPartition, id kafka.TopicID, c storage.Config) (storage.Log, error) {
	log, err := s.Store.Open(tp, id, c)
	return spiedLog{log, s.report}, err
}

func (l spiedLog) AppendMarker(m storage.Marker, now time.Time) (storage.Appended, error) {
	l.report(m)
	return l.Log.AppendMarker(m, now)
}

// Otherwise a producer's commit would return before readers can see its records.
func TestMarkerWithoutAWaitIsDecided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		var got []bool
		spy := markerSpy{n.stored, func(m storage.Marker) { got = append(got, m.Decided) }}
		n.Partitions = partition.Open(spy, n.meta, nil, zap.NewNop(), prometheus.NewRegistry())
		want := []bool{false, true}
		for _, noWait := range want {
			d := txn.Decision{Producer: n.producer, Commit: true, Targets: []txn.Target{{Participant: participants[0]}}, NoWait: noWait}
			n.want(n.WriteMarkers(t.Context(), d, 0), kafka.NoError)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got Decided %v, want %v", got, want)
		}
	})
}
