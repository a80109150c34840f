//go:build e2e

package cluster

import (
	"context"
	"path"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kaasd/internal/storage/remote/wal"
	"kaasd/test/harness"
	"kaasd/test/harness/consumers"
	"kaasd/test/soak"
)

// cpuTolerance bounds the growth of etcd's CPU time for each commit.
const cpuTolerance = 2

// consumeSmallRecords produces records of 200 bytes, each of which leaves a deleted key in etcd. Four
// groups read them, and wait for an offset commit after each poll, which moves a head.
func (s *scenario) consumeSmallRecords(perSecond int) (stop func()) {
	const topic = "small"
	partitions := int32(len(s.Nodes))
	harness.CreateTopic(s.t, s.Addresses(), topic, partitions, nil)
	s.awaitLeaders(s.Nodes)
	feed := consumers.StartFeed(s.t, s.Addresses(), topic, partitions, time.Second/time.Duration(perSecond))
	ctx, cancel := context.WithCancel(s.t.Context())
	var joined, reading sync.WaitGroup
	for _, group := range []string{"a", "b", "c", "d"} {
		client := s.connect(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
		joined.Add(1)
		committed := sync.OnceFunc(joined.Done)
		reading.Go(func() {
			defer client.Close()
			defer committed()
			for ctx.Err() == nil {
				client.PollFetches(ctx)
				if err := client.CommitUncommittedOffsets(ctx); err != nil && ctx.Err() == nil {
					s.t.Errorf("group %s: %v", group, err)
					return
				}
				committed()
			}
		})
	}
	joined.Wait()
	stop = func() {
		cancel()
		reading.Wait()
		feed.Stop()
	}
	s.t.Cleanup(stop)
	return stop
}

func (s *scenario) etcdRevision() (revision int64) {
	s.callEtcd(func(ctx context.Context, client *clientv3.Client) error {
		resp, err := client.Get(ctx, s.Prefix)
		if err == nil {
			revision = resp.Header.Revision
		}
		return err
	})
	return revision
}

// etcdWork is what all members of etcd have done so far.
type etcdWork struct {
	cpu     time.Duration
	commits int64
}

func (s *scenario) etcdWork() etcdWork {
	w := etcdWork{commits: s.etcdRevision()}
	for _, m := range s.Etcd.Members {
		usage, err := m.Usage()
		s.must(err)
		w.cpu += usage.CPU
	}
	return w
}

func (w etcdWork) perCommitSince(earlier etcdWork) time.Duration {
	return (w.cpu - earlier.cpu) / time.Duration(max(w.commits-earlier.commits, 1))
}

// This is the short form of the CPU check of TestEtcdLevelsOffAtTheFullRate. It writes the deleted
// keys that five minutes at 500 commits per second leave.
func TestDeletedCopiesDoNotSlowEtcdDown(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	const deletedKeys = 150_000
	flags := []string{harness.FastCommitFlag, "--group-initial-rebalance-delay-ms=0", "--cluster-lease=1m"}
	s := &scenario{t: t, Cluster: harness.RunCluster(t, 1, flags...)}
	s.consumeSmallRecords(100)
	s.awaitCopies(s.Nodes...)
	measure := func() time.Duration {
		var times []time.Duration
		for range 3 { // the median leaves out a run of etcd's garbage collector
			start := s.etcdWork()
			time.Sleep(time.Second)
			times = append(times, s.etcdWork().perCommitSince(start))
		}
		return slices.Sorted(slices.Values(times))[1]
	}
	before := measure()

	client := s.Etcd.Members[0].Client
	heads, err := client.Get(t.Context(), s.Prefix+"/"+wal.HeadPrefix, clientv3.WithPrefix())
	s.must(err)
	key := func(object, sequence int64) string {
		return s.Prefix + "/" + wal.CopiesKey(path.Base(string(heads.Kvs[0].Key)), object, sequence)
	}
	for n := int64(0); n < deletedKeys; {
		first := n
		var puts []clientv3.Op
		for ; len(puts) < 125; n++ {
			puts = append(puts, clientv3.OpPut(key(0, n), ""))
		}
		_, err := client.Txn(t.Context()).Then(puts...).Commit()
		s.must(err)
		_, err = client.Delete(t.Context(), key(0, first), clientv3.WithRange(key(0, n)))
		s.must(err)
	}

	after := measure()
	t.Logf("a commit costs etcd %v of CPU time, and %v behind %d deleted keys", before, after, deletedKeys)
	if after > cpuTolerance*before {
		t.Errorf("got %v, want at most %d times %v", after, cpuTolerance, before)
	}
}
