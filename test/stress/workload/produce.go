package workload

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// produceInterval is shorter than a commit, so that requests are always in flight.
const produceInterval = 20 * time.Millisecond

func (w *Workload) newWrite(producer string, p partition, txn *transaction) *write {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := w.written[p]
	w.written[p]++
	next := &write{
		id: len(w.writes), producer: producer, partition: p, txn: txn, offset: none, sent: time.Now(),
		key:       fmt.Sprintf("%v/%d", p, n/updatesPerKey),
		tombstone: (n+1)%(2*updatesPerKey) == 0, // the last update of every second key
	}
	w.writes = append(w.writes, next)
	return next
}

// send produces a record, notes its acknowledgement and calls done.
func (w *Workload) send(ctx context.Context, client *kgo.Client, next *write, done func(*kgo.Record, error)) {
	client.Produce(ctx, next.record(), func(r *kgo.Record, err error) {
		if err == nil {
			w.mu.Lock()
			next.offset = r.Offset
			next.acked = time.Now()
			w.mu.Unlock()
		}
		done(r, err)
	})
}

// sendAll writes a record to each of the partitions and waits for the results. It closes
// the client if ctx ends, because nothing else cancels an idempotent write.
func (w *Workload) sendAll(ctx context.Context, client *kgo.Client, producer string, partitions []partition, txn *transaction) error {
	defer context.AfterFunc(ctx, client.Close)()
	var result kgo.FirstErrPromise
	for _, p := range partitions {
		w.send(ctx, client, w.newWrite(producer, p, txn), result.Promise())
	}
	return result.Err()
}

// produce runs one idempotent producer through all faults. It retries without limit, so
// any error fails the test.
func (w *Workload) produce(ctx context.Context) {
	var pending sync.WaitGroup
	defer pending.Wait()
	client := w.connect(kgo.MaxBufferedRecords(1 << 20))
	defer client.Close()
	for ; ctx.Err() == nil && !w.finishing.Load(); time.Sleep(produceInterval) {
		for _, p := range allPartitions() {
			pending.Add(1)
			w.send(ctx, client, w.newWrite(idempotentProducer, p, nil), func(_ *kgo.Record, err error) {
				defer pending.Done()
				if err != nil && ctx.Err() == nil {
					w.fail(fmt.Errorf("idempotent produce to %v: %w", p, err))
				}
			})
		}
	}
	_ = client.Flush(ctx) // fails only after Abandon
}

// writeEnds appends the records at which readers stop. A transaction that is left open
// hides them.
func (w *Workload) writeEnds(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	client := w.connect()
	defer client.Close()
	harness.Must(t, w.sendAll(ctx, client, endProducer, allPartitions(), nil))
}
