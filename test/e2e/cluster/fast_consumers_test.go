//go:build e2e

package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/test/bench/cluster/model"
	"kaasd/test/harness"
	"kaasd/test/harness/consumers"
	"kaasd/test/soak"
)

const (
	recordsAndOffsets = "--cluster-fast-commit-for=records,offsets"
	walObjects        = "kaasd_cluster_wal_objects_total"
)

// defaultConsumers is a cluster with a consumer of each library, each in a group of its own.
type defaultConsumers struct {
	*scenario
	admin *kadm.Client
	feed  *consumers.Feed
	all   []*consumers.Consumer
}

// The consumers have their defaults, so most would restart at the end of a log if its offset were lost.
// The short form kills one broker and one member, and leaves out Spring, whose jars only the soak has.
func TestDefaultConsumersWhileBrokersAndMembersAreKilled(t *testing.T) {
	const smallPut = 30 * time.Millisecond // the model's median
	libraries := []string{consumers.KafkaGo, consumers.KafkaJS, consumers.Librdkafka}
	faults, calmTime := 2, time.Second
	flags := []string{harness.FastCommitFlag, recordsAndOffsets}
	if soak.On { // it measures time, so it runs alone
		libraries = append(libraries, consumers.Spring)
		faults, calmTime = int(soak.Runs(8, 40)), 10*time.Second
	} else {
		t.Parallel()
		flags = append(flags, "--group-initial-rebalance-delay-ms=0", "--cluster-lease=1m")
	}
	d := startDefaultConsumers(t, libraries, flags)
	stopAudit := d.auditOffsets()

	calm := map[consumers.Position]time.Time{}
	var objects float64
	for turn := range faults {
		if turn%2 == 0 {
			d.killCoordinator(libraries[turn/2%len(libraries)], turn%4 == 2)
		} else {
			d.killMember(turn%4 == 1)
		}
		d.awaitLeaders(d.Nodes)
		d.awaitCopies(d.Nodes...)
		d.awaitCaughtUp()
		start, before := time.Now(), d.Metrics(t)[walObjects]
		time.Sleep(calmTime)
		objects += d.Metrics(t)[walObjects] - before
		maps.Copy(calm, d.feed.SentBetween(start, time.Now()))
	}
	d.feed.Stop()
	d.awaitCaughtUp()
	stopAudit()
	d.eventually(func() error { return d.fence.catchUp(t.Context(), d.Cluster) })
	d.must(errors.Join(d.fence.violations...))

	puts := objects / brokers / (time.Duration(faults) * calmTime).Seconds()
	t.Logf("between %d faults, each broker made %.2f WAL PUTs per second", faults, puts)
	if soak.On && puts > 1.5 {
		t.Errorf("got %.2f WAL PUTs per second and broker, want about 1", puts)
	}
	for _, c := range d.all {
		times := c.Deliveries(calm)
		median := times[len(times)/2]
		t.Logf("%s read %d records; between the faults, %d took p50 %v and p99 %v", c.Library, len(c.ReadAt()), len(times), median, times[len(times)*99/100])
		if rewinds := c.Rewinds(); len(rewinds) > 0 {
			t.Logf("%s committed %v after higher offsets", c.Library, rewinds)
		}
		if soak.On && median >= smallPut {
			t.Errorf("%s: got a median delivery of %v, want less than an upload's %v", c.Library, median, smallPut)
		}
	}
}

// startDefaultConsumers returns once each consumer has committed in each partition.
func startDefaultConsumers(t *testing.T, libraries, flags []string) *defaultConsumers {
	store := harness.RunMinIO(t)
	modeled := harness.NewStoreProxy(store.Address)
	t.Cleanup(modeled.Close)
	modeled.Intercept(model.NewDelays(1, 0).Intercept)
	flags = append(flags, "--cluster-s3-endpoint="+modeled.URL)
	d := &defaultConsumers{scenario: &scenario{t: t, rand: newRand(t), Cluster: harness.NewCluster(t, harness.RunEtcd(t, 3), store, flags...)}}
	d.must(d.Grow(brokers))
	harness.CreateTopic(t, d.Addresses(), numberedTopic, numberedPartitions, nil)
	d.awaitLeaders(d.Nodes)
	d.admin = kadm.NewClient(d.connect())
	t.Cleanup(d.admin.Close)
	for _, library := range libraries {
		d.all = append(d.all, consumers.Start(t, library, d.Addresses(), numberedTopic))
	}
	period := 20 * time.Millisecond
	if !soak.On { // on a busy machine, kafka-go could not keep up
		period *= 10
	}
	d.feed = consumers.StartFeed(t, d.Addresses(), numberedTopic, numberedPartitions, period)
	for _, c := range d.all {
		d.must(c.WaitUntil(func() bool { return len(c.Committed()) == numberedPartitions }))
	}
	return d
}

