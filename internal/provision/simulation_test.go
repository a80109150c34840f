//go:build !nocluster

package provision

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote"
	"kaasd/internal/tenant"
	"kaasd/internal/txn"
	"kaasd/test/soak"
)

// firstTransactionalID is above the IDs of the idempotent producers.
const firstTransactionalID = 10

var events = []storage.Partition{partitionOf("events", kafka.TopicID{1}, 0), partitionOf("events", kafka.TopicID{1}, 1)}

// history is what the clients of a simulation were told. It outlives etcd.
type history struct {
	*simCluster

	offsets      [2][]int64           // by partition of events and sequence
	durable      [2]int               // how many of them a recovery must return
	transactions [2][]*simTransaction // by protocol version
	topics       []*simTopic
	consumers    [2]simConsumer // in the groups of the transactions
}

type simTransaction struct {
	name             string
	requested, acked bool // its commit
}

type simTopic struct {
	storage.Partition // which is added after the creation
	written           bool
	deleting, deleted bool
}

// TestSimulatedHistories runs clients through failovers, handovers and bucket outages, and
// loses etcd or restores a snapshot of it at random moments. A seed fixes the rolls of the dice, but not who gets them.
func TestSimulatedHistories(t *testing.T) {
	soak.NeverRaced(t)
	for seed := range soak.Runs(16, 1600) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			// With the last rate, a log uses both etcd and the bucket.
			fastRate := []int64{0, 0, remote.MaxFastRate, 4 << 10}[seed%4]
			synctest.Test(t, func(t *testing.T) { simulate(t, &dice{rng: rand.New(rand.NewPCG(seed, 0))}, fastRate) })
		})
	}
}

func simulate(t *testing.T, d *dice, fastRate int64) {
	h := &history{simCluster: startSimCluster(t, d, fastRate, kvtest.NewMemory(), objecttest.NewMemory())}
	_, err := openMetadata(t, h.kv, h.bucket).Commit(t.Context(), metadata.TopicCreated{Name: "events", ID: events[0].ID, Partitions: 2})
	must(t, err)
	for _, p := range events {
		h.keep(p)
	}
	for range 3 {
		h.runClients()
		for i := range h.consumers {
			h.consumers[i].settle(h.options.Fast.Covers(remote.FastOffsets))
		}
		h.simCluster = startSimCluster(t, d, fastRate, h.recover(h.emptyEtcd()), h.bucket)
		h.verify()
	}
	h.crash()
	acked := slices.DeleteFunc(slices.Concat(h.transactions[:]...), func(x *simTransaction) bool { return !x.acked })
	t.Logf("acknowledged: %d idempotent records, %d transactions; %d topics", len(h.offsets[0])+len(h.offsets[1]), len(acked), len(h.topics))
}

// runClients returns after the brokers have crashed or stopped.
func (h *history) runClients() {
	h.keep(transactionShard)
	h.unreliable.Store(true)
	var clients sync.WaitGroup
	for i := range 2 {
		clients.Go(func() { h.produce(i) })
		clients.Go(func() { h.transact(i) })
		clients.Go(func() { h.commitOffsets(i) })
	}
	clients.Go(h.administer)
	var snapshot snapshot
	for step := range 1 + h.roll(6) {
		time.Sleep(h.upTo(2 * time.Second))
		if h.roll(step+1) == 0 {
			snapshot = h.snapshot()
		}
		switch h.roll(8) {
		case 0, 1, 2:
			h.fence(h.pick())
		case 3, 4:
			h.move(slices.Concat(events, []storage.Partition{groupShard, transactionShard})[h.roll(4)])
		case 5:
			h.outageEnd.Store(time.Now().Add(h.upTo(7 * time.Second)).UnixNano())
		}
	}
	if h.roll(2) == 0 {
		time.Sleep(h.upTo(2 * time.Second))
		h.restore(snapshot)
	}
	if h.roll(4) == 0 { // as in a clean stop, which may not finish
		for _, p := range slices.Concat(events, []storage.Partition{groupShard, transactionShard}) {
			h.move(p)
		}
	}
	time.Sleep(h.upTo(time.Second))
	h.crash()
	clients.Wait()
}

