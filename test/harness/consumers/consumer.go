// Package consumers runs a member of a consumer group in each of four client libraries, with the
// library's defaults, and records what it reads and commits.
//
// Each program takes SERVERS TOPIC GROUP, runs until it is killed, and prints these lines:
//
//	read PARTITION OFFSET        when the application gets a record
//	committed PARTITION OFFSET   when the coordinator has acknowledged a commit
package consumers

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kaasd/test/harness"
)

// The libraries. All but the first wait for each commit.
const (
	Librdkafka = "librdkafka"
	KafkaJS    = "kafkajs"
	KafkaGo    = "kafka-go"
	Spring     = "spring" // its first use downloads the jars
)

// Position identifies a record in its topic.
type Position struct {
	Partition int32
	Offset    int64
}

// Consumer is a running program. Its group is named after its library.
type Consumer struct {
	*harness.Process
	Library string

	mu        sync.Mutex
	readAt    map[Position]time.Time // the first time
	committed map[int32]int64        // the highest offset
	rewinds   []Position             // commits that have followed a higher one
}

// Start runs a consumer until it is killed or the test ends.
func Start(t testing.TB, library string, servers []string, topic string) *Consumer {
	t.Helper()
	cmd := command(t, library, strings.Join(servers, ","), topic, library)
	lines, output := io.Pipe()
	cmd.Stdout = output
	p, err := harness.Start(cmd)
	harness.Must(t, err)
	c := &Consumer{Process: p, Library: library, readAt: map[Position]time.Time{}, committed: map[int32]int64{}}
	var reading sync.WaitGroup
	reading.Go(func() { c.record(lines) })
	t.Cleanup(func() {
		p.Kill()
		output.Close()
		reading.Wait()
		if t.Failed() {
			t.Logf("%s:\n%s", library, p.Tail())
		}
	})
	return c
}

func command(t testing.TB, library string, args ...string) *exec.Cmd {
	programs := filepath.Join(harness.Root(), "test", "harness", "consumers", "testdata")
	switch library {
	case Librdkafka:
		return harness.Command(harness.Cache("venv", "bin", "python"), append([]string{filepath.Join(programs, "consume.py")}, args...)...)
	case KafkaJS:
		return harness.Command("node", append([]string{filepath.Join(programs, "consume.mjs"), harness.Cache("node")}, args...)...)
	case KafkaGo:
		return harness.Command(harness.Cache("clients", "go", "kafkagogroup"), args...)
	case Spring:
		return springCommand(t, args)
	}
	t.Fatalf("unknown library %q", library)
	return nil
}

func (c *Consumer) record(lines io.ReadCloser) {
	defer lines.Close()
	for scanner := bufio.NewScanner(lines); scanner.Scan(); {
		now := time.Now()
		var kind string
		var p Position
		if _, err := fmt.Sscan(scanner.Text(), &kind, &p.Partition, &p.Offset); err != nil {
			continue // the library's log
		}
		c.mu.Lock()
		if kind == "committed" {
			if p.Offset < c.committed[p.Partition] {
				c.rewinds = append(c.rewinds, p)
			}
			c.committed[p.Partition] = max(c.committed[p.Partition], p.Offset)
		} else if kind == "read" && c.readAt[p].IsZero() {
			c.readAt[p] = now
		}
		c.mu.Unlock()
	}
}

// ReadAt returns when each record was first read.
func (c *Consumer) ReadAt() map[Position]time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.readAt)
}

// Committed returns the highest acknowledged offset of each partition.
func (c *Consumer) Committed() map[int32]int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.committed)
}

// Rewinds returns the acknowledged commits that have followed a higher one. kafka-go makes them after a failover: a new
// generation fetches its offsets, then commits a record of the old one, and then reads from what it has fetched.
func (c *Consumer) Rewinds() []Position {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.rewinds)
}

// Deliveries returns the sorted times from sending to reading, of those records that it has read.
func (c *Consumer) Deliveries(sentAt map[Position]time.Time) (times []time.Duration) {
	for p, at := range c.ReadAt() {
		if sent, ok := sentAt[p]; ok {
			times = append(times, at.Sub(sent))
		}
	}
	slices.Sort(times)
	return times
}
