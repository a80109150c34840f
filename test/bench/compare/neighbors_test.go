//go:build e2e

package compare

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"
)

const (
	neighborConnections = 8
	neighborRate        = 10e6 // bytes per second in each direction
	neighborPercent     = 10   // of one thread
	// neighborSettle outlasts the burst of Kafka's quotas, which average over 11 s.
	neighborSettle = 11 * time.Second
)

// neighborPolicy gives the heavy tenant a pool with the limits that Kafka gets as quotas.
var neighborPolicy = fmt.Sprintf(`version: 1
pools: [{name: heavy, client_ids: [heavy-*], produce: %.0f, fetch: %.0[1]f, request: %d, max_groups: 500}]
`, neighborRate, neighborPercent)

// neighbor is a kind of heavy tenant. prepare returns the load of one connection, which
// runs until the connection is closed.
type neighbor struct {
	name    string
	prepare func(b *testing.B, t *target) func(c *rawConn) error
}

var neighbors = []neighbor{
	{"bulk-produce", func(_ *testing.B, t *target) func(*rawConn) error { return produceForever(t, newBatch(64*kib)) }},
	{"bulk-fetch", func(b *testing.B, t *target) func(*rawConn) error {
		c, err := t.dial(time.Minute)
		check(b, err)
		defer c.Close()
		frames := t.produceFrames(newBatch(t.workload.fillBatch))
		check(b, c.produce(1, func(n int) []byte { return append(frames, nil)[n] }))
		return func(c *rawConn) error { return c.fetch(t, 0, new(atomic.Int64), func() bool { return true }) }
	}},
	{"compressed", func(b *testing.B, t *target) func(*rawConn) error {
		zstd, err := kgo.DefaultCompressor(kgo.ZstdCompression())
		check(b, err)
		batch, _ := encodeBatch(slices.Repeat([][]byte{bytes.Repeat([]byte("repeated"), 128)}, 4000), zstd)
		return produceForever(t, batch)
	}},
	{"small-requests", func(*testing.B, *target) func(*rawConn) error {
		return func(c *rawConn) (err error) {
			for err == nil {
				err = c.RoundTrip(&kmsg.MetadataRequest{Version: 4, Topics: []kmsg.MetadataRequestTopic{}}, &kmsg.MetadataResponse{})
			}
			return err
		}
	}},
	{"group-churn", func(b *testing.B, t *target) func(*rawConn) error {
		var first kadm.Offsets // loads the coordinator
		first.AddOffset(t.topic, 0, 0, -1)
		check(b, t.admin.CommitAllOffsets(b.Context(), t.topic, first))
		var groups atomic.Int64
		topics := []kmsg.OffsetCommitRequestTopic{{Topic: t.topic, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}
		return func(c *rawConn) (err error) {
			for err == nil {
				req := kmsg.OffsetCommitRequest{Version: 5, Group: fmt.Sprint(t.topic, groups.Add(1)), Generation: -1, Topics: topics}
				err = c.RoundTrip(&req, &kmsg.OffsetCommitResponse{})
			}
			return err
		}
	}},
}

func produceForever(t *target, batch []byte) func(*rawConn) error {
	frame := t.produceFrames(batch)[0]
	return func(c *rawConn) error { return c.produce(1, func(int) []byte { return frame }) }
}

// BenchmarkNeighbors reports a light tenant's p99 produce latency alone and beside each
// kind of heavy tenant.
//
// Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, and -brokers kaasd -length 4s:
//
//	heavy tenant                p99 alone  beside it
//	bulk produce                0.37 ms    0.50 ms
//	bulk fetch                  0.35 ms    0.38 ms
//	highly compressed batches   0.27 ms    1.54 ms
//	a flood of small requests   0.32 ms    0.56 ms
//	commits to ever new groups  0.36 ms    0.77 ms
//
// The light producer sends 2 kB every millisecond. The heavy tenant has eight connections, and its pool
// allows 10 MB/s, 10% of a thread and 500 groups.
func BenchmarkNeighbors(b *testing.B) {
	names := strings.Split(*brokerFlag, ",")
	env := newEnvironment(b, names)
	env.keepKafka(b)
	check(b, os.WriteFile(env.policyFile, []byte(neighborPolicy), 0o600))
	for _, name := range names {
		w := workload{name: "light", partitions: 1, fillBatch: 64 * kib, quotas: true}
		light := &target{broker: env.start(b, name, w), workload: w}
		light.createTopic(b)
		light.lightP99(b, 0) // warms up
		for _, n := range neighbors {
			b.Run(name+"/"+n.name, func(b *testing.B) {
				alone := light.lightP99(b, time.Millisecond)
				stop := light.startNeighbor(b, n)
				beside := light.lightP99(b, time.Millisecond)
				stop()
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(alone, "alone-p99-ms")
				b.ReportMetric(beside, "beside-p99-ms")
				b.ReportMetric(beside/alone, "beside/alone")
			})
		}
	}
}

// lightP99 produces small batches for one round, and returns milliseconds.
func (t *target) lightP99(b *testing.B, pause time.Duration) float64 {
	c, err := t.dial(*length + time.Minute)
	check(b, err)
	defer c.Close()
	frame, start := t.produceFrames(newBatch(2 * kib))[0], time.Now()
	check(b, c.produce(1, func(int) []byte {
		if time.Since(start) > *length {
			return nil
		}
		time.Sleep(pause)
		return frame
	}))
	slices.Sort(c.latencies)
	return c.latencies[len(c.latencies)*99/100].Seconds() * 1000
}

// startNeighbor runs a heavy tenant on the broker of t, and returns when its burst has passed.
func (t *target) startNeighbor(b *testing.B, n neighbor) (stop func()) {
	heavy := &target{broker: new(*t.broker), workload: t.workload}
	heavy.clientID = "heavy-" + n.name
	heavy.createTopic(b)
	settle := min(*warmup, 2*time.Second)
	if t.name == "kafka" {
		settle = min(*warmup, neighborSettle)
		heavy.setQuota(b, neighborRate, kadm.AlterClientQuotaOp{Key: "request_percentage", Value: neighborPercent})
	}
	load := n.prepare(b, heavy)
	var g errgroup.Group
	var stopped atomic.Bool
	var conns []*rawConn
	for range neighborConnections {
		c, err := heavy.dial(time.Hour)
		check(b, err)
		conns = append(conns, c)
		g.Go(func() error {
			if err := load(c); !stopped.Load() {
				return err
			}
			return nil
		})
	}
	time.Sleep(settle)
	return func() {
		stopped.Store(true)
		for _, c := range conns {
			c.Close()
		}
		check(b, g.Wait())
	}
}
