//go:build !nocluster

package broker_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cluster"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
)

// A log with a large tail is checkpointed once while it accepts appends. Only the next checkpoint
// belongs to its move.
func TestMoveOfALargeTailBeginsWithItsLastCheckpoint(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 2)
	client := newClient(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()))
	created, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, topic)
	must(t, err)
	produce := func(size int) {
		must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, size)}).FirstErr())
	}
	produce(500_000)
	log := cluster.LogID{Topic: kafka.TopicID(created.ID)}
	from := c.State().Leader(log)
	owner := c.Broker(from).Member()

	var checkpoints atomic.Int32
	proceed := make(chan struct{})
	finish := sync.OnceFunc(func() { close(proceed) })
	defer finish()
	var movingAt [2]atomic.Bool
	c.Links(from).Bucket.SetHook(func(call objecttest.Call) (f fault.Fault) {
		if call.Method != objecttest.Put || !strings.HasSuffix(call.Name, ".manifest") {
			return f
		}
		moving, _ := owner.Moving(log)
		movingAt[min(checkpoints.Add(1)-1, 1)].Store(moving)
		<-proceed
		return f
	})
	must(t, owner.Reassign(t.Context(), map[cluster.LogID]kafka.BrokerID{log: 3 - from}))
	eventually(t, "the first checkpoint runs", func() bool { return checkpoints.Load() == 1 })
	produce(1)
	time.Sleep(2 * time.Second) // would use up the move's time
	finish()
	eventually(t, "the log has moved", func() bool { return c.State().Leader(log) == 3-from })
	if first, last := movingAt[0].Load(), movingAt[1].Load(); first || !last {
		t.Errorf("got moving=%v in the first checkpoint and %v in the last, want false and true", first, last)
	}
}
