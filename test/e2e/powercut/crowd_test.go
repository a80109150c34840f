//go:build e2e && linux

package powercut

import (
	"fmt"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
	"kaasd/test/harness/container"
	"kaasd/test/harness/slowdisk"
	"kaasd/test/soak"
)

func TestThousandsOfProducersThroughAStall(t *testing.T) {
	soak.Only(t)
	const producers, partitions, limit = 4000, 50, 256 << 20
	// Unread requests stay in the kernel's initial buffers, which memory.limit does not cover.
	for inFlight, memory := range map[int]int64{1: limit, 5: 2 * limit} {
		t.Run(fmt.Sprint(inFlight, " in flight"), func(t *testing.T) {
			binary := harness.Binary(t)
			disk := slowdisk.Mount(t, "ext4")
			c := container.NewNode(t).Add(container.Options{Memory: memory})
			n := &clientNode{node: newNode(t, binary, &volume{disk.Volume}, "", "--memory-limit", fmt.Sprint(limit)), disk: disk}
			n.Launcher = c.Launcher
			n.Run(t)
			tp := n.createTopic("wide", partitions, nil)
			tp.write(100)
			batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, 100)).Batch()
			frame := harness.ProduceFrame(harness.Timeout, batch, tp.name, tp.partitions...)

			var all errgroup.Group
			begin := make(chan struct{})
			for range producers {
				conn, err := harness.Dial(n.Address, harness.Timeout)
				harness.Must(t, err)
				defer conn.Close()
				all.Go(func() error {
					<-begin
					return produceAtOnce(conn, frame, inFlight)
				})
			}
			n.stall(5*time.Second, func() { close(begin) })
			err := all.Wait()
			stats := c.Stats()
			t.Logf("peak MiB: %d resident, %d in sockets, %d together", stats.PeakResident>>20, stats.PeakSockets>>20, stats.PeakHeld>>20)
			if stats.Kills > 0 || err != nil {
				t.Fatalf("got %d kills and the error %v, want neither", stats.Kills, err)
			}
			if stats.PeakResident > limit || stats.PeakHeld > memory {
				t.Errorf("want at most %d MiB resident, and %d MiB together", limit>>20, memory>>20)
			}
			if got, want := n.countRecords(tp.name), int64(1+producers*inFlight)*partitions; got != want {
				t.Errorf("got %d records, want %d", got, want)
			}
		})
	}
}

func produceAtOnce(conn *harness.Conn, frame []byte, requests int) error {
	for range requests {
		if _, err := conn.Write(frame); err != nil {
			return err
		}
	}
	for range requests {
		if err := conn.AwaitAck(); err != nil {
			return err
		}
	}
	return nil
}
