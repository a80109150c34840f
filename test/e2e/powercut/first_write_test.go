//go:build e2e && linux

package powercut

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/test/harness"
	"kaasd/test/harness/slowdisk"
	"kaasd/test/soak"
)

const slowFlush = 30 * time.Millisecond

// flushesOf returns how many flushes a disk with slow ones gets during a call.
func flushesOf(t *testing.T, disk *slowdisk.Disk, call func()) int64 {
	harness.Run(t, harness.Command("sync", "--file-system", disk.Dir))
	disk.SlowWithFlushes(slowdisk.CloudBytesPerSecond, slowFlush)
	defer disk.Fast()
	before := harness.CountDiskRequests(t, disk.Dir)
	call()
	return harness.CountDiskRequests(t, disk.Dir).Flushes - before.Flushes
}

func TestFirstRequestToManyLogsTakesFewFlushes(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, binary, kind string) {
		disk := slowdisk.Mount(t, kind)
		n := startNode(t, binary, &volume{disk.Volume})
		tp := n.createTopic("wide", 200, nil)
		measure := func(when string) {
			// The write-ahead log's first file takes up to 6. A slow machine adds groups.
			const limit = 30
			got := flushesOf(t, disk, func() { tp.write(100) })
			t.Logf("%s: %d flushes", when, got)
			if got > limit {
				t.Errorf("%s: got %d flushes, want at most %d", when, got, limit)
			}
		}
		measure("a new topic")
		harness.Must(t, n.Stop())
		harness.Must(t, n.Start())
		measure("after a restart")
		n.cutPower()
		harness.Must(t, n.Start())
		measure("after a power cut")
		tp.check()
	})
}

// These clients are not idempotent, and repeat a request after 10 s (kafka-go) or 30 s (sarama).
func TestFirstRecordsOfManyPartitionsAreStoredOnce(t *testing.T) {
	soak.Only(t)
	const partitions, records = 2000, 4000
	binary := harness.Binary(t)
	for _, library := range []string{"kafka-go", "sarama"} {
		t.Run(library, func(t *testing.T) {
			disk := slowdisk.Mount(t, "ext4")
			n := startNode(t, binary, &volume{disk.Volume})
			n.createTopic("wide", partitions, nil)
			for round, when := range []string{"a new topic", "after a restart"} {
				start := time.Now()
				flushes := flushesOf(t, disk, func() {
					harness.Run(t, harness.Command(harness.Cache("clients", "go", "burst"), library, n.Address, "wide", fmt.Sprint(records)))
				})
				t.Logf("%s: %d flushes in %v", when, flushes, time.Since(start))
				// The records arrive over seconds, during which one group follows the other.
				if flushes > partitions/10 {
					t.Errorf("%s: got %d flushes, want at most one for ten partitions", when, flushes)
				}
				if got, want := n.countRecords("wide"), int64(round+1)*records; got != want {
					t.Errorf("%s: got %d records, want %d", when, got, want)
				}

				disk.SlowWithFlushes(slowdisk.CloudBytesPerSecond, slowFlush)
				start = time.Now()
				err := n.Stop()
				t.Logf("%s: the clean stop took %v", when, time.Since(start))
				disk.Fast()
				harness.Must(t, err)
				harness.Must(t, n.Start())
			}
		})
	}
}

func (n *node) countRecords(topic string) (sum int64) {
	admin := kadm.NewClient(newClient(n.t, n.Address))
	defer admin.Close()
	ends, err := admin.ListEndOffsets(n.t.Context(), topic)
	harness.Must(n.t, err)
	harness.Must(n.t, ends.Error())
	ends.Each(func(p kadm.ListedOffset) { sum += p.Offset })
	return sum
}
