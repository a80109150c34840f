//go:build e2e

package apps

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/soak"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	pipelinePartitions = 4       // also the number of workers
	pipelineByteRate   = 100_000 // the workers' shared quota, and its burst
	recordsPerKill     = 32      // in each partition
)

// A throttled pipeline with aborts and zombies processes every record exactly once while
// the broker is killed in each flush mode: 200 times with SOAK=long.
func TestExactlyOnceThroughKills(t *testing.T) {
	t.Parallel()
	kills := int(soak.Runs(6, 200))
	b, c := runKaasd(t, "--quota-model=kafka", "--quota-window-num=1")
	flags := slices.Clip(b.Flags)
	p, stop := startPipeline(b, c)
	defer stop()

	live := newCopyChecker(c)
	fed := p.feed(1, 2*pipelineByteRate) // exceeds the quota on a machine of any speed
	fed += p.feed(recordsPerKill, 700)
	for i := range kills {
		fed += p.feed(recordsPerKill, 700)
		live.readUntil(fed - 2*recordsPerKill) // the backlog keeps the workers busy
		time.Sleep(rand.N(20 * time.Millisecond))
		b.Flags = append(flags, "--log-flush", []string{"os", "always", "interval"}[i%3])
		b.KillAndRestart(t)
	}
	fed += p.feed(1, 1) // any duplicate precedes these records
	live.readUntil(fed)
	stop()
	must(t, b.WaitUntil(func() bool { return b.Metrics(t)["kaasd_log_cleaner_passes_total"] > 0 }))

	// Tombstones must not expire while the table is being read.
	b.Flags = append(flags, "--log-cleaner-enable=false")
	b.KillAndRestart(t)
	newCopyChecker(c).readUntil(fed)
	p.wantTable(fed)
	t.Logf("%d kills, %d records, %d commits, %d aborts, %d zombies, %d worker restarts, %d throttles", kills, fed*pipelinePartitions,
		p.commits.Load(), p.aborts.Load(), p.zombies.Load(), p.restarts.Load(), p.throttles.Load())
	if min(p.aborts.Load(), p.zombies.Load(), p.throttles.Load()) == 0 {
		t.Error("the run lacks aborts, zombies or throttles")
	}
}

func startPipeline(b *harness.Broker, c *cluster) (p *pipeline, stop func()) {
	c.createTopic("input", pipelinePartitions, nil)
	c.createTopic("copies", pipelinePartitions, map[string]*string{"segment.ms": new("2000")})
	c.createTopic("table", pipelinePartitions, map[string]*string{
		"cleanup.policy": new("compact"), "max.compaction.lag.ms": new("100"), "delete.retention.ms": new("500"),
	})
	operator := b.ConnectOperator(c.t)
	defer operator.Close()
	altered, err := kadm.NewClient(operator).AlterClientQuotas(c.t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("pipeline")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: pipelineByteRate}},
	}})
	must(c.t, err)
	must(c.t, altered[0].Err)

	p = &pipeline{cluster: c}
	ctx, cancel := context.WithCancel(c.t.Context())
	var workers sync.WaitGroup
	for worker := range pipelinePartitions {
		workers.Go(func() { p.work(ctx, worker) })
	}
	return p, func() {
		cancel()
		workers.Wait()
	}
}

// feed appends n records of the given size to each input partition and returns n.
func (p *pipeline) feed(n, size int) int {
	var list []*kgo.Record
	for i := range n * pipelinePartitions {
		list = append(list, &kgo.Record{Topic: "input", Partition: int32(i % pipelinePartitions), Value: make([]byte, size)})
	}
	p.produce(list...)
	return n
}

// copyChecker checks that "copies" has each input offset once and in order.
type copyChecker struct {
	*cluster
	consumer *kgo.Client
	next     [pipelinePartitions]int
}

func newCopyChecker(c *cluster) *copyChecker {
	return &copyChecker{cluster: c, consumer: c.connect(kgo.ConsumeTopics("copies"))}
}

// readUntil reads until it has seen n records in every partition.
func (c *copyChecker) readUntil(n int) {
	c.t.Helper()
	for slices.Min(c.next[:]) < n {
		for _, r := range c.poll(c.consumer, 1000) {
			if want := fmt.Sprint(c.next[r.Partition]); string(r.Key) != want {
				c.t.Fatalf("copies-%d at offset %d: got record %s, want %s", r.Partition, r.Offset, r.Key, want)
			}
			c.next[r.Partition]++
		}
	}
}

// table is the state that the records of a compacted topic describe.
type table map[string]string

func (t table) apply(r *kgo.Record) {
	if t[string(r.Key)] = string(r.Value); r.Value == nil {
		delete(t, string(r.Key))
	}
}

// wantTable checks that "table" is compacted and reflects n records of each input
// partition. It reads up to a new record, so a hanging transaction fails it too.
func (p *pipeline) wantTable(n int) {
	got, want := table{}, table{}
	for partition := range int32(pipelinePartitions) {
		for offset := range int64(n) {
			want.apply(row(partition, offset))
		}
		p.produce(&kgo.Record{Topic: "table", Partition: partition, Key: []byte("end")})
	}
	consumer, read := p.connect(kgo.ConsumeTopics("table")), 0
	for ends := 0; ends < pipelinePartitions; read++ {
		r := p.poll(consumer, 1)[0]
		if got.apply(r); string(r.Key) == "end" {
			ends++
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		p.t.Errorf("table (-want +got):\n%s", diff)
	}
	if written := n * pipelinePartitions; read >= written {
		p.t.Errorf("read %d of %d rows, want fewer after compaction", read, written)
	}
}