// killCoordinator restarts the broker that has a group. With pause, the consumers stand still until
// the offsets are checked, so that no later commit hides one that has gone back.
func (d *defaultConsumers) killCoordinator(group string, pause bool) {
	victim := d.coordinatorOf(group)
	victim.Pause() // a kill could move the group before the consumers stand still
	if pause {
		for _, c := range d.all {
			c.Pause()
		}
	}
	victim.Kill()
	if !soak.On {
		d.revokeLease(victim)
	}
	d.awaitLeaders(d.except(victim))
	for _, c := range d.all {
		d.eventually(func() error { return d.checkOffsets(d.t.Context(), c) })
		c.Resume()
	}
	d.awaitCaughtUp()
	d.must(victim.Start())
}

func (d *defaultConsumers) killMember(isLeader bool) {
	leader, victim := d.etcdRoles()
	if isLeader {
		victim = leader
	}
	victim.Kill()
	if soak.On {
		time.Sleep(5 * time.Second) // the brokers no longer know its size
	}
	d.awaitCopies(d.Nodes...)
	d.awaitCaughtUp()
	d.must(victim.Start())
}

// awaitCaughtUp waits until each consumer has read all acknowledged records, from its first one in
// each partition on. A skipped record makes it time out.
func (d *defaultConsumers) awaitCaughtUp() {
	d.t.Helper()
	sent := d.feed.SentBetween(time.Time{}, time.Now())
	for _, c := range d.all {
		d.eventually(func() error {
			read, first := c.ReadAt(), map[int32]int64{}
			for p := range read {
				if lowest, ok := first[p.Partition]; !ok || p.Offset < lowest {
					first[p.Partition] = p.Offset
				}
			}
			for p := range sent {
				if p.Offset > first[p.Partition] && read[p].IsZero() {
					return fmt.Errorf("%s has not read %+v", c.Library, p)
				}
			}
			return nil
		})
	}
}

// checkOffsets fails the test if the coordinator lacks an offset that it has acknowledged. It returns
// an error if it gets no answer.
func (d *defaultConsumers) checkOffsets(ctx context.Context, c *consumers.Consumer) error {
	acknowledged := c.Committed()
	stored, err := d.admin.FetchOffsets(ctx, c.Library)
	if err := errors.Join(err, stored.Error()); err != nil {
		return err
	}
	for partition, want := range acknowledged {
		if got, _ := stored.Lookup(numberedTopic, partition); got.At < want && !hasRewoundTo(c, partition, got.At) {
			d.t.Errorf("%s: got the offset %d in partition %d, want at least the acknowledged %d", c.Library, got.At, partition, want)
		}
	}
	return nil
}

// hasRewoundTo reports whether kafka-go itself has replaced a higher offset by exactly this one. Its report may be under way.
func hasRewoundTo(c *consumers.Consumer, partition int32, offset int64) bool {
	return c.Library == consumers.KafkaGo && c.WaitUntil(func() bool {
		return slices.Contains(c.Rewinds(), consumers.Position{Partition: partition, Offset: offset})
	}) == nil
}

// auditOffsets repeats checkOffsets in the background.
func (d *defaultConsumers) auditOffsets() (stop func()) {
	ctx, cancel := context.WithCancel(d.t.Context())
	var audits sync.WaitGroup
	for _, c := range d.all {
		audits.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(250 * time.Millisecond) {
				_ = d.checkOffsets(ctx, c) // the coordinator may be the victim
			}
		})
	}
	stop = func() {
		cancel()
		audits.Wait()
	}
	d.t.Cleanup(stop)
	return stop
}

// coordinatorOf waits until a running broker serves a group.
func (s *scenario) coordinatorOf(group string) (coordinator *harness.Node) {
	s.t.Helper()
	s.eventually(func() error {
		admin := kadm.NewClient(s.connect()) // a new client has no cached coordinator
		defer admin.Close()
		described, err := admin.DescribeGroups(s.t.Context(), group)
		if err := errors.Join(err, described.Error()); err != nil {
			return err
		}
		coordinator = s.Node(described[group].Coordinator.NodeID)
		return nil
	})
	return coordinator
}
