package integration

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// consumer is a franz-go group consumer of the topic "orders".
type consumer struct {
	*kgo.Client
	mu   sync.Mutex
	seen []string
	done chan struct{}
	stop context.CancelFunc
}

func newConsumer(t *testing.T, address, name string, o ...kgo.Opt) *consumer {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	c := &consumer{done: make(chan struct{}), stop: stop}
	c.Client = newClient(t, address, append([]kgo.Opt{kgo.ConsumerGroup(name), kgo.ConsumeTopics("orders"), kgo.RequestRetries(10),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.HeartbeatInterval(50 * time.Millisecond), kgo.SessionTimeout(10 * time.Second),
		kgo.AutoCommitMarks(), kgo.BlockRebalanceOnPoll()}, o...)...)
	go c.consume(ctx)
	t.Cleanup(c.leave)
	return c
}

// consume collects record values and commits them before it allows a rebalance.
func (c *consumer) consume(ctx context.Context) {
	defer close(c.done)
	for ctx.Err() == nil {
		fetches := c.PollFetches(ctx)
		c.mu.Lock()
		fetches.EachRecord(func(r *kgo.Record) { c.seen = append(c.seen, string(r.Value)) })
		c.mu.Unlock()
		c.MarkCommitRecords(fetches.Records()...)
		_ = c.CommitMarkedOffsets(context.WithoutCancel(ctx))
		c.AllowRebalance()
	}
}

// leave shuts the consumer down cleanly.
func (c *consumer) leave() {
	c.stop()
	<-c.done
	c.CloseAllowingRebalance()
}

func (c *consumer) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.seen)
}

// With each assignor, every record is consumed once while members join and leave.
func TestGroupConsumers(t *testing.T) {
	t.Parallel()
	for name, o := range map[string][]kgo.Opt{
		"cooperative": nil,
		"range":       {kgo.Balancers(kgo.RangeBalancer())},
		"sticky":      {kgo.Balancers(kgo.StickyBalancer(), kgo.RoundRobinBalancer())},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := brokertest.Start(t, noRebalanceDelay)
			admin := kadm.NewClient(newClient(t, b.Plain))
			if _, err := admin.CreateTopic(t.Context(), 6, 1, nil, "orders"); err != nil {
				t.Fatal(err)
			}
			sent := 0
			produce := func(n int) {
				client := newClient(t, b.Plain, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
				for range n {
					r := &kgo.Record{Topic: "orders", Value: fmt.Append(nil, sent)}
					if err := client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
						t.Fatal(err)
					}
					sent++
				}
			}
			var all []*consumer
			total := func() int {
				n := 0
				for _, c := range all {
					n += c.count()
				}
				return n
			}
			for range 3 {
				all = append(all, newConsumer(t, b.Plain, "g", o...))
				produce(60)
				eventually(t, "all records are consumed", func() bool { return total() >= sent })
			}
			awaitMembers(t, admin, 3)
			all[0].leave()
			produce(60)
			eventually(t, "the remaining members consume all records", func() bool { return total() >= sent })
			awaitMembers(t, admin, 2)
			var seen []string
			for _, c := range all {
				seen = append(seen, c.seen...)
			}
			slices.Sort(seen)
			if once := slices.Compact(slices.Clone(seen)); len(once) != sent || len(seen) != sent {
				t.Errorf("produced %d records, consumed %d, %d distinct", sent, len(seen), len(once))
			}
			eventually(t, "there is no lag", func() bool {
				lags, err := admin.Lag(t.Context(), "g")
				g := lags["g"]
				return err == nil && g.Error() == nil && g.Lag.Total() == 0
			})
		})
	}
}

// awaitMembers waits until the group is stable with n members and all partitions
// assigned.
func awaitMembers(t *testing.T, admin *kadm.Client, n int) {
	t.Helper()
	eventually(t, fmt.Sprint(n, " members are stable"), func() bool {
		described, err := admin.DescribeGroups(t.Context(), "g")
		g := described["g"]
		if err != nil || g.State != "Stable" || len(g.Members) != n {
			return false
		}
		return len(g.AssignedPartitions()["orders"]) == 6
	})
}

