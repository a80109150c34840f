//go:build e2e

package cluster

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

const (
	mib      = 1 << 20
	fullRate = mib // bytes per second, as in harness.FastCommitFlag
)

// newSteadyCluster returns a cluster with fast commits and otherwise the default settings.
func newSteadyCluster(t *testing.T, etcd *harness.Etcd, flags ...string) *scenario {
	s := &scenario{t: t, Cluster: harness.NewCluster(t, etcd, harness.RunMinIO(t), append(flags, harness.FastCommitFlag)...)}
	s.must(s.Grow(brokers))
	return s
}

// offer produces records of a size at a rate, evenly to all brokers and to several topics. Its
// result stops that, and checks that each record was acknowledged and is stored.
func (s *scenario) offer(bytesPerSecond, size int) (finish func()) {
	topics := []string{"a", "b", "c", "d"} // a topic that gets a broker's whole rate has no copies
	for _, topic := range topics {
		harness.CreateTopic(s.t, s.Addresses(), topic, brokers, nil)
	}
	s.awaitLeaders(s.Nodes)
	client := s.connect(kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	s.t.Cleanup(client.Close)
	value := make([]byte, size)
	rand.Read(value)
	interval := time.Duration(size) * time.Second / time.Duration(bytesPerSecond)

	ctx, stop := context.WithCancel(s.t.Context())
	var producing sync.WaitGroup
	var result kgo.FirstErrPromise
	sent := 0
	producing.Go(func() {
		for next := time.Now(); ctx.Err() == nil; sent++ {
			r := &kgo.Record{Topic: topics[sent%len(topics)], Partition: int32(sent % brokers), Value: value}
			client.Produce(s.t.Context(), r, result.Promise())
			next = next.Add(interval)
			time.Sleep(time.Until(next))
		}
	})
	return func() {
		stop()
		producing.Wait()
		defer time.AfterFunc(harness.Timeout, client.Close).Stop()
		s.must(result.Err())
		stored := 0
		for _, topic := range topics {
			stored += s.countRecords(topic)
		}
		if stored != sent {
			s.t.Errorf("got %d records, want %d", stored, sent)
		}
	}
}

// etcdSize returns the bytes of a member's database file, which is what its quota limits.
func (s *scenario) etcdSize(m *harness.EtcdMember) (size int64) {
	s.eventually(func() error {
		ctx, cancel := context.WithTimeout(s.t.Context(), etcdTimeout)
		defer cancel()
		status, err := m.Client.Status(ctx, m.URL())
		if err != nil {
			return err
		}
		if len(status.Errors) > 0 {
			s.t.Fatalf("etcd reports %q", status.Errors)
		}
		size = status.DbSize
		return nil
	})
	return size
}

func (s *scenario) wantNoFencing() {
	s.t.Helper()
	if got := s.Metrics(s.t)["kaasd_cluster_fencings_total"]; got != 0 {
		s.t.Errorf("got %v fencings, want none", got)
	}
}

func TestFastCommitsNeverFillEtcd(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	const quota = 24 * mib
	etcd := harness.RunEtcd(t, 1, fmt.Sprint("--quota-backend-bytes=", quota))
	member := etcd.Members[0]
	s := newSteadyCluster(t, etcd, "--cluster-etcd-history-retention=0", "--cluster-lease="+longLease.String())
	finish := s.offer(fullRate, 12_000)
	s.awaitCopies(s.Nodes...)
	for _, n := range s.Nodes {
		s.eventually(func() error {
			if got := s.fallbacks(n); got["etcd_space"] == 0 {
				return fmt.Errorf("broker %d: got the fallbacks %v, want some for etcd_space", n.ID, got)
			}
			return nil
		})
		t.Logf("broker %d: %s", n.ID, n.AwaitFastCommits(t, "paused"))
	}
	time.Sleep(quota / fullRate * time.Second) // enough to fill it twice
	t.Logf("etcd has %d bytes of %d, after copies of %.0f", s.etcdSize(member), quota, s.Metrics(t)[harness.CopiedBytes])

	// The copies resume once an operator has compacted the history.
	now, err := member.Client.Get(t.Context(), s.Prefix)
	s.must(err)
	_, err = member.Client.Compact(t.Context(), now.Header.Revision)
	s.must(err)
	s.awaitCopies(s.Nodes...)
	finish()
	s.etcdSize(member)
	s.wantNoFencing()
}

// watchAlerts starts Prometheus with the shipped rules. Its result checks that none has fired, and
// that none is about to.
func (s *scenario) watchAlerts() (check func()) {
	var targets []string
	for _, n := range s.Nodes {
		targets = append(targets, n.HTTP)
	}
	prometheus := harness.RunPrometheus(s.t, targets...)
	return func() {
		copying, err := prometheus.Query(fmt.Sprintf("rate(%s[1m]) > 0", harness.CopiedBytes))
		if err != nil || len(copying) != len(s.Nodes) {
			s.t.Errorf("got the copy rates [%v] and error %v, want one for each broker", copying, err)
		}
		alerts, err := prometheus.Query(`ALERTS or max_over_time(ALERTS{alertstate="firing"}[1h])`)
		if err != nil || len(alerts) > 0 {
			s.t.Errorf("got the alerts [%v] and error %v, want none", alerts, err)
		}
	}
}

// Every object of these brokers stays open for a second.
func TestFastCommitsRaiseNoAlertWhenQuiet(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	s := newSteadyCluster(t, harness.RunEtcd(t, 3))
	finish := s.offer(4000, 200)
	s.awaitCopies(s.Nodes...)
	checkAlerts := s.watchAlerts()
	time.Sleep(time.Minute)
	checkAlerts()
	finish()
}

// etcd keeps up to ten minutes of history. It has the quota and memory that the guide asks for.
//
// Its resident memory includes as many pages of its database as the kernel leaves mapped. That part
// can grow while the database does not, so the anonymous memory shows whether it levels off.
//
// Small records with consumers take a part of the rate. They leave the most deleted keys, which must not
// make a commit more expensive.
//
// Each partition first merges its segments after 16 to 31 checkpoints, so the test sees only some of them do it.
func TestEtcdLevelsOffAtTheFullRate(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	const (
		quota       = 4096 * mib
		memoryLimit = 2048 * mib
		minutes     = 23
		settled     = 12  // minutes
		tolerance   = 1.2 // steady growth would be 1.9
		merges      = `kaasd_cluster_segments_written_total{reason="merge"}`
	)
	s := newSteadyCluster(t, harness.RunEtcd(t, 3, fmt.Sprint("--quota-backend-bytes=", quota)))
	const smallRecords = 300 // per second
	stopConsumers := s.consumeSmallRecords(smallRecords)
	finish := s.offer(fullRate-200*smallRecords, 12_000)
	s.awaitCopies(s.Nodes...)
	checkAlerts := s.watchAlerts()

	var size, memory, copied [minutes + 1]float64 // the peaks of any member, and the sum of the brokers
	var anonymous, resident int64                 // the peaks so far
	var work [minutes + 1]etcdWork
	start := time.Now()
	for minute := range minutes + 1 {
		for ; time.Since(start) < time.Duration(minute)*time.Minute; time.Sleep(time.Second) {
			for _, m := range s.Etcd.Members {
				usage, err := m.Usage()
				s.must(err)
				anonymous, resident = max(anonymous, usage.Anonymous), max(resident, usage.PeakResident)
			}
		}
		for _, m := range s.Etcd.Members {
			size[minute] = max(size[minute], float64(s.etcdSize(m)))
		}
		metrics := s.Metrics(t)
		memory[minute], copied[minute] = float64(anonymous), metrics[harness.CopiedBytes]
		work[minute] = s.etcdWork()
		if minute == 0 {
			continue
		}
		cpu := work[minute].perCommitSince(work[minute-1])
		t.Logf("minute %2d: %4.0f MiB copied, %2.0f merges; etcd has %4.0f MiB on disk and %4d MiB in memory, %4d of them anonymous; %v of CPU for a commit",
			minute, copied[minute]/mib, metrics[merges], size[minute]/mib, resident/mib, anonymous/mib, cpu)
		if first := work[1].perCommitSince(work[0]); cpu > cpuTolerance*first {
			t.Errorf("minute %d: got %v of CPU time for a commit, want at most %d times the %v of the first", minute, cpu, cpuTolerance, first)
		}
	}
	if got := s.Metrics(t)[merges]; got == 0 {
		t.Error("got no merges, want some")
	}
	checkAlerts()
	stopConsumers()
	finish()
	s.wantNoFencing()

	for _, n := range s.Nodes {
		t.Logf("fallbacks of broker %d: %v", n.ID, s.fallbacks(n))
	}
	for _, period := range [][2]int{{0, settled}, {settled, minutes}} {
		from, to := period[0], period[1]
		if share := (copied[to] - copied[from]) / float64(60*(to-from)*fullRate); share < 0.8 || share > 1.01 {
			t.Errorf("minutes %d to %d: got copies at %.2f of the rate, want 0.8 to 1", from, to, share)
		}
	}
	if limit := min(tolerance*size[settled], quota/2); size[minutes] > limit {
		t.Errorf("got a database of %.0f MiB, want at most %.0f", size[minutes]/mib, limit/mib)
	}
	if limit := tolerance * memory[settled]; memory[minutes] > limit {
		t.Errorf("got %.0f MiB of anonymous memory, want at most %.0f", memory[minutes]/mib, limit/mib)
	}
	if resident > memoryLimit {
		t.Errorf("got %d MiB of resident memory, want at most %d", resident/mib, memoryLimit/mib)
	}
}
