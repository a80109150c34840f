package remote

import (
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/remote/wal"
)

func TestPrepareCoversOnlyItsProducersUncommittedBatches(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.ownCheckpointed()
		n.faultOn(wal.ObjectPrefix, fault.Fault{Delay: 500 * time.Millisecond})
		batch := record.NewBuilder(record.None).Producer(7, 0, 0).Transactional().Add(0, nil, nil).Batch()
		guard, err := l.TxnGuard(batch)
		c.must(err)
		c.must(errorOf(l.AppendWith(batch, time.Now(), storage.AppendOptions{Guard: guard})))
		c.must(errorOf(l.AppendMarker(storage.Marker{ProducerID: 8}, time.Now())))
		c.send(l, "x")
		for producer, want := range map[int64]int64{7: 2, 8: 3, 9: 1} {
			got, err := l.PrepareTxn(producer)
			c.must(err)
			equal(c, "prepared offset", got, want)
		}
	})
}
