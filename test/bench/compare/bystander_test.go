//go:build e2e

package compare

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"kaasd/test/harness"
)

// bystander measures what a quiet tenant waits while others, without a limit, saturate the CPU.
// Their batches have 200 small records. Without TLS, each tenant is a client ID.
//
// A host that limits a virtual machine's CPU time may count the work of its disk too. Once the broker and the
// clients use all cores, each write to the disk then pauses the whole machine, and those pauses are the p99.
// The column "Stolen %" shows that. A loop device over a file in tmpfs, named by TMPDIR, avoids it.
type bystander struct {
	name     string
	busy     []int // connections of each busy tenant, with five requests in flight
	gzip     bool
	consumer bool // the wait ends when a waiting fetch returns the record
	secure   bool
	twoCores bool
	large    bool // one batch of 900 kB in flight instead, which saturates the disk
}

var bystanders = []bystander{
	{name: "bystander-4-gzip", busy: []int{4}, gzip: true},
	{name: "bystander-64-gzip", busy: []int{64}, gzip: true},
	{name: "bystander-4", busy: []int{4}},
	{name: "bystander-alone"},
	{name: "bystander-4-and-64", busy: []int{4, 64}, gzip: true},
	{name: "bystander-consumer", busy: []int{64}, gzip: true, consumer: true},
	{name: "bystander-tls", busy: []int{64}, gzip: true, secure: true},
	{name: "bystander-2-cores", busy: []int{4, 64}, gzip: true, twoCores: true},
	{name: "bystander-30-large", busy: []int{30}, twoCores: true, large: true},
	{name: "bystander-300-large", busy: []int{300}, twoCores: true, large: true},
}

// run gives the brokers the first core or two, and the clients the last.
func (w bystander) run(b *testing.B, env *environment) workloadResult {
	cores := "0"
	if w.twoCores {
		cores = "0,1"
	}
	load := workload{name: w.name, partitions: 9, secure: w.secure}
	result := workloadResult{workload: load}
	var targets []*target
	pin(b, os.Getpid(), cores) // a new broker inherits this
	for _, name := range env.brokers {
		t := &target{broker: env.start(b, name, load), workload: load}
		pin(b, t.PID(), cores)
		if w.secure {
			t.createUser(b, "quiet")
			t.createUser(b, "busy0")
		}
		targets = append(targets, t)
		result.brokers = append(result.brokers, brokerResult{name: name})
	}
	pin(b, os.Getpid(), fmt.Sprint(runtime.NumCPU()-1))
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for _, t := range targets {
		if t.name == "kafka" {
			t.warmUp(func() (sample, error) { return w.round(b, env, t), nil })
		}
	}
	result.alternate(func(i int) (sample, error) { return w.round(b, env, targets[i]), nil })
	return result
}

// pin restricts a process to some cores until b ends.
func pin(b *testing.B, pid int, cores string) {
	set := func(cores string) {
		// It fails if a thread exits meanwhile.
		harness.Eventually(b, func() error { return harness.Command("taskset", "-apc", cores, fmt.Sprint(pid)).Run() })
	}
	set(cores)
	b.Cleanup(func() { set(fmt.Sprint("0-", runtime.NumCPU()-1)) })
}

