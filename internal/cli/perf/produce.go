package perf

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/ctxtime"
)

// batchOverhead exceeds the size of the batch and record headers.
const batchOverhead = 1024

// Producer sends uncompressed records of random bytes, with idempotence and acks=all.
type Producer struct {
	Options
	RecordSize int64
	BatchSize  int64 // raised to fit one record
	Rate       int64 // bytes per second; 0 is unlimited
}

// Run produces until a limit is reached. It lets the broker auto-create the topic.
func (p Producer) Run(ctx context.Context, dial Dialer) (Stats, error) {
	var m meter
	batch := max(p.BatchSize, p.RecordSize+batchOverhead)
	c, err := dial.metered(ctx, &m, kgo.DefaultProduceTopic(p.Topic), kgo.AllowAutoTopicCreation(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(int32(batch)),
		kgo.MaxBufferedBytes(int(16*batch)))
	if err != nil {
		return Stats{}, err
	}
	defer c.Close()
	if p.Timeout > 0 {
		p.Timeout += p.timeFor(p.RecordSize)
	}
	var sent int64
	stats, err := p.measure(ctx, &m, func(ctx context.Context) error { return p.send(ctx, c, &m, &sent) })
	stats.Unacknowledged = sent - stats.Records
	if cause := c.StallCause(); cause != "" && exit.Code(err) == exit.Unreachable {
		err = fmt.Errorf("%w; %s", err, cause)
	}
	return stats, client.WithRemedy(err, "lower --batch-size and --record-size, or raise the topic's max.message.bytes", kerr.MessageTooLarge)
}

// send counts the records that it passes to the client in sent.
func (p Producer) send(ctx context.Context, c *client.Cluster, m *meter, sent *int64) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	acknowledged := func(r *kgo.Record, err error) {
		if err != nil {
			fail(c.ProduceError("the records for topic "+p.Topic, r, err))
			return
		}
		m.add(time.Now(), int64(len(r.Value)))
	}
	value := make([]byte, p.RecordSize)
	rand.Read(value)
	start := time.Now()
	for bytes := int64(0); (p.Bytes == 0 || bytes < p.Bytes) && ctx.Err() == nil; bytes += p.RecordSize {
		if wait := p.timeFor(bytes) - time.Since(start); wait > 0 {
			if !ctxtime.Sleep(ctx, wait) {
				return context.Cause(ctx)
			}
		}
		c.Produce(ctx, &kgo.Record{Value: value}, acknowledged)
		*sent++
	}
	err := c.Flush(ctx)
	return cmp.Or(context.Cause(ctx), err)
}

// timeFor returns how long sending the bytes takes at p.Rate.
func (p Producer) timeFor(bytes int64) time.Duration {
	if p.Rate == 0 {
		return 0
	}
	return time.Duration(float64(bytes) / float64(p.Rate) * float64(time.Second))
}