func (h *history) move(p storage.Partition) {
	if o, err := h.owner(p); err == nil {
		o.moving.Store(true)
	}
}

// recover returns the new etcd. Some runs fail, and sometimes their etcd is lost too.
func (h *history) recover(store *kvtest.Memory) *kvtest.Memory {
	for attempt := h.roll(4); ; attempt++ {
		kvLink, bucketLink := kvtest.NewFaulty(store), objecttest.NewFaulty(h.bucket)
		if attempt < 3 {
			kvLink.SetHook(fault.Random[kvtest.Call](uint64(h.roll(1<<30)), 0.1, 10*time.Millisecond))
			bucketLink.SetHook(fault.Random[objecttest.Call](uint64(h.roll(1<<30)), 0.01, 10*time.Millisecond))
		}
		_, err := Recover(h.t.Context(), Options{KV: kvLink, Bucket: bucketLink})
		switch {
		case err == nil || errors.Is(err, ErrClusterExists):
			return store
		case attempt > 3 && !errors.Is(err, errRunning): // uploads may arrive late
			h.t.Fatal(err)
		}
		time.Sleep(time.Second)
		if h.roll(3) == 0 {
			store = kvtest.NewMemory()
		}
	}
}

// attempt runs requests with a timeout, and pauses if they fail.
func (h *history) attempt(requests func(context.Context) error) bool {
	ctx, cancel := context.WithTimeout(h.ctx, 3*time.Second)
	defer cancel()
	if requests(ctx) != nil {
		pause(h.ctx, 50*time.Millisecond)
		return false
	}
	return true
}

func (h *history) fast() bool { return h.options.Fast.Covers(remote.FastRecords) }

// produce is an idempotent producer with three batches in flight. It is never restarted, but
// sends again what a recovery has lost of its fast commits.
func (h *history) produce(index int) {
	for pause(h.ctx, h.upTo(200*time.Millisecond)) {
		h.attempt(func(ctx context.Context) error {
			o, err := h.owner(events[index])
			if err != nil {
				return err
			}
			var sent [3]storage.Appended
			for i := range sent {
				sequence := len(h.offsets[index]) + i
				b := record.NewBuilder(record.None).Producer(int64(index), 0, int32(sequence)).Add(0, nil, fmt.Append(nil, sequence)).Batch()
				if sent[i], err = o.Append(b, time.Now()); kafka.CodeOf(err) == kafka.OutOfOrderSequenceNumber {
					h.t.Errorf("partition %d: %v", index, err)
				}
				if err != nil {
					return err
				}
				time.Sleep(20 * time.Millisecond)
			}
			for _, appended := range sent {
				if err := o.Wait(ctx, appended.NextOffset); err != nil {
					return err
				}
				h.offsets[index] = append(h.offsets[index], appended.BaseOffset)
				if !h.fast() {
					h.durable[index]++
				}
			}
			if !h.fast() || h.roll(4) > 0 {
				return nil
			}
			if err := o.Sync(ctx); err != nil {
				return err
			}
			h.durable[index] = len(h.offsets[index])
			return nil
		})
	}
}

func transactionalID(version int) string { return fmt.Sprint("v", version+1) }

// transact is a transactional producer that initializes again after any error.
func (h *history) transact(version int) {
	var p *simProducer
	for h.ctx.Err() == nil {
		ok := h.attempt(func(ctx context.Context) error {
			o, err := h.owner(transactionShard)
			if err != nil {
				return err
			}
			if p == nil {
				p = &simProducer{history: h, version: version}
				p.Producer, err = o.transactions.Init(ctx, time.Now(), transactionalID(version), kafka.NoProducer, 600_000, tenant.Owner{})
				return err
			}
			return p.transact(ctx, o.transactions)
		})
		if !ok {
			p = nil
		}
	}
}

type simProducer struct {
	*history
	kafka.Producer
	version  int
	sequence int32
}

