//go:build e2e

package cluster

import (
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/kafka"
	"kaasd/test/harness"
)

// quotaCluster is three brokers that each lead one partition of dataTopic.
type quotaCluster struct {
	*harness.Cluster
	b       *testing.B
	leaders []harness.Leader
	admin   *harness.Conn
}

func startQuotaCluster(b *testing.B, scope string) *quotaCluster {
	c := &quotaCluster{Cluster: harness.RunCluster(b, 3, "--quota-model=kafka", "--quota-scope="+scope), b: b}
	harness.CreateTopic(b, c.Addresses(), dataTopic, 3, nil)
	harness.Eventually(b, func() error {
		leaders, err := harness.Leaders(c.Node(1).Address)
		c.leaders = leaders[dataTopic]
		for _, n := range c.Nodes {
			if !slices.ContainsFunc(c.leaders, func(l harness.Leader) bool { return l.ID == n.ID }) {
				return fmt.Errorf("leaders = %v (error %v), want all brokers", c.leaders, err)
			}
		}
		return nil
	})
	c.admin = c.dialLeader(0)
	return c
}

func (c *quotaCluster) dialLeader(partition int) *harness.Conn {
	conn, err := harness.Dial(c.Node(c.leaders[partition].ID).Address, time.Hour)
	harness.Must(c.b, err)
	c.b.Cleanup(func() { conn.Close() })
	return conn
}

// setQuota sets both byte rates of unauthenticated clients.
func (c *quotaCluster) setQuota(rate float64) {
	var resp kmsg.AlterClientQuotasResponse
	harness.Must(c.b, c.admin.RoundTrip(&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: kafka.EntityUser, Name: new(kafka.Anonymous.Name)}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: kafka.ProducerByteRate, Value: rate}, {Key: kafka.ConsumerByteRate, Value: rate}},
	}}}, &resp))
	harness.Must(c.b, kerr.ErrorForCode(resp.Entries[0].ErrorCode))
}

// BenchmarkQuotaPropagation measures the time from sending a higher quota to one broker
// until every broker has responded on a connection that the old quota muted. The baseline
// is the time from sending an etcd put until a watch delivers it.
//
// Measured with 0.8.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, in three rounds:
// 3.2 ms, which is 2.0 times the baseline.
func BenchmarkQuotaPropagation(b *testing.B) {
	const samples, pause = 51, 20 * time.Millisecond // the pause lets background work end
	c := startQuotaCluster(b, "broker")
	conns := []*harness.Conn{c.dialLeader(0), c.dialLeader(1), c.dialLeader(2)}
	etcd := c.Etcd.Members[0].Client
	watch := etcd.Watch(b.Context(), "baseline")
	reportMedians(b, func() figures {
		var changes, puts []float64
		for range samples {
			c.setQuota(1)
			seconds(b, len(conns), func(p int) error { return sendWhileMuted(conns[p], int32(p)) })
			time.Sleep(pause)
			start := time.Now()
			c.setQuota(1e12)
			for _, conn := range conns {
				harness.Must(b, conn.Receive(&kmsg.ApiVersionsResponse{}))
			}
			changes = append(changes, time.Since(start).Seconds())

			time.Sleep(pause)
			start = time.Now()
			_, err := etcd.Put(b.Context(), "baseline", "value")
			harness.Must(b, err)
			<-watch
			puts = append(puts, time.Since(start).Seconds())
		}
		change, put := middle(changes), middle(puts)
		return figures{"change-ms": 1000 * change, "watch-ms": 1000 * put, "change/watch": change / put}
	})
}

// sendWhileMuted produces until the connection is muted, and then sends ApiVersions.
func sendWhileMuted(conn *harness.Conn, partition int32) error {
	frame := harness.ProduceFrame(harness.Timeout, randomBatch(kib), dataTopic, partition)
	for resp := (kmsg.ProduceResponse{Version: 8}); resp.ThrottleMillis == 0; {
		if _, err := conn.Write(frame); err != nil {
			return err
		}
		if err := conn.Receive(&resp); err != nil {
			return err
		}
	}
	return conn.Send(&kmsg.ApiVersionsRequest{})
}

// BenchmarkQuotaAccuracy saturates a produce and a fetch quota of 1 MB/s with 4, 8 and 16
// connections on the three brokers. It reports the error of the total in the cluster
// scope, and the largest error of any broker in the broker scope.
func BenchmarkQuotaAccuracy(b *testing.B) {
	const limit, warmUp, window = 1e6, 10 * time.Second, 20 * time.Second
	for scope, budgets := range map[string]int{"broker": 3, "cluster": 1} {
		b.Run(scope, func(b *testing.B) {
			c := startQuotaCluster(b, scope)
			c.setQuota(limit)
			produced, fetched := make([]atomic.Int64, budgets), make([]atomic.Int64, budgets)
			for p := range c.leaders {
				defer c.saturate(p, 4<<p, &produced[p%budgets], &fetched[p%budgets])()
			}
			time.Sleep(warmUp)
			reportMedians(b, func() figures {
				for i := range budgets {
					produced[i].Store(0)
					fetched[i].Store(0)
				}
				start := time.Now()
				time.Sleep(window)
				want := limit * time.Since(start).Seconds()
				return figures{"produce-error-%": largestError(produced, want), "fetch-error-%": largestError(fetched, want)}
			})
		})
	}
}

// largestError returns a signed percentage.
func largestError(counts []atomic.Int64, want float64) (largest float64) {
	for i := range counts {
		if e := 100 * (float64(counts[i].Load())/want - 1); math.Abs(e) > math.Abs(largest) {
			largest = e
		}
	}
	return largest
}

// saturate runs n producers and n consumers of a partition, and counts their batch bytes.
func (c *quotaCluster) saturate(partition, n int, produced, fetched *atomic.Int64) (stop func()) {
	const inFlight = 5 // with one, the commit latency can limit the rate instead of the quota
	batch := randomBatch(32 * kib)
	frame := harness.ProduceFrame(harness.Timeout, batch, dataTopic, int32(partition))
	var g errgroup.Group
	var stopped atomic.Bool
	next := func(int) []byte {
		if stopped.Load() {
			return nil
		}
		produced.Add(int64(len(batch)))
		return frame
	}
	for range n {
		g.Go(func() error { return pipeline(c.Node(c.leaders[partition].ID).Address, inFlight, next) })
		consumer := c.dialLeader(partition)
		g.Go(func() error {
			for !stopped.Load() {
				p, err := consumer.Fetch(dataTopic, int32(partition), 0)
				if err != nil {
					return err
				}
				fetched.Add(int64(len(p.RecordBatches)))
			}
			return nil
		})
	}
	return func() {
		stopped.Store(true)
		harness.Must(c.b, g.Wait())
	}
}