func TestStaticMemberRejoinsWithoutRebalance(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, noRebalanceDelay)
	admin := kadm.NewClient(newClient(t, b.Plain))
	if _, err := admin.CreateTopic(t.Context(), 6, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	eager := kgo.Balancers(kgo.RangeBalancer()) // one rebalance per join; cooperative needs two
	first := newConsumer(t, b.Plain, "g", kgo.InstanceID("one"), eager)
	newConsumer(t, b.Plain, "g", kgo.InstanceID("two"), eager)
	awaitMembers(t, admin, 2)
	before := rebalances(t, b)
	id, _ := first.GroupMetadata()
	first.leave() // a static member sends no LeaveGroup
	newConsumer(t, b.Plain, "g", kgo.InstanceID("one"), eager)
	eventually(t, "the restarted member has joined", func() bool {
		described, err := admin.DescribeGroups(t.Context(), "g")
		return err == nil && !slices.ContainsFunc(described["g"].Members, func(m kadm.DescribedGroupMember) bool {
			return m.MemberID == id
		})
	})
	awaitMembers(t, admin, 2)
	if after := rebalances(t, b); after != before {
		t.Errorf("rebalance count changed from %s to %s", before, after)
	}
	if _, err := admin.LeaveGroup(t.Context(), kadm.LeaveGroup("g").InstanceIDs("one")); err != nil {
		t.Error(err)
	}
}

// rebalances returns the /metrics line that counts the rebalances of group "g".
func rebalances(t *testing.T, b *brokertest.Broker) string {
	t.Helper()
	resp, err := http.Get("http://" + b.HTTP + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, `kaasd_group_rebalances_total{group="g"}`) {
			return line
		}
	}
	t.Fatal("kaasd_group_rebalances_total is missing")
	return ""
}

// Offsets, members and assignments survive a restart. Offsets of deleted topics do not.
func TestGroupsSurviveRestart(t *testing.T) {
	t.Parallel()
	withRestarts(t, func(t *testing.T, b *brokertest.Broker, restart func() *brokertest.Broker) {
		admin := kadm.NewClient(newClient(t, b.Plain))
		if _, err := admin.CreateTopics(t.Context(), 3, 1, nil, "orders", "gone"); err != nil {
			t.Fatal(err)
		}
		// The partitions are empty, as when offsets are imported before the records.
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 1, 17, 0)
		offsets.AddOffset("orders", 2, 4, -1)
		offsets.AddOffset("gone", 0, 9, -1)
		if err := admin.CommitAllOffsets(t.Context(), "simple", offsets); err != nil {
			t.Fatal(err)
		}
		if _, err := admin.DeleteTopic(t.Context(), "gone"); err != nil {
			t.Fatal(err)
		}
		p := dial(t, b.Plain)
		join := &message.JoinGroupRequest{GroupID: "g", SessionTimeoutMs: longestSessionMs, RebalanceTimeoutMs: 30000, ProtocolType: "consumer",
			Protocols: []message.JoinGroupProtocol{{Name: "range", Metadata: []byte("m")}}}
		member := call[message.JoinGroupResponse](p, 3, join)
		call[message.SyncGroupResponse](p, 3, &message.SyncGroupRequest{GroupID: "g", GenerationID: 1, MemberID: member.MemberID,
			Assignments: []message.SyncGroupAssignment{{MemberID: member.MemberID, Assignment: []byte("all")}}})
		for range 2 {
			b = restart()
			admin = kadm.NewClient(newClient(t, b.Plain))
			got, err := admin.FetchOffsets(t.Context(), "simple")
			if err != nil {
				t.Fatal(err)
			}
			lines := []string{}
			for _, o := range got.Sorted() {
				lines = append(lines, fmt.Sprintf("%s/%d:%d", o.Topic, o.Partition, o.At))
			}
			if diff := cmp.Diff([]string{"orders/1:17", "orders/2:4"}, lines); diff != "" {
				t.Error(diff)
			}
			p := dial(t, b.Plain)
			if got := call[message.HeartbeatResponse](p, 3, &message.HeartbeatRequest{GroupID: "g", GenerationID: 1, MemberID: member.MemberID}); got.ErrorCode != kafka.NoError {
				t.Errorf("heartbeat: %s", got.ErrorCode)
			}
			if got := call[message.SyncGroupResponse](p, 3, &message.SyncGroupRequest{GroupID: "g", GenerationID: 1, MemberID: member.MemberID}); string(got.Assignment) != "all" {
				t.Errorf("sync: %+v", got)
			}
		}
	}, noRebalanceDelay)
}

