//go:build e2e && linux

package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
	"kaasd/internal/ctxtime"
	"kaasd/test/harness"
)

// flushLoad is one connection that writes records of 100 bytes. Under log.flush=interval it
// sends 1,000 requests per second, each to the next partition. Under log.flush=always it sends
// one request after the other, each to all partitions.
type flushLoad struct {
	flush      string
	partitions int
	duration   time.Duration
	neighbor   bool // another program writes heavily to the file system
}

// BenchmarkFlush compares shared flushes with an fsync for each partition. Each broker has a
// loop-mounted file system of its own, so it needs root. The CPU time is the whole machine's,
// because kernel threads do much of the work. A run takes about 3 minutes.
//
// Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, in three rounds. ext4 has a journal.
// The flushes are those per request that the loop device counted, and ratios are to separate fsyncs.
//
//	log.flush  partitions  file system  flushes, separate  shared  CPU per request  requests per second
//	interval   1,000       ext4         0.40               0.024   0.88x            fixed
//	interval   1,000       XFS          0.78               0.032   0.80x            fixed
//	always     200         ext4         45                 3.8     0.45x            96 (2.2x)
//	always     200         XFS          86                 5.3     0.32x            83 (2.9x)
//
// Times can differ by half between runs. The flush counts of interval are steady.
func BenchmarkFlush(b *testing.B) {
	loads := []flushLoad{{"interval", 1000, 2 * time.Second, false}, {"always", 200, time.Second, false}}
	for _, partitions := range []int{1, 8} {
		for _, neighbor := range []bool{false, true} {
			loads = append(loads,
				flushLoad{"interval", partitions, time.Second, neighbor}, flushLoad{"always", partitions, time.Second / 2, neighbor})
		}
	}
	for _, kind := range []string{"ext4", "xfs"} {
		for _, load := range loads {
			name := fmt.Sprintf("%s/%s-%d", kind, load.flush, load.partitions)
			if load.neighbor {
				name += "-neighbor"
			}
			b.Run(name, func(b *testing.B) {
				compareFlushes(b, startFlushNode(b, kind, load, "--log-flush-shared=false"), startFlushNode(b, kind, load))
			})
		}
	}
}

// compareFlushes reports the medians of both brokers, and their ratios.
func compareFlushes(b *testing.B, separate, sharing *flushNode) {
	results := map[*flushNode]map[string][]float64{separate: {}, sharing: {}}
	order := []*flushNode{separate, sharing}
	for b.Loop() {
		for _, n := range order {
			for unit, value := range n.round() {
				results[n][unit] = append(results[n][unit], value)
			}
		}
		slices.Reverse(order)
	}
	b.ReportMetric(0, "ns/op")
	for unit := range results[sharing] {
		own, shared := median(results[separate][unit]), median(results[sharing][unit])
		b.ReportMetric(own, unit+"-own")
		b.ReportMetric(shared, unit+"-shared")
		b.ReportMetric(shared/own, unit+"-ratio")
	}
	syncs := sharing.Metrics(b)
	shared, own := syncs[`kaasd_storage_syncs_total{flush="shared"}`], syncs[`kaasd_storage_syncs_total{flush="own"}`]
	b.ReportMetric(shared/(shared+own), "shared/sync")
}

// thinTraffic is the dimension of BenchmarkGrowth for 1,000 records per second over n partitions.
func (g *growth) thinTraffic() {
	n := startFlushNode(g.b, "ext4", flushLoad{flush: "interval", partitions: g.n, duration: 3 * time.Second})
	g.broker = n.Broker
	for unit, value := range n.round() {
		g.record(unit, value)
	}
	g.restart()
	before := n.flushes()
	n.writeToAll()
	n.awaitIdleDisk()
	check(g.b, n.Stop()) // its checkpoint writes the leader epochs
	g.record("restart-flushes/partition", (n.flushes()-before)/float64(g.n))
}

// flushNode is a broker on a volume, with a topic for a load.
type flushNode struct {
	*harness.Broker
	flushLoad
	b      *testing.B
	volume *harness.Volume
	frames [][]byte // the requests of the load
	next   int      // index in frames
}

var flushBatch = record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, 100)).Batch()

