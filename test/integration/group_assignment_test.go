package integration

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
)

// assignmentLog detects partitions assigned to two members in one generation.
type assignmentLog struct {
	mu        sync.Mutex
	owner     map[string]string // member ID by "generation/partition"
	conflicts []string
}

func (o *assignmentLog) add(member string, generation int32, partitions map[string][]int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range partitions["orders"] {
		key := fmt.Sprint(generation, "/", p)
		if other, ok := o.owner[key]; ok && other != member {
			o.conflicts = append(o.conflicts, fmt.Sprintf("%s: %s and %s", key, other, member))
		}
		o.owner[key] = member
	}
}

// killableDialer simulates a client crash: kill closes all connections and makes later
// dials fail.
type killableDialer struct {
	mu   sync.Mutex
	dead bool
	all  []net.Conn
}

func (k *killableDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.dead {
		return nil, errors.Join(errors.New("killed"), conn.Close())
	}
	k.all = append(k.all, conn)
	return conn, nil
}

func (k *killableDialer) kill() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.dead = true
	for _, conn := range k.all {
		_ = conn.Close()
	}
}

// One of three members crashes, and its partitions move when its session expires. No
// partition has two owners in a generation, and every record is consumed.
func TestPartitionsHaveOneOwner(t *testing.T) {
	t.Parallel()
	for name, o := range map[string]kgo.GroupBalancer{"range": kgo.RangeBalancer(), "round robin": kgo.RoundRobinBalancer(),
		"sticky": kgo.StickyBalancer(), "cooperative": kgo.CooperativeStickyBalancer()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := brokertest.Start(t, noRebalanceDelay, func(c *broker.Config) { c.Properties["group.min.session.timeout.ms"] = "100" })
			admin := kadm.NewClient(newClient(t, b.Plain))
			if _, err := admin.CreateTopic(t.Context(), 6, 1, nil, "orders"); err != nil {
				t.Fatal(err)
			}
			all := &assignmentLog{owner: map[string]string{}}
			start := func(k *killableDialer, session time.Duration) *consumer {
				onAssigned := func(_ context.Context, c *kgo.Client, partitions map[string][]int32) {
					id, generation := c.GroupMetadata()
					all.add(id, generation, partitions)
				}
				return newConsumer(t, b.Plain, "g", kgo.Balancers(o), kgo.Dialer(k.dial), kgo.OnPartitionsAssigned(onAssigned),
					kgo.SessionTimeout(session), kgo.RequestRetries(1), kgo.RetryTimeout(time.Second))
			}
			victim := new(killableDialer)
			killed := start(victim, 2*time.Second)
			others := []*consumer{start(new(killableDialer), longestSessionMs*ms)}
			awaitMembers(t, admin, 2)
			others = append(others, start(new(killableDialer), longestSessionMs*ms))
			awaitMembers(t, admin, 3)
			producer := newClient(t, b.Plain, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
			sent := 0
			produce := func() {
				for range 60 {
					if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: fmt.Append(nil, sent)}).FirstErr(); err != nil {
						t.Fatal(err)
					}
					sent++
				}
			}
			produce()
			eventually(t, "the victim reads", func() bool { return killed.count() > 0 })
			victim.kill()
			produce()
			awaitMembers(t, admin, 2)
			produce()
			eventually(t, "every record is read", func() bool {
				seen := map[string]bool{}
				for _, c := range append(others, killed) {
					c.mu.Lock()
					for _, v := range c.seen {
						seen[v] = true
					}
					c.mu.Unlock()
				}
				return len(seen) == sent
			})
			all.mu.Lock()
			defer all.mu.Unlock()
			if len(all.conflicts) > 0 {
				t.Error("owned twice:", strings.Join(all.conflicts, "; "))
			}
		})
	}
}
