package metadata

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
)

// testCluster holds the stores of a test that runs in virtual time.
type testCluster struct {
	t      *testing.T
	kv     *kvtest.Memory
	bucket *objecttest.Memory
}

func withCluster(t *testing.T, test func(*testing.T, testCluster)) {
	synctest.Test(t, func(t *testing.T) { test(t, testCluster{t, kvtest.NewMemory(), objecttest.NewMemory()}) })
}

// join returns a running store and its connection to etcd.
func (c testCluster) join(o Options) (*Store, *kvtest.Faulty) {
	link := kvtest.NewFaulty(c.kv)
	s, err := OpenShared(c.t.Context(), link, c.bucket, o, zap.NewNop(), nil)
	if err != nil {
		c.t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(c.t.Context()) })
	c.t.Cleanup(running.Wait)
	return s, link
}

// trimLog commits until all present entries have been trimmed.
func trimLog(t *testing.T, s *Store) {
	filler := BrokerConfigsSet{Broker: "9", Configs: map[string]string{"later.thing": strings.Repeat("x", 100<<10)}}
	for end := s.End(); s.shared.log.Head().Start <= end; {
		if commit(t, s, filler); s.End() > end+20 {
			t.Fatal("the log is not trimmed")
		}
	}
}

func TestBrokersReserveDistinctProducerIDs(t *testing.T) {
	withCluster(t, func(t *testing.T, c testCluster) {
		const brokers, commits = 3, 40
		ids := make([]int64, brokers*commits)
		var writers sync.WaitGroup
		for b := range brokers {
			writers.Go(func() {
				s, link := c.join(Options{})
				link.SetHook(fault.Random[kvtest.Call](uint64(b), 0.1, time.Millisecond))
				for i := range commits {
					if _, err := s.Update(t.Context(), func(d *Draft) error {
						ids[b*commits+i] = d.NextProducerID
						return d.Add(ProducerIDsReserved{Next: d.NextProducerID + 1})
					}); err != nil {
						t.Error(err)
					}
				}
			})
		}
		writers.Wait()
		slices.Sort(ids)
		for i, id := range ids {
			if id != int64(i) {
				t.Fatalf("got IDs %v, want each once", ids)
			}
		}
	})
}

func TestOutcomeDoesNotDependOnStaleImage(t *testing.T) {
	withCluster(t, func(t *testing.T, c testCluster) {
		a, _ := c.join(Options{})
		stale, err := OpenShared(t.Context(), c.kv, c.bucket, Options{}, zap.NewNop(), nil) // has no watch
		if err != nil {
			t.Fatal(err)
		}
		commit(t, a, orders)
		commit(t, stale, TopicDeleted{ID: orders.ID})
		commit(t, a, orders)
		if _, err := stale.Commit(t.Context(), orders); kafka.CodeOf(err) != kafka.TopicAlreadyExists {
			t.Errorf("got %v, want TOPIC_ALREADY_EXISTS", err)
		}
		commit(t, a, NewACLCreated(readers))
		if !commit(t, stale).HasACL(readers) {
			t.Error("an empty plan ran only on the stale image")
		}
	})
}

func TestBusyBrokerDoesNotStarveOthers(t *testing.T) {
	withCluster(t, func(t *testing.T, c testCluster) {
		busy, near := c.join(Options{})
		other, far := c.join(Options{})
		near.SetFault(fault.Fault{Delay: 5 * time.Millisecond})
		far.SetFault(fault.Fault{Delay: 6 * time.Millisecond})
		go func() {
			for t.Context().Err() == nil {
				_, _ = busy.Commit(t.Context(), ProducerIDsReserved{})
			}
		}()
		commit(t, other, orders)
	})
}

func TestEveryChangeReachesFollowersAndCopies(t *testing.T) {
	withCluster(t, func(t *testing.T, c testCluster) {
		writer, _ := c.join(Options{})
		follower, _ := c.join(Options{})
		go follower.Maintain(t.Context(), time.Minute)
		r, want := rand.New(rand.NewPCG(1, 1)), newImage(&Options{}).edit()
		for range 300 {
			change := anyChange[pick(r, slices.Sorted(maps.Keys(anyChange)))](r, &want.Image)
			if change != nil && want.Add(change) == nil {
				commit(t, writer, change)
			}
		}
		time.Sleep(61 * time.Second)
		copied, _, err := ReadImageCopy(t.Context(), c.bucket)
		if err != nil {
			t.Fatal(err)
		}
		c.kv = kvtest.NewMemory()
		if err := WriteSharedImage(t.Context(), c.kv, c.bucket, copied); err != nil {
			t.Fatal(err)
		}
		recovered, _ := c.join(Options{})
		for name, s := range map[string]*Store{"follower": follower, "recovered": recovered} {
			if diff := cmp.Diff(want.done(), s.Image(), sameImage); diff != "" {
				t.Errorf("%s: %s", name, diff)
			}
		}
	})
}

