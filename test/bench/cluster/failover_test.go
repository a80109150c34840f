//go:build e2e

package cluster

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/test/harness"
)

const outagePartitions = 12

// BenchmarkOutage reports the longest time that any partition goes without an
// acknowledgement, for three brokers on three etcd members with the default settings.
func BenchmarkOutage(b *testing.B) {
	c := harness.NewCluster(b, harness.RunEtcd(b, 3), harness.RunMinIO(b))
	harness.Must(b, c.Grow(3))
	harness.CreateTopic(b, c.Addresses(), dataTopic, outagePartitions, nil)
	round := 0
	reportMedians(b, func() figures {
		victim, observer := c.Nodes[round%3], c.Nodes[(round+1)%3]
		round++
		rejoin := func() {
			harness.Must(b, victim.Start())
			awaitLeaders(b, observer.Address, 3)
		}
		f := figures{"kill-s": longestOutage(b, c, victim.Kill)}
		rejoin()
		f["lost-s"] = longestOutage(b, c, func() {
			victim.Pause()
			awaitLeaders(b, observer.Address, 2)
			victim.Kill() // so that no client's timeout is measured
		})
		f["lost/lease"] = f["lost-s"] / defaultLease.Seconds()
		f["join-s"] = longestOutage(b, c, rejoin)
		f["stop-s"] = longestOutage(b, c, func() { harness.Must(b, victim.Stop()) })
		rejoin()
		leader, err := c.Etcd.Leader()
		harness.Must(b, err)
		f["etcd-leader-s"] = longestOutage(b, c, leader.Kill)
		harness.Must(b, leader.Start())
		return f
	})
}

// longestOutage writes to every partition from before an event until each acknowledges a
// write that began after it.
func longestOutage(b *testing.B, c *harness.Cluster, event func()) float64 {
	var over atomic.Bool
	var writers sync.WaitGroup
	longest := make([]time.Duration, outagePartitions)
	for p := range longest {
		writers.Go(func() {
			w := leaderWriter{addresses: c.Addresses(), frame: harness.ProduceFrame(time.Minute, randomBatch(16*kib), dataTopic, int32(p))}
			defer w.disconnect()
			for last := false; !last && b.Context().Err() == nil; {
				last = over.Load()
				longest[p] = max(longest[p], w.write())
			}
		})
	}
	time.Sleep(2 * time.Second) // fills the WAL that a successor replays
	event()
	over.Store(true)
	writers.Wait()
	if slices.Max(longest) >= harness.Timeout {
		b.Fatalf("partitions did not recover: %v", longest)
	}
	return slices.Max(longest).Seconds()
}

// leaderWriter finds a leader by trying the brokers in turn, so that no client's backoff
// is measured.
type leaderWriter struct {
	addresses []string
	frame     []byte
	attempts  int
	conn      *harness.Conn
}

// write returns the time until the frame is acknowledged, up to harness.Timeout.
func (w *leaderWriter) write() time.Duration {
	start := time.Now()
	for time.Since(start) < harness.Timeout && (w.conn == nil || w.conn.Produce(w.frame) != nil) {
		w.disconnect()
		time.Sleep(10 * time.Millisecond)
		w.attempts++
		w.conn, _ = harness.Dial(w.addresses[w.attempts%len(w.addresses)], harness.Timeout) // nil if the broker is down
	}
	return time.Since(start)
}

func (w *leaderWriter) disconnect() {
	if w.conn != nil {
		w.conn.Close()
	}
}

// awaitLeaders waits until this many brokers share dataTopic evenly.
func awaitLeaders(b *testing.B, address string, brokers int) {
	harness.Eventually(b, func() error {
		leaders, err := harness.Leaders(address)
		counts := map[int32]int{}
		for _, leader := range leaders[dataTopic] {
			counts[leader.ID]++
		}
		if sorted := slices.Sorted(maps.Values(counts)); len(sorted) != brokers || counts[-1] > 0 || sorted[brokers-1]-sorted[0] > 1 {
			return fmt.Errorf("partitions by leader: %v, error %v", counts, err)
		}
		return nil
	})
}
