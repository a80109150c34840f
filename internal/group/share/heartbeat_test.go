package share

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"kaasd/internal/group/epoch"
)

// client is a member's own view of its membership.
type client struct {
	Heartbeat
	assigned epoch.Set
}

func (f *fixture) heartbeat(c *client, responseLost bool) {
	result, err := f.Heartbeat(f.env, &c.Heartbeat)
	f.save(false)
	switch {
	case responseLost:
	case err != nil || c.Epoch == epoch.LeaveEpoch:
		c.Epoch, c.assigned = epoch.JoinEpoch, nil
	default:
		c.Epoch, c.assigned = result.Epoch, result.Assignment
	}
}

func (f *fixture) settle(clients []client) {
	for i := range 4 * len(clients) {
		f.heartbeat(&clients[i%len(clients)], false)
	}
}

func newClients(n int, topics ...string) (clients []client) {
	for i := range n {
		clients = append(clients, client{MemberID: fmt.Sprint(i), Topics: topics})
	}
	return clients
}

func TestMembershipConverges(t *testing.T) {
	forEachSeed(t, func(f *fixture, rng *rand.Rand) {
		clients := newClients(1+rng.IntN(16), "a")
		for range 100 {
			c := &clients[rng.IntN(len(clients))]
			switch rng.IntN(12) {
			case 0:
				f.restart()
			case 1:
				f.sleep(20 * time.Second)
			case 2:
				c.Epoch = epoch.LeaveEpoch
			case 3, 4:
				c.Topics = [][]string{{"a"}, {"b"}, {"a", "b"}}[rng.IntN(3)]
			}
			f.heartbeat(c, rng.IntN(5) == 0)
		}
		f.settle(clients)
		f.checkCoverage(clients)
	})
}

func (f *fixture) checkCoverage(clients []client) {
	var all []epoch.Unit
	for _, c := range clients {
		unsubscribed := func(u epoch.Unit) bool {
			t, _ := f.env.Topics.TopicByID(u.Topic)
			return !slices.Contains(c.Topics, t.Name)
		}
		if c.Epoch != f.Epoch() || len(c.assigned) == 0 || slices.ContainsFunc(c.assigned, unsubscribed) {
			f.t.Errorf("at group epoch %d, got member %+v", f.Epoch(), c)
		}
		all = append(all, c.assigned...)
	}
	if got, want := len(epoch.NewSet(all)), New().NewPartitions(f.env.Topics, f.SubscribedTopics()); got != want {
		f.t.Errorf("%d partitions are assigned, want %d", got, want)
	}
}

func TestAssignmentIsBalancedAndSticky(t *testing.T) {
	f, clients := newFixture(t), newClients(4, "b")
	f.settle(clients[:3])
	before := slices.Clone(clients)
	f.settle(clients)
	for i, c := range clients {
		if _, moved := c.assigned.Split(before[i].assigned.Contains); len(c.assigned) != 3 || i < 3 && len(moved) > 0 {
			t.Errorf("member %d has %d partitions, of which %d are new", i, len(c.assigned), len(moved))
		}
	}
}