func TestReloadShowsSubscribersTheDifference(t *testing.T) {
	withCluster(t, func(t *testing.T, c testCluster) {
		a, _ := c.join(Options{})
		commit(t, a, orders, NewACLCreated(readers), scramOf("u", kafka.ScramSHA256), quotaOf(oddEntity, 1), quotaOf(ipEntity, 1))
		b, link := c.join(Options{})
		var old, next *Image
		b.Subscribe(func(o, n *Image) { old, next = o, n })
		link.CutOff()
		commit(t, a, TopicDeleted{ID: orders.ID}, TopicCreated{Name: "orders", ID: kafka.TopicID{2}, Partitions: 1},
			NewACLDeleted(readers), NewACLCreated(writers), quotaOf(ipEntity, 2),
			ScramCredentialRemoved{User: "u", Mechanism: kafka.ScramSHA256}, scramOf("v", kafka.ScramSHA256))
		trimLog(t, a)
		synctest.Wait()
		link.Restore()
		time.Sleep(time.Second)
		synctest.Wait()

		if old.ACLIndex() == next.ACLIndex() || old.ScramVersion() == next.ScramVersion() || old.TopicsVersion() >= next.TopicsVersion() {
			t.Error("a version did not change")
		}
		if got := slices.Collect(old.ChangedQuotas(next)); len(got) != 1 || got[0].Entity != ipEntity {
			t.Errorf("got changed quotas %v, want only %s", got, ipEntity)
		}
		if topics, users := old.DeletedTopics(next), old.RemovedScrams(next); len(topics) != 1 || !slices.Equal(users, []string{"u"}) {
			t.Errorf("got deleted topics %v and users %v, want orders and u", topics, users)
		}
	})
}

func TestBrokersMayHaveDifferentSettings(t *testing.T) {
	withCluster(t, func(t *testing.T, c testCluster) {
		a, _ := c.join(Options{NodeID: 1, Listeners: []string{"INSIDE"}})
		b, _ := c.join(Options{NodeID: 2, ACLBudget: 1, Properties: map[string]string{"message.max.bytes": "7"}})
		commit(t, a, orders, NewACLCreated(readers),
			BrokerConfigsSet{Broker: "1", Configs: map[string]string{"message.max.bytes": "9", ListenerConnectionRate("INSIDE").Name: "5"}})
		synctest.Wait()
		for s, want := range map[*Store]int{a: 9, b: 7} {
			if m := s.Image(); !m.HasACL(readers) || m.Topics()[0].Settings.MaxMessageBytes != want {
				t.Errorf("got %s, want the ACL and a batch limit of %d", dump(m), want)
			}
		}
	})
}

func TestOutageFailsCommitsUntilItEnds(t *testing.T) {
	withCluster(t, func(t *testing.T, c testCluster) {
		s, link := c.join(Options{})
		link.CutOff()
		_, err := s.Commit(t.Context(), orders)
		for _, err := range []error{err, s.CatchUp(t.Context())} {
			if kafka.CodeOf(err) != kafka.RequestTimedOut {
				t.Errorf("got %v, want REQUEST_TIMED_OUT", err)
			}
		}
		time.AfterFunc(3*time.Second, link.Restore)
		commit(t, s, orders)
		if _, err := s.Commit(t.Context(), orders); kafka.CodeOf(err) != kafka.TopicAlreadyExists {
			t.Errorf("got %v, want TOPIC_ALREADY_EXISTS", err)
		}
	})
}

const version1Payload = `ImageBegan {"changes":2}
ProducerIDsReserved {"next":1000}
BrokerConfigsSet {"broker":"","configs":{"log.retention.ms":"5"}}
`

func TestChangesFromNewerVersionsPreventSharedSnapshots(t *testing.T) {
	for more, want := range map[string]error{
		"": nil, "Later {}\n": errIncomplete, `ProducerIDsReserved {"next":1000,"later":1}`: errIncomplete,
	} {
		m, err := newImage(&Options{}).withPayloads([][]byte{[]byte(version1Payload), []byte(more)}, true)
		if err != nil || dump(m) != "producers 1000, broker 1 map[], all map[log.retention.ms:5]" {
			t.Fatalf("%q: got %v, %v", more, m, err)
		}
		if _, err := m.snapshotPayload(); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", more, err, want)
		}
	}
}

func FuzzPayload(f *testing.F) {
	all, _ := encodePayload(slices.Concat(workload()...))
	f.Add(all)
	empty := newImage(&Options{})
	f.Fuzz(func(t *testing.T, payload []byte) {
		m, err := empty.withPayloads([][]byte{payload}, false)
		if err != nil || m.incomplete {
			return
		}
		snapshot, err := m.snapshotPayload()
		if err != nil {
			t.Fatal(err)
		}
		if again, err := empty.withPayloads([][]byte{snapshot}, true); err != nil || dump(again) != dump(m) {
			t.Errorf("snapshot %s does not rebuild the image: %v", snapshot, err)
		}
	})
}
