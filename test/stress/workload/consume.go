package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// consume runs one consumer through all faults.
func (w *Workload) consume(ctx context.Context) {
	client := w.connect(kgo.ConsumeTopics(Topics...))
	defer client.Close()
	for ctx.Err() == nil {
		records, err := w.poll(ctx, client)
		if err != nil {
			w.fail(err)
			return
		}
		w.mu.Lock()
		for _, record := range records {
			r := w.identify(record)
			w.consumed = append(w.consumed, r)
			if r.id == none {
				continue
			}
			for _, source := range []string{r.partition.String(), w.writes[r.id].producer} {
				w.newest[source] = max(w.newest[source], r.id)
			}
		}
		w.mu.Unlock()
	}
}

// poll returns the next records. It fails if the client detects a truncated log, or gets
// an error code that is not retriable, such as OFFSET_OUT_OF_RANGE.
func (w *Workload) poll(ctx context.Context, client *kgo.Client) ([]*kgo.Record, error) {
	fetches := client.PollFetches(ctx)
	for _, failed := range fetches.Errors() {
		err := fmt.Errorf("consume %s-%d: %w", failed.Topic, failed.Partition, failed.Err)
		_, truncated := errors.AsType[*kgo.ErrDataLoss](err)
		if code, ok := errors.AsType[*kerr.Error](err); truncated || ok && !code.Retriable && code != kerr.FencedLeaderEpoch {
			return nil, err
		}
		w.note("consumer", err)
	}
	return fetches.Records(), nil
}

// readAll reads each partition from its start to the record of writeEnds.
func (w *Workload) readAll(t testing.TB) (reads []read) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	client := w.connect(kgo.ConsumeTopics(Topics...))
	defer client.Close()
	for unfinished := allPartitions(); len(unfinished) > 0; {
		records, err := w.poll(ctx, client)
		if err := errors.Join(err, ctx.Err()); err != nil {
			t.Fatalf("read to the end of %v: %v", unfinished, err)
		}
		for _, record := range records {
			r := w.identify(record)
			reads = append(reads, r)
			if r.id != none && w.writes[r.id].producer == endProducer {
				unfinished = slices.DeleteFunc(unfinished, func(p partition) bool { return p == r.partition })
			}
		}
	}
	return reads
}
