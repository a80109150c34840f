package deadletter_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/cluster"
	"kaasd/internal/codec/record"
	"kaasd/internal/group"
	"kaasd/internal/group/deadletter"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/quota"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
)

const (
	enabled  = metadata.DeadLetterEnableConfig + "=true"
	copies   = metadata.DeadLetterCopyConfig + "=true"
	targetIs = metadata.DeadLetterTopicConfig + "="
)

var alice = tenant.Owner{User: "alice", ClientID: "worker"}

// node has the parts of a single node that letters pass through. It syncs only when it is asked to.
type node struct {
	*cluster.SingleNode
	deadletter.Options
	t          *testing.T
	fs         *vfs.Crash
	store      *segment.Store
	groups     *group.Coordinator
	stopGroups func()
	logs       *observer.ObservedLogs
	file       *policy.Policy

	mu         sync.Mutex
	leaderless map[kafka.TopicID]bool
	turn       chan struct{} // if set, letters wait for it just before they are built
}

// run runs a test in virtual time. The group shop.g copies the failed records of shop.jobs to shop.dlq.
func run(t *testing.T, test func(*node)) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, vfs.NewCrash("/data"))
		n.addQueue("shop.")
		test(n)
	})
}

func startNode(t *testing.T, fs *vfs.Crash) *node {
	core, logs := observer.New(zap.WarnLevel)
	n := &node{SingleNode: cluster.NewSingleNode("id", 1, 0), t: t, fs: fs, logs: logs, file: new(policy.Policy)}
	n.leaderless = map[kafka.TopicID]bool{}
	reg := prometheus.NewRegistry()
	disk := segment.DefaultOptions()
	disk.FS, disk.Dir, disk.DiskReserve = fs, "/data", 8<<20
	n.store = must(segment.Open(disk, zap.NewNop(), reg))
	n.start(n.store.Run)
	log := must(n.store.Open(metadata.LogPartition, metadata.LogID, metadata.LogConfig()))
	n.Metadata = must(metadata.Open(t.Context(), log, metadata.Options{}, zap.NewNop(), reg))

	groups := group.DefaultOptions()
	n.Tenants = groups.Tenants
	n.Partitions = partition.Open(n.store, n.Metadata, n.Tenants, zap.NewNop(), reg)
	n.Quotas = quota.New(model.User(), quota.DefaultOptions(), zap.NewNop(), reg)
	n.start(n.Quotas.Run)
	n.Cluster, n.Backlog = n, n
	groups.Metadata = n.Metadata.Image
	groups.DeadLetters = deadletter.NewWriter(n.Options)
	n.start(groups.DeadLetters.Run)
	log = must(n.store.Open(group.LogPartition, group.LogID, group.LogConfig(storage.FlushOS)))
	n.groups = must(group.Open(t.Context(), log, groups, zap.New(core)))
	n.stopGroups = n.start(n.groups.Run)
	return n
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func (n *node) start(service func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { _ = service(ctx) }) // fails after a power cut
	stop = func() {
		cancel()
		wg.Wait()
	}
	n.t.Cleanup(stop)
	return stop
}

func (n *node) Assignment(topic kafka.TopicID, index int32) cluster.Assignment {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.leaderless[topic] {
		return cluster.Assignment{Leader: cluster.NoBroker}
	}
	return n.SingleNode.Assignment(topic, index)
}

func (n *node) setLeaderless(topic string, leaderless bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.leaderless[n.topic(topic).ID] = leaderless
}

func (n *node) AdmitProduce(turns.Tenant, *turns.Flow, int) (<-chan struct{}, func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.turn, nil
}

func (n *node) holdLetters() (release func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.turn = make(chan struct{})
	return func() { close(n.turn) }
}

func configs(pairs []string) map[string]string {
	m := map[string]string{}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		m[name] = value
	}
	return m
}

func (n *node) commit(c metadata.Change) {
	must(n.Metadata.Commit(n.t.Context(), c))
	n.applyPolicy()
}

func (n *node) applyPolicy() {
	merged := n.file.WithStored(n.Metadata.Image().Tenants())
	n.Quotas.SetPolicy(merged)
	n.Tenants.SetPolicy(merged.Tenants())
}

func (n *node) setPolicy(text string) {
	n.file = must(policy.Parse("policy.yaml", []byte("version: 1\n"+text), model.User().CheckQuota))
	n.applyPolicy()
}

func (n *node) setTenant(name string, keys ...string) {
	n.commit(metadata.TenantSet{Name: name, Configs: configs(append([]string{"users=" + name, "prefix=" + name + "."}, keys...))})
}

func (n *node) setGroup(name string, pairs ...string) {
	n.commit(metadata.GroupConfigsSet{Group: name, Configs: configs(pairs)})
}

func (n *node) setTopic(name string, pairs ...string) {
	if t := n.topic(name); t != nil {
		n.commit(metadata.TopicConfigsSet{ID: t.ID, Configs: configs(pairs)})
		return
	}
	n.commit(metadata.TopicCreated{Name: name, ID: kafka.TopicID{1, byte(n.Metadata.End())}, Partitions: 1, Configs: configs(pairs)})
}

