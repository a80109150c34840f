//go:build e2e

package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// outage stops all commits until the producers have given up on some records.
type outage struct {
	name       string
	begin, end func(*scenario)
	// The zero values leave the clients' defaults.
	requestTimeout, deliveryTimeout time.Duration
	rate                            int           // records per second of each producer
	atLeast                         time.Duration // duration
}

func TestOutageMultipliesNoRecords(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	bucket := outage{
		name:           "bucket",
		begin:          func(s *scenario) { s.MinIO.Kill() },
		end:            func(s *scenario) { s.must(s.MinIO.Start()) },
		requestTimeout: 7 * time.Second, deliveryTimeout: 8 * time.Second, rate: 5,
	}
	etcd := bucket
	etcd.name = "etcd full"
	etcd.begin = func(s *scenario) { s.setSpaceAlarm(etcdserverpb.AlarmRequest_ACTIVATE) }
	etcd.end = func(s *scenario) { s.setSpaceAlarm(etcdserverpb.AlarmRequest_DEACTIVATE) }
	outages := []outage{bucket, etcd}
	if soak.Long {
		long := outage{name: "bucket with default timeouts", begin: bucket.begin, end: bucket.end, rate: 1, atLeast: 6 * time.Minute}
		outages = append(outages, long)
	}
	for _, o := range outages {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			o.run(&scenario{t: t, Cluster: harness.RunCluster(t, 1, "--cluster-shards=1", "--cluster-lease="+longLease.String())})
		})
	}
}

func (o outage) run(s *scenario) {
	producers := []*reportingProducer{
		s.startProducer("librdkafka", o.librdkafka, false),
		s.startProducer("librdkafka-idempotent", o.librdkafka, true),
		s.startProducer("java", o.java, true),
	}
	for _, p := range producers {
		s.must(p.WaitUntil(func() bool { return len(p.reported(sendSuccess)) > 0 }))
	}

	began := time.Now()
	o.begin(s)
	s.awaitMetric("kaasd_cluster_commits_stalled")
	accepted := int(time.Since(began).Seconds()+3) * o.rate // at most, per producer
	fetched, err := probe{s.Node(1), "java", 0}.fetch(0)
	if err != nil || len(fetched.RecordBatches) == 0 {
		s.t.Errorf("fetch during the outage: got %d bytes and %v, want the cached records", len(fetched.RecordBatches), err)
	}
	time.Sleep(o.atLeast)
	rejected := map[string][]int{}
	for _, p := range producers {
		s.must(p.WaitUntil(func() bool { return len(p.reported(sendError)) > accepted+o.rate }))
	}
	for _, p := range producers {
		rejected[p.topic] = p.reported(sendError)[accepted:]
	}

	o.end(s)
	for _, p := range producers {
		before := len(p.reported(sendSuccess))
		s.must(p.WaitUntil(func() bool { return len(p.reported(sendSuccess)) > before }))
		_ = p.Stop() // the JVM's exit status reports the signal
		p.verify(s, rejected[p.topic])
	}
}

func (o outage) librdkafka(s *scenario, topic string, idempotent bool) *exec.Cmd {
	args := []string{"testdata/produce.py", topic, strconv.Itoa(o.rate), "bootstrap.servers=" + s.Node(1).Address, fmt.Sprint("enable.idempotence=", idempotent)}
	return harness.Command(harness.Cache("venv", "bin", "python"), append(args, o.timeouts()...)...)
}

func (o outage) java(s *scenario, topic string, idempotent bool) *exec.Cmd {
	properties := append(o.timeouts(), fmt.Sprint("enable.idempotence=", idempotent), "retries=2147483647")
	file := filepath.Join(s.t.TempDir(), "producer.properties")
	s.must(os.WriteFile(file, []byte(strings.Join(properties, "\n")), 0o600))
	return harness.Tool("VerifiableProducer", "--bootstrap-server", s.Node(1).Address, "--topic", topic, "--throughput", strconv.Itoa(o.rate), "--command-config", file)
}

func (o outage) timeouts() []string {
	if o.deliveryTimeout == 0 {
		return nil
	}
	return []string{fmt.Sprint("request.timeout.ms=", o.requestTimeout.Milliseconds()), fmt.Sprint("delivery.timeout.ms=", o.deliveryTimeout.Milliseconds())}
}

// Events in the output of Kafka's VerifiableProducer.
const (
	sendSuccess = "producer_send_success"
	sendError   = "producer_send_error"
)

// reportingProducer sends numbered records to a topic of its own, and prints their outcomes.
type reportingProducer struct {
	*harness.Process
	topic      string
	idempotent bool
}

func (s *scenario) startProducer(topic string, command func(*scenario, string, bool) *exec.Cmd, idempotent bool) *reportingProducer {
	harness.CreateTopic(s.t, s.Addresses(), topic, 1, nil)
	p, err := harness.Start(command(s, topic, idempotent))
	s.must(err)
	s.t.Cleanup(p.Kill)
	return &reportingProducer{p, topic, idempotent}
}

// reported returns the sorted numbers of the records with an outcome.
func (p *reportingProducer) reported(outcome string) (numbers []int) {
	for line := range strings.Lines(p.Output()) {
		var event struct {
			Name  string
			Value int `json:",string"`
		}
		if json.Unmarshal([]byte(line), &event) == nil && event.Name == outcome {
			numbers = append(numbers, event.Value)
		}
	}
	slices.Sort(numbers)
	return numbers
}

func (p *reportingProducer) verify(s *scenario, rejected []int) {
	// With idempotence, librdkafka 2.16 can fail to rebuild a batch whose first records have
	// timed out between retries, also with Kafka. Any other fatal error may be the broker's fault.
	for line := range strings.Lines(p.Output()) {
		if strings.Contains(line, "|FATAL|") && !strings.Contains(line, "Unable to reconstruct MessageSet") {
			s.t.Errorf("%s: %s", p.topic, line)
		}
	}
	copies := s.producerEpochs(p.topic)
	// As in Kafka, librdkafka stores one attempt that timed out, and its retry. With idempotence it
	// does so only in a new epoch, which it starts when another record reaches its delivery timeout.
	maxCopies := 2
	if p.topic == "java" {
		maxCopies = 1
	}
	stored := 0
	for number, epochs := range copies {
		stored += len(epochs)
		if len(epochs) > maxCopies {
			s.t.Errorf("%s: record %d is stored %d times, want at most %d", p.topic, number, len(epochs), maxCopies)
		} else if p.idempotent && len(epochs) == 2 && epochs[1] <= epochs[0] {
			s.t.Errorf("%s: record %d is stored in the epochs %v, want the retry only in a later one", p.topic, number, epochs)
		}
	}
	for _, number := range p.reported(sendSuccess) {
		if len(copies[number]) == 0 {
			s.t.Errorf("%s: the acknowledged record %d is missing", p.topic, number)
		}
	}
	for _, number := range rejected {
		if len(copies[number]) > 0 {
			s.t.Errorf("%s: record %d is stored, although it was sent and given up during the outage", p.topic, number)
		}
	}
	s.t.Logf("%s: %d acknowledged, %d failed, %d stored, %d distinct", p.topic, len(p.reported(sendSuccess)), len(p.reported(sendError)), stored, len(copies))
}

// producerEpochs returns the epoch of each copy of each number in a topic of one partition.
func (s *scenario) producerEpochs(topic string) map[int][]int16 {
	copies := map[int][]int16{}
	for _, r := range s.readTopic(topic) {
		number, err := strconv.Atoi(string(r.Value))
		s.must(err)
		copies[number] = append(copies[number], r.ProducerEpoch)
	}
	return copies
}
