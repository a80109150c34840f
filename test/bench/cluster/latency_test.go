//go:build e2e

package cluster

import (
	"crypto/rand"
	"net/http"
	"slices"
	"testing"
	"time"

	"kaasd/test/harness"
)

// The defaults of cluster.wal.interval and cluster.lease.
const (
	defaultInterval = 25 * time.Millisecond
	defaultLease    = 6 * time.Second
)

// BenchmarkAcknowledgement sends 16 KiB requests at 5 MB/s. The baseline is half the WAL
// interval plus a PUT of the bytes of one interval.
func BenchmarkAcknowledgement(b *testing.B) {
	const byteRate = 5_000_000
	c := harness.RunCluster(b, 1)
	harness.CreateTopic(b, c.Addresses(), dataTopic, 1, nil)
	object := randomBytes(int(byteRate * defaultInterval / time.Second))
	reportMedians(b, func() figures {
		var puts []float64
		for tick := time.Tick(defaultInterval); len(puts) < 80; <-tick {
			puts = append(puts, seconds(b, 1, func(int) error { return bareRequest(b, c.MinIO, http.MethodPut, rand.Text(), object, nil) }))
		}
		ack, put := medianAck(b, c.Nodes[0].Address, byteRate), middle(puts)
		return figures{"ack-ms": 1000 * ack, "put-ms": 1000 * put, "ack/baseline": ack / (defaultInterval.Seconds()/2 + put)}
	})
}

// BenchmarkDeletions sends 16 KiB requests at 5 MB/s for a minute. The WAL objects of the first 30 s
// fall due after about 45 s, so it reports on the last third, and on the first for comparison.
//
// Measured with 0.9.0 on 2 cores of a Xeon at 2 GHz, in three rounds:
// the p99 is 52 ms during the deletions.
func BenchmarkDeletions(b *testing.B) {
	const byteRate, partitions, third = 5_000_000, 8, 6000
	c := harness.NewCluster(b, harness.RunEtcd(b, 1), harness.RunMinIO(b), "--cluster-checkpoint-interval=30s", "--cluster-gc-delay=15s")
	harness.Must(b, c.Grow(1))
	harness.CreateTopic(b, c.Addresses(), dataTopic, partitions, nil)
	latencies := scheduledAcks(b, c.Nodes[0].Address, byteRate, partitions, 3*third)
	for name, part := range map[string][]float64{"before": latencies[:third], "deleting": latencies[2*third:]} {
		slices.Sort(part)
		b.ReportMetric(1000*part[third*99/100], name+"-p99-ms")
	}
}

func medianAck(b *testing.B, address string, byteRate int) float64 {
	return middle(scheduledAcks(b, address, byteRate, 1, 1000))
}

// scheduledAcks sends requests to the partitions in turn, on a schedule and without waiting for
// responses. It returns the seconds that each took.
func scheduledAcks(b *testing.B, address string, byteRate, partitions, requests int) []float64 {
	c, err := harness.Dial(address, time.Minute+harness.Timeout)
	harness.Must(b, err)
	defer c.Close()
	var frames [][]byte
	for p := range int32(partitions) {
		frames = append(frames, harness.ProduceFrame(harness.Timeout, randomBatch(16*kib), dataTopic, p))
	}
	sent := make(chan time.Time, requests)
	go func() {
		start := time.Now()
		for n := range requests {
			frame := frames[n%partitions]
			time.Sleep(time.Until(start.Add(time.Duration(n*len(frame)) * time.Second / time.Duration(byteRate))))
			sent <- time.Now()
			_, _ = c.Write(frame) // AwaitAck reports a broken connection
		}
	}()
	var latencies []float64
	for range requests {
		harness.Must(b, c.AwaitAck())
		latencies = append(latencies, time.Since(<-sent).Seconds())
	}
	return latencies
}

// BenchmarkPipelining sends 16 KiB requests over one connection, with 1, 5 and 64 in
// flight. A proxy adds 50 ms to each PUT.
//
// Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, in three rounds:
// 5 in flight move 5.4 times as much as one, and 64 move 52 times as much.
func BenchmarkPipelining(b *testing.B) {
	c := harness.NewCluster(b, harness.RunEtcd(b, 1), harness.RunMinIO(b))
	c.Proxied = true
	harness.Must(b, c.Grow(1))
	harness.CreateTopic(b, c.Addresses(), dataTopic, 1, nil)
	c.Nodes[0].Store.Intercept(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == http.MethodPut {
			time.Sleep(50 * time.Millisecond)
		}
		store.ServeHTTP(w, r)
	})
	batch := randomBatch(16 * kib)
	rate := func(window int) float64 {
		requests := 30 * window
		return float64(requests*len(batch)) / 1e6 / seconds(b, 1, func(int) error {
			return pipeline(c.Nodes[0].Address, window, repeated(batch, 0, requests))
		})
	}
	reportMedians(b, func() figures {
		one := rate(1)
		return figures{"one-MB/s": one, "5/one": rate(5) / one, "64/one": rate(64) / one}
	})
}
