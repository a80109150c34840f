//go:build e2e

package cluster

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"kaasd/test/bench/cluster/model"
	"kaasd/test/harness"
	"kaasd/test/soak"
)

const (
	numberedTopic      = "numbered"
	numberedPartitions = 2 * brokers
	numberedRate       = 25 // records per second of each producer
)

// A Java and a librdkafka producer share the partitions, and a consumer of each library reads them all.
// The test measures time, so it runs alone.
func TestRealClientsWhileBrokersAndMembersAreKilled(t *testing.T) {
	soak.Only(t)
	const (
		length   = 10 * time.Minute
		calmTime = 10 * time.Second
		smallPut = 30 * time.Millisecond // the model's median
	)
	store := harness.RunMinIO(t)
	modeled := harness.NewStoreProxy(store.Address)
	t.Cleanup(modeled.Close)
	modeled.Intercept(model.NewDelays(1, 0).Intercept)
	flags := []string{harness.FastCommitFlag, "--cluster-s3-endpoint=" + modeled.URL}
	s := &scenario{t: t, rand: newRand(t), Cluster: harness.NewCluster(t, harness.RunEtcd(t, 3), store, flags...)}
	s.must(s.Grow(brokers))
	harness.CreateTopic(t, s.Addresses(), numberedTopic, numberedPartitions, nil)
	s.awaitLeaders(s.Nodes)

	args := []string{strings.Join(s.Addresses(), ","), numberedTopic, strconv.Itoa(numberedPartitions), strconv.Itoa(numberedRate)}
	python := harness.Cache("venv", "bin", "python")
	clients := []*numberedClient{
		s.startNumbered("java", harness.Java(harness.KafkaClassPath(), "testdata/NumberedClient.java", args...)),
		s.startNumbered("librdkafka", harness.Command(python, append([]string{"testdata/numbered_client.py"}, args...)...)),
	}

	var calm []period
	for turn, end := 0, time.Now().Add(length); time.Now().Before(end); turn++ {
		if turn%2 == 0 {
			s.killAndRestartBroker(s.Nodes[turn/2%brokers])
		} else {
			s.killAndRestartMember(turn/2%2 == 0)
		}
		s.awaitLeaders(s.Nodes)
		s.awaitCopies(s.Nodes...)
		start := time.Now()
		time.Sleep(calmTime)
		calm = append(calm, period{start, time.Now()})
		s.eventually(func() error { return s.fence.catchUp(t.Context(), s.Cluster) })
	}
	s.must(errors.Join(s.fence.violations...))
	t.Logf("%d faults, and %d values with copies", len(calm), s.fence.copies)

	for _, c := range clients {
		s.must(c.input.Close())
		s.must(c.WaitForOutput("\nsent "))
	}
	wipeBrokers(s) // the final read has only etcd and the bucket
	s.awaitLeaders(s.Nodes)
	stored := map[position]string{}
	for _, r := range s.readTopic(numberedTopic) {
		stored[position{r.Partition, r.Offset}] = string(r.Value)
	}

	sent := 0
	for _, c := range clients {
		var report clientReport
		s.eventually(func() error {
			report = c.report(t)
			return report.wantAllRead(stored)
		})
		sent += report.sent
		report.check(t, stored)
		latencies := report.latenciesIn(calm)
		median := latencies[len(latencies)/2]
		t.Logf("%s: %d acknowledged, %d read; between the faults, %d took p50 %v and p99 %v",
			c.name, len(report.acked), len(report.read), len(latencies), median, latencies[len(latencies)*99/100])
		if median >= smallPut/4 {
			t.Errorf("%s: got a median of %v, want under a quarter of %v", c.name, median, smallPut)
		}
	}
	if len(stored) != sent {
		t.Errorf("got %d records, want the %d that were sent", len(stored), sent)
	}
}

func (s *scenario) killAndRestartBroker(victim *harness.Node) {
	victim.Kill()
	others := s.except(victim)
	s.awaitLeaders(others)
	s.awaitCopies(others...)
	s.must(victim.Start())
}

