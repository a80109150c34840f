//go:build e2e

package bench

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"kaasd/test/harness"
)

// settleTopics is also each member's share: a topic has one partition per member.
const settleTopics = 10

var settleMembers = flag.Int("members", 1000, "group size in BenchmarkConsumerGroupSettle")

// BenchmarkConsumerGroupSettle reports the time and the broker's CPU time from the first
// join until each of 1,000 members owns 10 of 10,000 partitions. Both brokers have
// default group settings. Each member has a connection, follows the heartbeat interval,
// acknowledges assignments immediately and does not fetch.
func BenchmarkConsumerGroupSettle(b *testing.B) {
	kaasd, kafka := harness.RunBroker(b), harness.RunKafka(b, harness.ServerJVM)
	ours, theirs := newSettleRun(b, kaasd.Process, kaasd.Address), newSettleRun(b, kafka.Process, kafka.Address)
	theirs.round(b) // warm up the JVM
	theirs.seconds, theirs.cpu = nil, nil
	for b.Loop() {
		ours.round(b)
		theirs.round(b)
	}
	b.ReportMetric(0, "ns/op")
	for name, run := range map[string]*settleRun{"kaasd": ours, "kafka": theirs} {
		b.ReportMetric(median(run.seconds), name+"-s")
		b.ReportMetric(median(run.cpu), name+"-cpu-s")
	}
}

// settleRun holds the members' connections to one broker and the results of its rounds.
type settleRun struct {
	broker       *harness.Process
	connections  []*kgo.Broker
	topics       []string
	seconds, cpu []float64
}

func newSettleRun(b *testing.B, broker *harness.Process, address string) *settleRun {
	r := &settleRun{broker: broker}
	connect := func() *kgo.Client {
		client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DisableClientMetrics(), kgo.ConnIdleTimeout(15*time.Minute), kgo.RequestTimeoutOverhead(time.Minute))
		if err == nil {
			b.Cleanup(client.Close)
			_, err = kmsg.NewPtrApiVersionsRequest().RequestWith(b.Context(), client.SeedBrokers()[0])
		}
		if err != nil {
			b.Fatal(err)
		}
		return client
	}
	admin := kadm.NewClient(connect())
	for i := range settleTopics {
		r.topics = append(r.topics, fmt.Sprint("settle-", i))
		if _, err := admin.CreateTopic(b.Context(), int32(*settleMembers), 1, nil, r.topics[i]); err != nil {
			b.Fatal(err)
		}
	}
	// Kafka creates logs in order, so its coordinator is ready after the topics are.
	if err := broker.WaitUntil(func() bool {
		_, err := admin.FetchOffsets(b.Context(), "probe")
		return err == nil
	}); err != nil {
		b.Fatal(err)
	}
	for range *settleMembers {
		r.connections = append(r.connections, connect().SeedBrokers()[0])
	}
	return r
}

func (r *settleRun) cpuTime(b *testing.B) time.Duration {
	usage, err := r.broker.Usage()
	if err != nil {
		b.Fatal(err)
	}
	return usage.CPU
}

// round settles a new group and then empties it.
func (r *settleRun) round(b *testing.B) {
	timeout, stop := context.WithTimeout(b.Context(), harness.Timeout)
	members, running := errgroup.WithContext(timeout)
	var settled atomic.Int32
	group, cpu, start := rand.Text(), r.cpuTime(b), time.Now()
	for _, connection := range r.connections {
		members.Go(func() error { return r.runMember(running, connection, group, &settled) })
	}
	for int(settled.Load()) < *settleMembers && running.Err() == nil {
		time.Sleep(5 * time.Millisecond)
	}
	r.seconds, r.cpu = append(r.seconds, time.Since(start).Seconds()), append(r.cpu, (r.cpuTime(b)-cpu).Seconds())
	if err := context.Cause(running); err != nil {
		b.Error(err)
	}
	stop()
	if err := members.Wait(); err != nil {
		b.Fatal(err)
	}
}

// runMember sends heartbeats until running ends, and then leaves. It counts itself in
// settled while it owns an even share.
func (r *settleRun) runMember(running context.Context, connection *kgo.Broker, group string, settled *atomic.Int32) error {
	const share = settleTopics
	ctx, owned := context.WithoutCancel(running), 0
	none := []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	req := &kmsg.ConsumerGroupHeartbeatRequest{Group: group, MemberID: rand.Text(), RebalanceTimeoutMillis: 300_000, SubscribedTopicNames: r.topics, Topics: none}
	for {
		resp, err := req.RequestWith(ctx, connection)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil || req.MemberEpoch < 0 {
			return err
		}
		req.MemberEpoch, req.RebalanceTimeoutMillis, req.SubscribedTopicNames, req.Topics = resp.MemberEpoch, -1, nil, nil
		if resp.Assignment == nil {
			select {
			case <-running.Done():
				req.MemberEpoch = -1
			case <-time.After(time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond):
			}
			continue
		}
		if owned == share {
			settled.Add(-1)
		}
		req.Topics, owned = none, 0
		for _, t := range resp.Assignment.Topics {
			req.Topics, owned = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic(t)), owned+len(t.Partitions)
		}
		if owned == share {
			settled.Add(1)
		}
	}
}