func (w bystander) round(b *testing.B, env *environment, t *target) (s sample) {
	t.createTopic(b)
	defer t.deleteTopic(b)
	var conns []*rawConn
	defer func() {
		for _, c := range conns {
			c.Close()
		}
	}()
	// Without logins, the client ID stands for the tenant.
	connect := func(tenant string, n int, batch []byte) ([]*rawConn, [][]byte) {
		own := &target{broker: new(*t.broker), workload: t.workload, topic: t.topic}
		own.clientID = tenant
		for range n {
			conns = append(conns, own.dialAs(b, env, tenant))
		}
		return conns[len(conns)-n:], own.produceFrames(batch)
	}
	quiet, quietFrames := connect("quiet", 2, orders(b, 1, false))

	var g errgroup.Group
	var stopped atomic.Bool
	sent := make([]atomic.Int64, len(w.busy))
	for tenant, n := range w.busy {
		batch, window := orders(b, 200, w.gzip), 5
		if w.large {
			batch, window = newBatch(900_000), 1
		}
		busy, frames := connect(fmt.Sprint("busy", tenant), n, batch)
		for i, c := range busy {
			g.Go(func() error {
				return c.produce(window, func(int) []byte {
					if stopped.Load() {
						return nil
					}
					sent[tenant].Add(1)
					return frames[1+i%(len(frames)-1)]
				})
			})
		}
	}
	time.Sleep(300 * time.Millisecond)
	for i := range sent {
		sent[i].Store(0)
	}
	start, compiled := time.Now(), t.compilerTime(b)
	var steal harness.StealMeter
	steal.Take()
	var waits []time.Duration
	for offset := int64(1); time.Since(start) < *length; offset++ {
		waits = append(waits, w.sendOne(b, t.topic, quiet[0], quiet[1], quietFrames[0], offset))
	}
	stopped.Store(true)
	s.stolen = steal.Take()
	s.elapsed = time.Since(start)
	s.compiler = t.compilerTime(b) - compiled
	check(b, g.Wait())
	for i := range sent {
		s.requests[i] = sent[i].Load()
	}
	slices.Sort(waits)
	s.p50, s.p99 = waits[len(waits)/2], p99(waits)
	return s
}

// sendOne pauses, produces the record with the given offset, and returns the wait.
func (w bystander) sendOne(b *testing.B, topic string, producer, consumer *rawConn, frame []byte, offset int64) time.Duration {
	if w.consumer {
		partition := kmsg.FetchRequestTopicPartition{CurrentLeaderEpoch: -1, FetchOffset: offset, PartitionMaxBytes: kib}
		check(b, consumer.Send(&kmsg.FetchRequest{
			Version: fetchVersion, ReplicaID: -1, MaxWaitMillis: 30_000, MinBytes: 1, MaxBytes: kib, SessionEpoch: -1,
			Topics: []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}},
		}))
	}
	time.Sleep(rand.N(6 * time.Millisecond))
	start := time.Now()
	check(b, producer.Produce(frame))
	if w.consumer {
		resp := kmsg.FetchResponse{Version: fetchVersion}
		check(b, consumer.Receive(&resp))
		if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions[0].RecordBatches) == 0 {
			b.Fatalf("got no record at offset %d: %+v", offset, resp)
		}
	}
	return time.Since(start)
}

// orders returns a batch of n small JSON records.
func orders(b *testing.B, n int, gzip bool) []byte {
	codec := kgo.NoCompression()
	if gzip {
		codec = kgo.GzipCompression()
	}
	compressor, err := kgo.DefaultCompressor(codec)
	check(b, err)
	values := make([][]byte, n)
	for i := range values {
		values[i] = fmt.Appendf(nil, `{"order":%d,"customer":%d,"state":"paid"}`, rand.Int64(), rand.Int32())
	}
	batch, _ := encodeBatch(values, compressor)
	return batch
}

func bystanderTable(results []workloadResult) string {
	perSecond := func(s sample) float64 { return float64(s.requests[0]+s.requests[1]) / s.elapsed.Seconds() }
	ofFirst := func(s sample) float64 {
		if s.requests[1] == 0 {
			return 0
		}
		return 100 * float64(s.requests[0]) / float64(s.requests[0]+s.requests[1])
	}
	stolen := func(s sample) float64 { return float64(s.stolen) }
	var rows [][]string
	for _, w := range results {
		label := w.name
		for _, br := range w.brokers {
			rows = append(rows, []string{label, br.name, w.cell(br.name, sample.p50Millis), w.cell(br.name, sample.p99Millis),
				w.cell(br.name, perSecond), number(w.median(br.name, ofFirst)), fmt.Sprint(w.median(br.name, stolen))})
			label = ""
		}
	}
	return table(rows, "Workload", "Broker", "p50 ms", "p99 ms", "Busy requests/s", "% for 4 connections", "Stolen %")
}