// transact writes the name of a transaction to both partitions, and commits it as the
// metadata of an offset.
func (p *simProducer) transact(ctx context.Context, coordinator *txn.Coordinator) error {
	id := transactionalID(p.version)
	x := &simTransaction{name: fmt.Sprint(id, "-", len(p.transactions[p.version]))}
	p.transactions[p.version] = append(p.transactions[p.version], x)
	participants := []txn.Participant{{Topic: events[0].ID}, {Group: id}, {Topic: events[0].ID, Partition: 1}}
	join := func() error { return coordinator.Add(ctx, time.Now(), id, p.Producer, participants, tenant.Owner{}) }
	for _, partition := range events {
		o, err := p.owner(partition)
		if err != nil {
			return err
		}
		b := record.NewBuilder(record.None).Producer(p.ID, p.Epoch, p.sequence).Transactional().Add(0, nil, []byte(x.name)).Batch()
		guard, err := o.TxnGuard(b)
		if err := errors.Join(err, join()); err != nil {
			return err
		}
		appended, err := o.AppendWith(b, time.Now(), storage.AppendOptions{Guard: guard})
		if err != nil {
			return err
		}
		if err := o.Wait(ctx, appended.NextOffset); err != nil {
			return err
		}
	}
	o, err := p.owner(groupShard)
	if err != nil {
		return err
	}
	offsets := []group.Topic{{ID: events[0].ID, Partitions: []group.Partition{{Metadata: x.name, Expires: -1}}}}
	if err := o.groups.CommitPending(ctx, time.Now(), id, p.Producer, &group.CommitRequest{Generation: -1, Topics: offsets}, join); err != nil {
		return err
	}
	x.requested = p.roll(4) > 0
	p.Producer, err = coordinator.End(ctx, time.Now(), id, txn.EndRequest{Producer: p.Producer, Commit: x.requested, BumpEpoch: p.version == 1})
	x.acked = x.requested && err == nil
	if p.version == 0 {
		p.sequence++
	}
	return err
}

// administer creates topics, writes to them and deletes some. It uses a broker that cannot
// reach the bucket, so only the owners of the topics can save its changes.
func (h *history) administer() {
	link := objecttest.NewFaulty(h.bucket)
	meta := openMetadata(h.t, h.kv, link)
	link.CutOff()
	commit := func(c metadata.Change) {
		if _, err := meta.Commit(h.t.Context(), c); err != nil {
			h.t.Error(err)
		}
	}
	for pause(h.ctx, h.upTo(time.Second)) {
		var victim *simTopic
		if n := len(h.topics); n > 0 && h.topics[n-1].written && h.roll(4) > 0 {
			victim = h.topics[n-1]
			victim.deleting = true
			commit(metadata.TopicDeleted{ID: victim.ID})
		}
		n := len(h.topics)
		topic := &simTopic{Partition: partitionOf(fmt.Sprint("topic", n), kafka.TopicID{2, byte(n)}, 1)}
		h.topics = append(h.topics, topic)
		commit(metadata.TopicCreated{Name: topic.Topic, ID: topic.ID, Partitions: 1})
		commit(metadata.PartitionsAdded{ID: topic.ID, Partitions: 2})
		h.keep(topic.Partition)
		for !topic.written && h.ctx.Err() == nil {
			topic.written = h.attempt(func(ctx context.Context) error {
				o, err := h.owner(topic.Partition)
				if err != nil {
					return err
				}
				appended, err := o.Append(record.NewBuilder(record.None).Add(0, nil, []byte(topic.Topic)).Batch(), time.Now())
				if err != nil {
					return err
				}
				return o.Wait(ctx, appended.NextOffset)
			})
		}
		if victim != nil {
			victim.deleted = topic.written
		}
	}
}

// await starts serving a log, unless it is the group shard, and returns its owner.
func (h *history) await(p storage.Partition) *owner {
	if p != groupShard {
		h.keep(p)
	}
	for range 1000 {
		if o, err := h.owner(p); err == nil {
			return o
		}
		time.Sleep(10 * time.Millisecond)
	}
	h.t.Fatalf("%s cannot be loaded", p.TopicPartition)
	return nil
}

