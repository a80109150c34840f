//go:build e2e

package goodput

import (
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
	"kaasd/test/harness/link"
	"kaasd/test/harness/sandbox"
)

// leaveResponsesUnread returns a broker whose sockets' budget is full, because 100 consumers each have a
// response of 1 MB to read.
func leaveResponsesUnread(t *testing.T, address string) *harness.Broker {
	b := harness.NewBroker(harness.Binary(t), t.TempDir(), "--memory-limit=256MiB")
	b.Address = address
	b.Run(t)
	harness.CreateTopic(t, []string{b.Address}, "t", 1, nil)
	for i := range 100 {
		c, err := harness.Dial(b.Address, harness.Timeout)
		harness.Must(t, err)
		t.Cleanup(func() { c.Close() })
		if i == 0 {
			batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, 1_000_000)).Batch()
			harness.Must(t, c.Produce(harness.ProduceFrame(time.Minute, batch, "t", 0)))
		}
		harness.Must(t, c.Send(fetchAll))
	}
	time.Sleep(time.Second) // until the sockets have taken what they can
	return b
}

var fetchAll = &kmsg.FetchRequest{
	Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1,
	Topics: []kmsg.FetchRequestTopic{{
		Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{CurrentLeaderEpoch: -1, PartitionMaxBytes: 1 << 20}},
	}},
}

func TestLateReadersHardlyDelayAStop(t *testing.T) {
	b := leaveResponsesUnread(t, harness.FreeAddress())
	began := time.Now()
	harness.Must(t, b.Stop())
	took := time.Since(began)
	t.Logf("stopped after %v", took)
	if took > 1500*time.Millisecond {
		t.Errorf("stopped after %v, want about half a second", took)
	}
}

func TestReaderGetsItsResponseThroughAnOutageDuringAStop(t *testing.T) {
	if !sandbox.Enter(t) {
		return
	}
	far := narrowLink(t, 4)
	b := leaveResponsesUnread(t, link.FreeAddress())
	reader := harness.NewConn(dialBuffered(t, far, b.Address))
	harness.Must(t, reader.Send(fetchAll))
	var stopping sync.WaitGroup
	defer stopping.Wait()
	stopping.Go(func() {
		time.Sleep(300 * time.Millisecond)
		stopping.Go(func() { far.Outage(600 * time.Millisecond) })
		if err := b.Stop(); err != nil {
			t.Error(err)
		}
	})
	if frame, err := reader.ReceiveFrame(); err != nil || len(frame) < 1_000_000 {
		t.Errorf("got %d bytes and the error %v, want the whole response", len(frame), err)
	}
}
