package demo

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/internal/cli/client"
)

const (
	recordSize = 8 << 10
	batchSize  = 64 << 10
	// maxBuffered is small because the final flush is throttled too.
	maxBuffered = 64
	// maxUnthrottledBytes bounds the disk space of a user without a quota.
	maxUnthrottledBytes = 200 << 20
)

// user is a client of the demo and its measurements.
type user struct {
	name, password string
	topic          string
	source         string  // of the quota: base, override, observed or empty
	limit          float64 // bytes per second; 0 without an enforced quota
	observed       float64 // bytes per second of an observed quota, or 0

	acked   atomic.Int64 // records
	fetched int64        // records
	meter   meter
}

func newUser(name, source string, limit float64) *user {
	return &user{name: name, password: rand.Text(), topic: "demo-" + name, source: source, limit: limit}
}

func (u *user) dial(ctx context.Context, address string, opts ...kgo.Opt) (*client.Cluster, error) {
	auth := scram.Auth{User: u.name, Pass: u.password}
	defaults := []kgo.Opt{kgo.ClientID("kaasd-demo"), kgo.SASL(auth.AsSha512Mechanism())}
	return client.Dial(ctx, address, append(defaults, opts...)...)
}

func (u *user) createTopic(ctx context.Context, address string, configs map[string]*string) error {
	c, err := u.dial(ctx, address)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.CreateTopic(ctx, client.Topic{Name: u.topic, Partitions: 1, Replicas: 1}, configs)
}

// produce sends records as fast as the broker accepts them.
func (u *user) produce(ctx context.Context, address string, duration time.Duration) error {
	c, err := u.dial(ctx, address, kgo.WithHooks(&u.meter), kgo.DefaultProduceTopic(u.topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(batchSize), kgo.MaxBufferedRecords(maxBuffered))
	if err != nil {
		return err
	}
	defer c.Close()
	value := make([]byte, recordSize)
	rand.Read(value)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	for start := time.Now(); time.Since(start) < duration && ctx.Err() == nil; {
		if u.limit == 0 && u.acked.Load()*recordSize >= maxUnthrottledBytes {
			break
		}
		c.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				cancel(fmt.Errorf("produce as %s: %w", u.name, err))
				return
			}
			u.acked.Add(1)
		})
	}
	err = c.Flush(ctx)
	return cmp.Or(context.Cause(ctx), err)
}

// consume reads the topic until it has seen every acknowledged record.
func (u *user) consume(ctx context.Context, address string) error {
	c, err := u.dial(ctx, address, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{u.topic: {0: kgo.NewOffset().AtStart()}}))
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for u.fetched < u.acked.Load() {
		fetches := c.PollFetches(ctx)
		u.fetched += int64(fetches.NumRecords())
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("fetch as %s after %d of %d records: %w", u.name, u.fetched, u.acked.Load(), err)
		}
	}
	return nil
}