func startFlushNode(b *testing.B, kind string, load flushLoad, flags ...string) *flushNode {
	n := &flushNode{flushLoad: load, b: b, volume: harness.MountVolume(b, kind)}
	flags = append(flags, "--log-flush", load.flush, "--memory-limit", "4GiB", "--shutdown-timeout", "5m")
	n.Broker = harness.NewBroker(harness.Binary(b), filepath.Join(n.volume.Dir, "data"), flags...)
	check(b, n.Start())
	b.Cleanup(func() { n.Kill() })
	harness.CreateTopic(b, []string{n.Address}, "topic", int32(load.partitions), nil)
	n.frames = [][]byte{n.frameForAll()}
	if load.flush == "interval" {
		n.frames = nil
		for p := range int32(load.partitions) {
			n.frames = append(n.frames, harness.ProduceFrame(harness.Timeout, flushBatch, "topic", p))
		}
	}
	// The restart completes the work of creating the partitions, and the write after it loads them.
	n.writeToAll()
	n.awaitIdleDisk()
	check(b, n.Stop())
	check(b, n.Start())
	n.writeToAll()
	n.awaitIdleDisk()
	return n
}

func (n *flushNode) frameForAll() []byte {
	all := make([]int32, n.partitions)
	for i := range all {
		all[i] = int32(i)
	}
	return harness.ProduceFrame(harness.Timeout, flushBatch, "topic", all...)
}

func (n *flushNode) writeToAll() {
	conn, err := harness.Dial(n.Address, harness.Timeout)
	check(n.b, err)
	defer conn.Close()
	check(n.b, conn.Produce(n.frameForAll()))
}

// awaitIdleDisk waits for the periodic syncs of a large first write.
func (n *flushNode) awaitIdleDisk() {
	if n.flush != "interval" || n.partitions < 100 {
		return
	}
	for before := -1.0; before != n.flushes(); time.Sleep(time.Second) {
		before = n.flushes()
	}
}

// round runs the load once, and returns its figures by unit.
func (n *flushNode) round() map[string]float64 {
	conn, err := harness.Dial(n.Address, harness.Timeout)
	check(n.b, err)
	defer conn.Close()
	ctx, stopNeighbor := context.WithCancel(n.b.Context())
	defer stopNeighbor()
	var neighbor errgroup.Group
	if n.neighbor {
		neighbor.Go(func() error { return writeHeavily(ctx, filepath.Join(n.volume.Dir, "neighbor")) })
	}
	flushes, idle, start := n.flushes(), n.idleCPU(), time.Now()
	var latencies []time.Duration
	for time.Since(start) < n.duration {
		sent := time.Now()
		check(n.b, conn.Produce(n.frames[n.next]))
		latencies = append(latencies, time.Since(sent))
		n.next = (n.next + 1) % len(n.frames)
		if n.flush == "interval" {
			time.Sleep(time.Until(start.Add(time.Duration(len(latencies)) * time.Millisecond)))
		}
	}
	requests := float64(len(latencies))
	rate := requests / time.Since(start).Seconds()
	stopNeighbor()
	if n.flush == "interval" {
		time.Sleep(time.Second) // for the last syncs
	}
	busy := time.Since(start).Seconds() - (n.idleCPU() - idle)
	flushes = n.flushes() - flushes
	check(n.b, neighbor.Wait())
	slices.Sort(latencies)
	return map[string]float64{
		"req/s":       rate,
		"p99-ms":      latencies[len(latencies)*99/100].Seconds() * 1e3,
		"flushes/req": flushes / requests,
		"cpu-us/req":  busy * float64(len(n.machine().CPU)) * 1e6 / requests,
	}
}

func (n *flushNode) machine() procfs.Stat {
	proc, err := procfs.NewDefaultFS()
	check(n.b, err)
	stat, err := proc.Stat()
	check(n.b, err)
	return stat
}

// idleCPU returns the mean idle time of the processors in seconds. The kernel measures that
// exactly, but only samples the busy times.
func (n *flushNode) idleCPU() float64 {
	stat := n.machine()
	return (stat.CPUTotal.Idle + stat.CPUTotal.Iowait) / float64(len(stat.CPU))
}

// flushes returns how many flush requests the volume's device has completed.
func (n *flushNode) flushes() float64 {
	const flushField = 15 // see the kernel's Documentation/block/stat.rst
	dir, err := os.Open(n.volume.Dir)
	check(n.b, err)
	defer dir.Close()
	device, err := harness.BlockDevice(dir)
	check(n.b, err)
	stat, err := os.ReadFile(device + "/stat")
	check(n.b, err)
	count, err := strconv.ParseFloat(strings.Fields(string(stat))[flushField], 64)
	check(n.b, err)
	return count
}

// writeHeavily appends up to 200 MiB per second to a new file and syncs every 64 MiB, until ctx ends.
func writeHeavily(ctx context.Context, name string) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer os.Remove(name)
	defer f.Close()
	block := make([]byte, 1<<20)
	for written := 1; err == nil && ctxtime.Sleep(ctx, 5*time.Millisecond); written++ {
		_, err = f.Write(block)
		if err == nil && written%64 == 0 {
			err = f.Sync()
		}
	}
	return err
}