func TestShutdownCompletesPendingJoin(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t) // the first rebalance waits for more members
	p := dial(t, b.Plain)
	p.send(3, &message.JoinGroupRequest{GroupID: "g", SessionTimeoutMs: longestSessionMs, RebalanceTimeoutMs: 30000, ProtocolType: "consumer",
		Protocols: []message.JoinGroupProtocol{{Name: "range"}}})
	other := dial(t, b.Plain)
	eventually(t, "the join waits", func() bool {
		got := call[message.DescribeGroupsResponse](other, 3, &message.DescribeGroupsRequest{Groups: []string{"g"}})
		return got.Groups[0].GroupState == "PreparingRebalance"
	})
	go b.Stop()
	var resp message.JoinGroupResponse
	p.read(&resp)
	if resp.ErrorCode != kafka.CoordinatorNotAvailable {
		t.Error(resp.ErrorCode)
	}
}

func TestOnlyAJoinWithoutRoomIsDelayed(t *testing.T) {
	t.Parallel()
	policy := t.TempDir() + "/policy.yaml"
	replaceFile(t, policy, "version: 1\npools: [{name: p, users: [ANONYMOUS], max_groups: 1}]")
	b := brokertest.Start(t, noRebalanceDelay, func(c *broker.Config) { c.Quota.PolicyFile = policy })
	p := dial(t, b.Plain)
	join := func(group string) (kafka.Code, time.Duration) {
		start := time.Now()
		resp := call[message.JoinGroupResponse](p, 4, &message.JoinGroupRequest{
			GroupID: group, SessionTimeoutMs: longestSessionMs, RebalanceTimeoutMs: 30000,
			ProtocolType: "consumer", Protocols: []message.JoinGroupProtocol{{Name: "range"}},
		})
		return resp.ErrorCode, time.Since(start)
	}
	eventually(t, "a first join returns within a second", func() bool {
		code, took := join("g")
		return code == kafka.MemberIDRequired && took < time.Second
	})
	if code, took := join("other"); code != kafka.GroupMaxSizeReached || took < time.Second {
		t.Errorf("got %v after %v, want GROUP_MAX_SIZE_REACHED after a second", code, took)
	}
}

// Member metadata and offsets each have a budget, derived from memory.limit, that all
// groups share.
func TestGroupMemoryBudgets(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, noRebalanceDelay, func(c *broker.Config) { c.MemoryLimit = 64 << 20 })
	budgets := limit.NewInMemoryBudgets(64 << 20)
	p := dial(t, b.Plain)
	var got []kafka.Code
	for i := range 3 {
		got = append(got, call[message.JoinGroupResponse](p, 3, &message.JoinGroupRequest{GroupID: fmt.Sprint("g", i), SessionTimeoutMs: longestSessionMs, RebalanceTimeoutMs: 30000,
			ProtocolType: "consumer", Protocols: []message.JoinGroupProtocol{{Name: "range", Metadata: make([]byte, budgets.GroupMembers*2/5)}}}).ErrorCode)
	}
	if want := []kafka.Code{kafka.NoError, kafka.NoError, kafka.GroupMaxSizeReached}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	p.newTopic("t")
	commit := func(name string) kafka.Code {
		metadata := strings.Repeat("m", 4096)
		return call[message.OffsetCommitResponse](p, 7, &message.OffsetCommitRequest{GroupID: name, GenerationIDOrMemberEpoch: -1, RetentionTimeMs: -1,
			Topics: []message.OffsetCommitTopic{{Name: "t", Partitions: []message.OffsetCommitPartition{{CommittedMetadata: &metadata}}}}}).Topics[0].Partitions[0].ErrorCode
	}
	for i := 0; i < int(budgets.GroupOffsets/4096) && commit(fmt.Sprint("c", i)) == kafka.NoError; i++ {
	}
	if first, another := commit("c0"), commit("another"); first != kafka.NoError || another != kafka.InvalidCommitOffsetSize {
		t.Errorf("commit to an existing group: %s, to a new group: %s; want NONE, INVALID_COMMIT_OFFSET_SIZE", first, another)
	}
}
