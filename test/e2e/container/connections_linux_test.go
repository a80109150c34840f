//go:build e2e

package container

import (
	"crypto/tls"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
	"kaasd/test/harness/container"
	"kaasd/test/soak"
)

const idleTopic = "idle"

// crowd is connections that work once, and then stay open.
type crowd struct {
	t       *testing.T
	address string
	tls     *tls.Config
	id      string
	work    func(*harness.Conn) error
	open    []*harness.Conn
}

// awaitRecords leaves a Fetch waiting at the end of a partition.
func awaitRecords(c *harness.Conn) error {
	partitions := []kmsg.FetchRequestTopicPartition{{Partition: 1, FetchOffset: 1, CurrentLeaderEpoch: -1, PartitionMaxBytes: mib}}
	return c.Send(&kmsg.FetchRequest{
		Version: 11, ReplicaID: -1, MaxWaitMillis: 300_000, MinBytes: 1, MaxBytes: mib, SessionEpoch: -1,
		Topics: []kmsg.FetchRequestTopic{{Topic: idleTopic, Partitions: partitions}},
	})
}

func produceOnce(t *testing.T, records int) func(*harness.Conn) error {
	batch := container.Batch(t, "none", records, 925)
	return func(c *harness.Conn) error {
		partitions := []kmsg.ProduceRequestTopicPartition{{Records: batch}}
		topics := []kmsg.ProduceRequestTopic{{Topic: idleTopic, Partitions: partitions}}
		if err := c.Send(&kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 30_000, Topics: topics}); err != nil {
			return err
		}
		return c.AwaitAck()
	}
}

// connect adds a connection that has asked for metadata, unless the broker rejects it.
func (w *crowd) connect() *harness.Conn {
	socket, err := net.DialTimeout("tcp", w.address, harness.Timeout)
	harness.Must(w.t, err)
	w.t.Cleanup(func() { socket.Close() })
	harness.Must(w.t, socket.SetDeadline(time.Now().Add(5*time.Minute)))
	c := harness.NewConn(socket)
	if w.tls != nil {
		c = harness.NewConn(tls.Client(socket, w.tls))
	}
	c.ClientID = &w.id
	if c.RoundTrip(&kmsg.MetadataRequest{Version: 8}, &kmsg.MetadataResponse{}) != nil {
		socket.Close()
		return nil
	}
	w.open = append(w.open, c)
	return c
}

// arrive lets that many clients connect. With atOnce, none works before all have tried, as after a restart.
func (w *crowd) arrive(attempts int, atOnce bool) {
	for range attempts {
		if c := w.connect(); c != nil && !atOnce {
			harness.Must(w.t, w.work(c))
		}
	}
	if atOnce {
		for _, c := range w.open {
			harness.Must(w.t, w.work(c))
		}
	}
}

func TestIdleConnectionsAreRejectedBeforeTheyFillTheContainer(t *testing.T) {
	var descriptors syscall.Rlimit
	harness.Must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &descriptors))
	if descriptors.Cur < 20_000 {
		t.Skipf("the limit of %d open files is below 20,000", descriptors.Cur)
	}
	for _, tt := range []struct {
		name               string
		memory             int64
		work               func(*harness.Conn) error
		tls, atOnce, short bool
		attempts, least    int
	}{
		{name: "consumers", memory: 256 * mib, work: awaitRecords, attempts: 16_384, least: 10_000, short: true},
		{name: "restart", memory: 256 * mib, work: awaitRecords, atOnce: true, attempts: 16_384, least: 9000},
		{name: "producers", memory: 128 * mib, work: produceOnce(t, 1), attempts: 8192, least: 4000},
		{name: "tls-consumers", memory: 256 * mib, work: awaitRecords, tls: true, attempts: 4096, least: 3600},
		{name: "tls-producers", memory: 256 * mib, work: produceOnce(t, 200), tls: true, attempts: 4096, least: 2048},
		{name: "tls-restart", memory: 256 * mib, work: produceOnce(t, 200), tls: true, atOnce: true, attempts: 4096, least: 2048},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if !tt.short {
				soak.Only(t)
			}
			c := container.NewNode(t).Reserve().Add(container.Options{Memory: tt.memory})
			b := harness.NewBroker(harness.Binary(t), t.TempDir(), container.PoolFlags(t, "")...)
			b.Launcher = c.Launcher
			busy := &crowd{t: t, address: b.Address, id: container.Busy, work: tt.work}
			if tt.tls {
				busy.tls = container.UseTLS(t, b)
			}
			b.Run(t)
			quiet := container.QuietProducer(t)
			quiet.Topic = idleTopic
			running := container.StartLoad(t, b.Address, busy.tls, quiet)

			busy.arrive(tt.attempts, tt.atOnce)
			time.Sleep(time.Second) // for the last requests
			rival := &crowd{t: t, address: b.Address, tls: busy.tls, id: container.Rival, work: tt.work}
			const rivals = 50
			rival.arrive(rivals, false)
			got := outcome{results: running.Measure(2 * time.Second), Stats: c.Stats()}
			t.Logf("%d connections, and %d of another tenant: %v", len(busy.open), len(rival.open), got)
			got.checkServed(t)
			if got.PeakHeld > tt.memory {
				t.Errorf("the broker and its sockets held %d MiB, want at most %d", got.PeakHeld/mib, tt.memory/mib)
			}
			if len(busy.open) < tt.least || len(rival.open) != rivals {
				t.Errorf("got %d and %d connections, want %d or more, and %d", len(busy.open), len(rival.open), tt.least, rivals)
			}
		})
	}
}

// Without a container, memory.limit is far below what would get the broker killed.
func TestIdleConnectionsMayExceedALimitThatNothingEnforces(t *testing.T) {
	b := harness.NewBroker(harness.Binary(t), t.TempDir(), "--memory-limit=32MiB")
	b.Run(t)
	harness.CreateTopic(t, []string{b.Address}, idleTopic, 2, nil)
	const attempts = 2000 // of 2,048
	all := &crowd{t: t, address: b.Address, id: container.Busy, work: produceOnce(t, 1)}
	all.arrive(attempts, false)
	if len(all.open) != attempts {
		t.Errorf("got %d connections, want all %d", len(all.open), attempts)
	}
}
