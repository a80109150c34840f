//go:build e2e

package compare

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// fixedRate returns a workload that produces mb MB/s to a consumer at the end of the log.
// The producer is idempotent and lingers for 1 ms.
func fixedRate(mb int) workload {
	run := func(ctx context.Context, t *target, length time.Duration) (sample, error) {
		perSecond := float64(mb) * 1e6 / recordBytes
		records := max(int(perSecond*length.Seconds()), 1)
		return t.runSchedule(ctx, schedule{records: records, perSecond: perSecond})
	}
	return workload{name: fmt.Sprintf("rate-%dmb", mb), run: run, partitions: 8, rate: mb}
}

// schedule gives each record its intended send time. Latency counts from that time, so a
// stall also counts for the records that the producer could not send during it.
type schedule struct {
	records   int
	perSecond float64
	start     time.Time
}

func (s schedule) due(n int) time.Time {
	return s.start.Add(time.Duration(float64(n) / s.perSecond * float64(time.Second)))
}

func (t *target) runSchedule(ctx context.Context, s schedule) (sample, error) {
	producer, err := t.newClient(kgo.DefaultProduceTopic(t.topic), kgo.ProducerLinger(time.Millisecond),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordPartitioner(kgo.UniformBytesPartitioner(64*kib, true, false, nil))) // the default, but blind to keys
	if err != nil {
		return sample{}, err
	}
	defer producer.Close()
	consumer, err := t.newClient(kgo.ConsumeTopics(t.topic))
	if err != nil {
		return sample{}, err
	}
	defer consumer.Close()

	// The clock starts when the producer has its ID and the consumer has read from every
	// partition. Otherwise a round would measure the first fetch's wait for a partition.
	if err := producer.ProduceSync(ctx, &kgo.Record{}).FirstErr(); err != nil {
		return sample{}, err
	}
	if err := consume(ctx, consumer, int(t.workload.partitions)+1, func(*kgo.Record, time.Time) {}); err != nil {
		return sample{}, err
	}
	reserve, err := reservePages(s.records * recordBytes * 11 / 10)
	if err != nil {
		return sample{}, err
	}
	defer unix.Munmap(reserve)
	var latencies []time.Duration
	s.start = time.Now()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return reserve.free(ctx, s.due(s.records).Sub(s.start)) })
	g.Go(func() error { return s.produce(ctx, producer) })
	g.Go(func() (err error) {
		latencies, err = s.receive(ctx, consumer)
		return err
	})
	err = g.Wait()
	elapsed := time.Since(s.start)
	slices.Sort(latencies)
	return sample{bytes: int64(s.records) * recordBytes, elapsed: elapsed, p50: latencies[s.records/2], p99: p99(latencies)}, err
}

// produce sends each record when it is due, with its number as the key.
func (s schedule) produce(ctx context.Context, producer *kgo.Client) error {
	promise := kgo.AbortingFirstErrPromise(producer)
	for n := 0; n < s.records && ctx.Err() == nil; n++ {
		time.Sleep(time.Until(s.due(n)))
		key := binary.BigEndian.AppendUint32(nil, uint32(n))
		producer.Produce(ctx, &kgo.Record{Key: key, Value: value(n, recordBytes)}, promise.Promise())
	}
	return promise.Err()
}

// receive returns the latency of each record, in the order of the schedule. It fails unless
// every record arrives exactly once.
func (s schedule) receive(ctx context.Context, consumer *kgo.Client) ([]time.Duration, error) {
	latencies := make([]time.Duration, s.records)
	missing := s.records
	err := consume(ctx, consumer, s.records, func(r *kgo.Record, now time.Time) {
		n := int(binary.BigEndian.Uint32(r.Key))
		if latencies[n] == 0 && len(r.Value) == recordBytes {
			latencies[n] = now.Sub(s.due(n))
			missing--
		}
	})
	if missing > 0 {
		err = errors.Join(err, fmt.Errorf("%d of %d records did not arrive", missing, s.records))
	}
	return latencies, err
}

// consume passes the next n records to received, with the time of their poll.
func consume(ctx context.Context, consumer *kgo.Client, n int, received func(*kgo.Record, time.Time)) error {
	for n > 0 {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		now := time.Now()
		fetches.EachRecord(func(r *kgo.Record) { received(r, now) })
		n -= fetches.NumRecords()
	}
	return nil
}