func (s *scenario) killAndRestartMember(isLeader bool) {
	leader, victim := s.etcdRoles()
	if isLeader {
		victim = leader
	}
	victim.Kill()
	time.Sleep(5 * time.Second) // the brokers no longer know its size
	s.awaitCopies(s.Nodes...)
	s.must(victim.Start())
}

type period struct{ start, end time.Time }

// numberedClient runs testdata/NumberedClient.java or testdata/numbered_client.py.
type numberedClient struct {
	*harness.Process
	name  string
	input io.Closer
}

func (s *scenario) startNumbered(name string, cmd *exec.Cmd) *numberedClient {
	input, err := cmd.StdinPipe()
	s.must(err)
	p, err := harness.Start(cmd)
	s.must(err)
	s.t.Cleanup(p.Kill)
	s.must(p.WaitForOutput("acked "))
	s.must(p.WaitForOutput("\nread "))
	return &numberedClient{p, name, input}
}

type position struct {
	partition int32
	offset    int64
}

// reportedRecord is a record that a client has produced or consumed.
type reportedRecord struct {
	position
	value   string
	sentAt  int64 // Unix milliseconds; only if produced
	latency int64 // microseconds
}

type clientReport struct {
	name        string
	sent        int
	acked, read []reportedRecord
}

func (c *numberedClient) report(t *testing.T) clientReport {
	report := clientReport{name: c.name}
	for line := range strings.Lines(c.Output()) {
		var r reportedRecord
		var err error
		switch kind, fields, _ := strings.Cut(line, " "); kind {
		case "acked":
			_, err = fmt.Sscan(fields, &r.partition, &r.offset, &r.value, &r.sentAt, &r.latency)
			report.acked = append(report.acked, r)
		case "read":
			_, err = fmt.Sscan(fields, &r.partition, &r.offset, &r.value)
			report.read = append(report.read, r)
		case "sent":
			_, err = fmt.Sscan(fields, &report.sent)
		case "error":
			err = errors.New("no fault may reach the application")
		}
		if err != nil {
			t.Fatalf("%s printed %q: %v", c.name, line, err)
		}
	}
	return report
}

func (c clientReport) wantAllRead(stored map[position]string) error {
	unread := maps.Clone(stored)
	for _, r := range c.read {
		delete(unread, r.position)
	}
	if len(unread) > 0 {
		return fmt.Errorf("%s has not read %d of %d records", c.name, len(unread), len(stored))
	}
	return nil
}

// check compares what the client was told with the final records. A consumer may read a record
// again after a rebalance.
func (c clientReport) check(t *testing.T, stored map[position]string) {
	if len(c.acked) != c.sent {
		t.Fatalf("%s: got %d acknowledgements, want %d", c.name, len(c.acked), c.sent)
	}
	for _, r := range slices.Concat(c.acked, c.read) {
		if got := stored[r.position]; got != r.value {
			t.Fatalf("got %q at %+v, want %q, as %s was told", got, r.position, r.value, c.name)
		}
	}
	positions := map[string]position{}
	for _, r := range c.acked {
		positions[r.value] = r.position
	}
	next := map[int32]int64{}
	for number := range c.sent {
		p, ok := positions[fmt.Sprint(c.name, "-", number)]
		if !ok || p.offset < next[p.partition] {
			t.Fatalf("%s: got record %d at %+v (%t), want it from offset %d", c.name, number, p, ok, next[p.partition])
		}
		next[p.partition] = p.offset + 1
	}
}

// latenciesIn returns the sorted latencies of the records that were sent in the periods.
func (c clientReport) latenciesIn(periods []period) (latencies []time.Duration) {
	for _, r := range c.acked {
		sentAt := time.UnixMilli(r.sentAt)
		if slices.ContainsFunc(periods, func(p period) bool { return sentAt.After(p.start) && sentAt.Before(p.end) }) {
			latencies = append(latencies, time.Duration(r.latency)*time.Microsecond)
		}
	}
	slices.Sort(latencies)
	return latencies
}