// consume returns the values that a read_committed consumer gets, and their offsets.
func (h *history) consume(p storage.Partition) (values []string, offsets []int64) {
	o := h.await(p)
	equal(h.t, "last stable offset", o.Offsets().LastStable, o.Offsets().End)
	var aborted []storage.AbortedTxn
	batches, err := readBatches(h.ctx, func(ctx context.Context, r storage.Read) (storage.Slice, error) {
		r.Committed = true
		s, err := o.Read(ctx, r)
		aborted = append(aborted, s.Aborted...)
		return s, err
	}, 0)
	must(h.t, err)
	for _, b := range batches {
		hidden := slices.ContainsFunc(aborted, func(x storage.AbortedTxn) bool {
			return x.ProducerID == b.ProducerID() && x.FirstOffset <= b.BaseOffset() && b.BaseOffset() <= x.LastOffset
		})
		for r := range b.Records() {
			if !hidden && !b.Control() {
				values, offsets = append(values, string(r.Value)), append(offsets, b.BaseOffset())
			}
		}
	}
	return values, offsets
}

// verify compares a recovered cluster with the history.
func (h *history) verify() {
	var committed [2][2][]string // by partition and protocol version
	for index, p := range events {
		values, offsets := h.consume(p)
		var idempotent []int64
		for i, value := range values {
			if strings.HasPrefix(value, "v") {
				version := value[1] - '1'
				committed[index][version] = append(committed[index][version], value)
				continue
			}
			equal(h.t, "next idempotent record", value, fmt.Sprint(len(idempotent)))
			idempotent = append(idempotent, offsets[i])
		}
		h.offsets[index] = h.offsets[index][:min(len(h.offsets[index]), max(len(idempotent), h.durable[index]))]
		acked := h.offsets[index]
		h.durable[index] = len(acked)
		if len(idempotent) < len(acked) || !slices.Equal(idempotent[:len(acked)], acked) {
			h.t.Fatalf("partition %d: got offsets %v, want the acknowledged ones %v", index, idempotent, acked)
		}
	}
	equal(h.t, "transactions in the second partition", committed[1], committed[0])
	for version, visible := range committed[0] {
		h.verifyTransactions(version, visible)
		h.verifyOffsets(version)
	}
	h.verifyTopics()
}

// verifyTransactions also settles the unknown outcomes, which must not change later.
func (h *history) verifyTransactions(version int, visible []string) {
	var want []string
	last := ""
	for _, x := range h.transactions[version] {
		x.acked = x.acked || x.requested && slices.Contains(visible, x.name)
		x.requested = x.acked
		if x.acked {
			want, last = append(want, x.name), x.name
		}
	}
	equal(h.t, "transactions", visible, want)
	offsets := []group.Topic{{ID: events[0].ID, Partitions: make([]group.Partition, 1)}}
	must(h.t, h.await(groupShard).groups.FetchOffsets(h.ctx, transactionalID(version), offsets))
	equal(h.t, "the offset is pending", offsets[0].Partitions[0].Unstable, false)
	equal(h.t, "transaction of the offset", offsets[0].Partitions[0].Metadata, last)
}

func (h *history) verifyTopics() {
	image := openMetadata(h.t, h.kv, h.bucket).Image()
	for _, topic := range h.topics {
		_, exists := image.TopicByID(topic.ID)
		switch {
		case topic.deleted:
			equal(h.t, "the deleted "+topic.Topic+" exists", exists, false)
		case topic.written && !topic.deleting:
			values, _ := h.consume(topic.Partition)
			equal(h.t, "the written "+topic.Topic+" exists", exists, true)
			if h.options.Fast.Rate > 0 && len(values) == 0 {
				continue
			}
			equal(h.t, "records of a new topic", slices.Compact(values), []string{topic.Topic}) // retries may duplicate
		}
	}
}
