package member

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/test/soak"
)

type pins = map[cluster.LogID]kafka.BrokerID

func (c *testCluster) logLedBy(id kafka.BrokerID) cluster.LogID {
	state, log := c.state(), cluster.LogID{Topic: orders.ID}
	for state.Leader(log) != id {
		log.Partition++
	}
	return log
}

func TestLargeTopicComesAndGoes(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		large := Topic{ID: kafka.TopicID{2}, Partitions: 600}
		c.setTopics(orders, large)
		must(t, c.brokers[2].AwaitLeaders(t.Context(), large.ID, large.Partitions))
		c.expectAfter(0, counts{1: 202, 2: 202, 3: 202})
		must(t, c.brokers[1].stop())
		c.expectAfter(0, counts{2: 303, 3: 303})
		c.setTopics(orders)
		c.expectAfter(instant, counts{2: 3, 3: 3})
	})
}

func TestLaggingControllerKeepsNewTopics(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		c.locked(func() { c.brokers[1].staleTopics = []Topic{orders} })
		id := kafka.TopicID{2}
		c.setTopics(orders, Topic{ID: id, Partitions: 2})
		must(t, c.brokers[2].Reassign(t.Context(), pins{{Topic: id}: 3, {Topic: id, Partition: 1}: 3}))
		c.expectAfter(instant, counts{1: 2, 2: 2, 3: 4})
	})
}

func TestPinnedLogReturnsToItsBroker(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		log := c.logLedBy(2)
		must(t, c.brokers[1].Reassign(t.Context(), pins{log: 3}))
		c.expectAfter(instant, counts{1: 2, 2: 1, 3: 3})
		must(t, c.brokers[3].stop())
		c.expectAfter(0, counts{1: 3, 2: 3})
		c.start(3)
		c.expectAfter(instant, even)
		if got := c.state().Leader(log); got != 3 {
			t.Errorf("leader = %d, want 3", got)
		}
	})
}

func TestCanceledMoveStartsANewEpoch(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		log, b := c.logLedBy(2), c.brokers[2]
		before := b.Assignment(log.Topic, log.Partition)
		b.calls.SetFault(fault.Fault{Delay: time.Second})
		must(t, b.Reassign(t.Context(), pins{log: 3}))
		time.Sleep(instant)
		if got, want := b.Reassignments(), []cluster.Move{{Log: log, From: 2, To: 3}}; !slices.Equal(got, want) {
			t.Errorf("reassignments = %v, want %v", got, want)
		}
		must(t, b.Reassign(t.Context(), pins{log: cluster.NoBroker}))
		c.expectAfter(2*time.Second, even)
		if got := b.Assignment(log.Topic, log.Partition); got.Leader != 2 || got.LeaderEpoch != before.LeaderEpoch+1 || len(b.Reassignments()) > 0 {
			t.Errorf("assignment changed from %+v to %+v; reassignments: %v", before, got, b.Reassignments())
		}
	})
}

func TestDamagedLogAloneHasNoLeader(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		must(t, c.brokers[3].stop())
		damaged := c.logLedBy(2)
		c.brokers[1].calls.SetHook(func(log cluster.LogID) (f fault.Fault) {
			if log == damaged {
				f.Outcome = fault.Fail
			}
			return f
		})
		must(t, c.brokers[2].stop())
		c.expectAfter(10*lease, counts{1: 5, cluster.NoBroker: 1})
		c.brokers[1].calls.SetHook(nil)
		c.expectAfter(lease+time.Second, counts{1: 6})
	})
}

func TestRandomFaults(t *testing.T) {
	for seed := range soak.Runs(10, 200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(t *testing.T, c *testCluster) {
				r := rand.New(rand.NewPCG(seed, 0))
				for step := range byte(45) {
					c.disturb(r, step)
					time.Sleep(time.Duration(r.ExpFloat64() * float64(time.Second)))
				}
				c.heal()
				c.expectAfter(3*lease, even)
				if left := c.state().Challenges; len(left) > 0 {
					t.Errorf("got the challenges %v, want none", left)
				}
			})
		})
	}
}

func (c *testCluster) disturb(r *rand.Rand, step byte) {
	b := c.brokers[1+kafka.BrokerID(r.IntN(3))]
	switch r.IntN(13) {
	case 0:
		b.link.CutOff()
	case 1:
		b.link.Restore()
	case 2:
		b.link.SetHook(fault.Random[kvtest.Call](r.Uint64(), 0.2, time.Second))
	case 3:
		b.calls.SetFault(fault.Fault{Outcome: fault.Outcome(r.IntN(int(fault.ApplyLate))), Delay: time.Second})
	case 4:
		c.store.RevokeAll()
	case 5:
		c.store.Compact()
	case 6:
		must(c.t, b.stop())
		<-c.start(b.Self()).Joined()
	case 7:
		c.setTopics(orders, Topic{ID: kafka.TopicID{2, step}, Partitions: 3})
	case 8:
		// An error leaves the outcome unknown, which heal covers.
		_ = b.Reassign(c.t.Context(), pins{{Topic: orders.ID, Partition: r.Int32N(orders.Partitions)}: kafka.BrokerID(r.IntN(4))})
	case 9:
		b.crash()
		time.Sleep(time.Duration(r.Int64N(int64(moveWindow))))
		must(c.t, b.stop())
		<-c.start(b.Self()).Joined()
	case 10: // a false suspicion, which evicts the broker if its link to etcd is bad too
		b.disconnect(peer.Closed, peer.Refused)
	case 11:
		b.disconnect(outcomes[r.IntN(len(outcomes))], outcomes[r.IntN(len(outcomes))])
	case 12:
		b.reconnect()
	}
}

// heal ends all faults and pins two logs to each broker.
func (c *testCluster) heal() {
	for _, b := range c.brokers {
		b.link.Restore()
		b.link.SetHook(nil)
		b.calls.SetHook(nil)
		b.reconnect()
	}
	c.setTopics(orders)
	all := pins{}
	for p := range orders.Partitions {
		all[cluster.LogID{Topic: orders.ID, Partition: p}] = kafka.BrokerID(1 + p%3)
	}
	must(c.t, c.brokers[1].Reassign(c.t.Context(), all))
}
