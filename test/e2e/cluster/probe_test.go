//go:build e2e

package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
)

// probeTopic has one partition for each broker, and is not part of the workload.
const probeTopic = "probe"

// probe sends single requests for a partition to one broker.
type probe struct {
	node      *harness.Node
	topic     string
	partition int32
}

// probeOn returns the partition of probeTopic that a broker leads in the healthy cluster.
func (s *scenario) probeOn(n *harness.Node) probe {
	leaders := s.awaitLeaders(s.Nodes)[probeTopic]
	return probe{n, probeTopic, int32(slices.IndexFunc(leaders, func(l harness.Leader) bool { return l.ID == n.ID }))}
}

// atLeader calls check with a partition's current leader until it returns nil.
func (s *scenario) atLeader(topic string, partition int32, check func(probe) error) {
	s.t.Helper()
	s.eventually(func() error {
		running := s.Nodes[slices.IndexFunc(s.Nodes, (*harness.Node).Running)]
		leaders, err := harness.Leaders(running.Address)
		if err != nil || leaders[topic] == nil || leaders[topic][partition].ID < 0 {
			return errors.Join(err, fmt.Errorf("%s-%d has no leader", topic, partition))
		}
		return check(probe{s.Node(leaders[topic][partition].ID), topic, partition})
	})
}

// produce writes one record. The timeout is that of the request.
func (p probe) produce(value string, timeout time.Duration) error {
	c, err := harness.Dial(p.node.Address, harness.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, []byte(value)).Batch()
	return c.Produce(harness.ProduceFrame(timeout, batch, p.topic, p.partition))
}

// tooLargeToCopy pads a value so that it waits for the bucket with fast commits too.
func tooLargeToCopy(value string) string { return value + strings.Repeat(" ", 16<<10) }

func (p probe) fetch(offset int64) (kmsg.FetchResponseTopicPartition, error) {
	c, err := harness.Dial(p.node.Address, harness.Timeout)
	if err != nil {
		return kmsg.FetchResponseTopicPartition{}, err
	}
	defer c.Close()
	return c.Fetch(p.topic, p.partition, offset)
}

// wantNoAck checks the result of a write that cannot commit. The broker must reject it
// before the append, or else close the connection.
func (s *scenario) wantNoAck(err error) {
	s.t.Helper()
	if _, isCode := errors.AsType[*kerr.Error](err); err == nil || isCode && err != kerr.NotLeaderForPartition && err != kerr.NotEnoughReplicas {
		s.t.Fatalf("produce: got %v, want a closed connection, NOT_LEADER_OR_FOLLOWER or NOT_ENOUGH_REPLICAS", err)
	}
}

// awaitNotLeader waits until the broker rejects writes and reads. It must acknowledge
// nothing until then.
func (s *scenario) awaitNotLeader(p probe) {
	s.t.Helper()
	s.eventually(func() error {
		produceErr := p.produce("rejected", 500*time.Millisecond)
		s.wantNoAck(produceErr)
		if _, fetchErr := p.fetch(0); produceErr != kerr.NotLeaderForPartition || fetchErr != kerr.NotLeaderForPartition {
			return fmt.Errorf("got %v for Produce and %v for Fetch, want NOT_LEADER_OR_FOLLOWER", produceErr, fetchErr)
		}
		return nil
	})
}

// wantSameLeaders calls disturb with a probe for each broker, and checks that no leader moves.
func (s *scenario) wantSameLeaders(disturb func([]probe)) {
	s.t.Helper()
	before := s.awaitLeaders(s.Nodes)
	var probes []probe
	for _, n := range s.Nodes {
		probes = append(probes, s.probeOn(n))
	}
	disturb(probes)
	if diff := cmp.Diff(before, s.awaitLeaders(s.Nodes)); diff != "" {
		s.t.Errorf("leaders (-before +after):\n%s", diff)
	}
}

// produceFor writes with each probe in turn. Every write must be acknowledged.
func (s *scenario) produceFor(d time.Duration, probes []probe) {
	s.t.Helper()
	var longest time.Duration
	for end := time.Now().Add(d); time.Now().Before(end); {
		start := time.Now()
		for _, p := range probes {
			s.must(p.produce("during a fault", harness.Timeout))
		}
		longest = max(longest, time.Since(start))
	}
	s.t.Logf("the longest stall was %v", longest)
}