func (n *node) addQueue(prefix string) {
	n.setTopic(prefix + "jobs")
	n.setTopic(prefix+"dlq", enabled)
	n.setGroup(prefix+"g", targetIs+prefix+"dlq", copies)
}

func (n *node) topic(name string) *metadata.Topic {
	t, _ := n.Metadata.Image().Topic(name)
	return t
}

func (n *node) log(topic string) storage.Log {
	t := n.topic(topic)
	return must(n.store.Open(kafka.TopicPartition{Topic: topic}, t.ID, n.Partitions.LogConfig(t)))
}

func (n *node) append(topic string, b *record.Builder) {
	must(n.log(topic).Append(b.Batch(), time.Now()))
}

// produce appends a compressed batch of records with the key "k".
func (n *node) produce(topic string, values ...string) {
	b := record.NewBuilder(record.Zstd)
	for _, v := range values {
		b.Add(time.Now().UnixMilli(), []byte("k"), []byte(v))
	}
	n.append(topic, b)
}

// noise returns a value that no codec shrinks.
func noise(seed, size int) string {
	value := make([]byte, size)
	must(rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(value))
	return string(value)
}

func kilobytes(count int) (values []string) {
	for i := range count {
		values = append(values, noise(i, 1000))
	}
	return values
}

// acknowledge makes alice acquire all that she can, acknowledge it and close her session.
func (n *node) acknowledge(name, topic string, ack int8) {
	ctx, now := n.t.Context(), time.Now()
	must(n.groups.ShareHeartbeat(ctx, now, name, &share.Heartbeat{MemberID: "m", Client: alice, Topics: []string{topic}}))
	s, _, err := n.groups.BeginShare(now, name, &share.Request{MemberID: "m"})
	check(err)
	pos := &share.Position{Topic: n.topic(topic).ID, LogStart: n.log(topic).Offsets().Start}
	check(s.Locate(ctx, now, []*share.Position{pos}))
	end := n.log(topic).Offsets().End
	scan := &share.Scan{From: pos.Offset, To: end, Batches: []share.Batch{{From: pos.Offset, To: end, Deliverable: true}}}
	acks := share.PartitionAcks{Key: pos.Key}
	for _, r := range must(s.Acquire(ctx, now, pos.Key, scan, share.Limits{Records: 1 << 20})).Ranges {
		acks.Acks = append(acks.Acks, share.Ack{First: r.FirstOffset, Last: r.LastOffset, Types: []int8{ack}})
	}
	must(n.groups.ShareHeartbeat(ctx, now, name, &share.Heartbeat{MemberID: "m", Epoch: -1}))
	_, _, err = n.groups.BeginShare(now, name, &share.Request{MemberID: "m", Epoch: share.CloseEpoch, Acks: []share.PartitionAcks{acks}})
	check(err)
	sleep(100 * time.Millisecond)
}

// reject produces jobs and rejects them.
func (n *node) reject(values ...string) {
	if len(values) > 0 {
		n.produce("shop.jobs", values...)
	}
	n.acknowledge("shop.g", "shop.jobs", share.Reject)
}

func sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (n *node) batches(topic string) (all []record.Batch) {
	log := n.log(topic)
	for offset := int64(0); offset < log.Offsets().End; {
		slice := must(log.Read(n.t.Context(), storage.Read{Offset: offset, AtLeast1: true}))
		var batch strings.Builder
		must(slice.Records.WriteTo(&batch))
		slice.Records.Release()
		all = append(all, record.Batch(batch.String()))
		offset = slice.Next
	}
	return all
}

func (n *node) records(topic string) (all []record.Record) {
	for _, b := range n.batches(topic) {
		for r, err := range b.Records() {
			all = append(all, must(r, err))
		}
	}
	return all
}

// wantLetters takes the group, topic, offset and value of each letter in shop.dlq.
func (n *node) wantLetters(want ...string) {
	n.t.Helper()
	var got []string
	for _, r := range n.records("shop.dlq") {
		if r.Value == nil {
			r.Value = []byte("null")
		}
		got = append(got, fmt.Sprintf("%s %s %s %.10s", r.Headers[3].Value, r.Headers[0].Value, r.Headers[2].Value, r.Value))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		n.t.Errorf("letters (-want +got):\n%s", diff)
	}
}

type state struct{ written, noTarget, dropped, lag int64 }

func (n *node) state(name string) (s state) {
	for _, g := range n.groups.Statuses(n.Partitions.Offsets) {
		if g.Name == name {
			s = state{written: g.Failed[share.Written], noTarget: g.Failed[share.NoTarget], dropped: g.Failed[share.Dropped]}
			for _, t := range g.Topics {
				s.lag += t.Lag
			}
		}
	}
	return s
}

func (n *node) want(want state) {
	n.t.Helper()
	if got := n.state("shop.g"); got != want {
		n.t.Errorf("got %+v, want %+v", got, want)
	}
}

// wantLogs takes a part of each warning since the last call.
func (n *node) wantLogs(want ...string) {
	n.t.Helper()
	var got []string
	for _, e := range n.logs.TakeAll() {
		got = append(got, fmt.Sprint(e.Message, e.ContextMap()))
	}
	if !slices.EqualFunc(got, want, strings.Contains) {
		n.t.Errorf("got the warnings %q, want %q", got, want)
	}
}
