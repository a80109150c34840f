//go:build e2e

package cluster

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"kaasd/test/harness"
)

// load is a set of clients that run together and time their operations.
type load struct {
	b       *testing.B
	running context.Context
	cancel  func()
	workers *errgroup.Group
	clients []*kgo.Client

	mu       sync.Mutex
	from, to time.Time            // of the measurement
	millis   map[string][]float64 // by operation
}

func newLoad(b *testing.B) *load {
	ctx, cancel := context.WithCancel(b.Context())
	l := &load{b: b, cancel: cancel, millis: map[string][]float64{}}
	l.workers, l.running = errgroup.WithContext(ctx)
	return l
}

// client returns an idempotent client with acks=all that neither lingers nor compresses.
func (l *load) client(options ...kgo.Opt) *kgo.Client {
	defaults := []kgo.Opt{
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.DisableClientMetrics(),
	}
	client, err := kgo.NewClient(append(defaults, options...)...)
	harness.Must(l.b, err)
	l.clients = append(l.clients, client)
	return client
}

// repeat starts a worker that calls step until the load stops.
func (l *load) repeat(step func() error) {
	l.workers.Go(func() error {
		for l.running.Err() == nil {
			if err := step(); err != nil && l.running.Err() == nil {
				return err
			}
		}
		return nil
	})
}

// every calls step at a random point of each period. Fixed points could stay in phase with
// the broker's uploads.
func (l *load) every(period time.Duration, step func() error) {
	next := time.Now()
	l.repeat(func() error {
		time.Sleep(time.Until(next.Add(rand.N(period))))
		next = next.Add(period)
		return step()
	})
}

// done records an operation that began during the measurement.
func (l *load) done(operation string, began time.Time) {
	took := time.Since(began)
	l.mu.Lock()
	defer l.mu.Unlock()
	if began.After(l.from) && began.Before(l.to) {
		l.millis[operation] = append(l.millis[operation], 1000*took.Seconds())
	}
}

// stream sends a record of 200 bytes in each period without waiting, and consumes them. It
// times the operations "ack" and "delivery", both from the call of Produce.
func (l *load) stream(topic string, period time.Duration, options ...kgo.Opt) {
	producer := l.client(options...)
	consumer := l.client(append(options, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))...)
	origin := time.Now()
	send := func(acknowledged func(error)) {
		began := time.Now()
		value := make([]byte, 200)
		binary.BigEndian.PutUint64(value, uint64(began.Sub(origin)))
		producer.Produce(context.Background(), &kgo.Record{Topic: topic, Value: value}, func(_ *kgo.Record, err error) {
			if err == nil {
				l.done("ack", began)
			}
			acknowledged(err)
		})
	}
	first := make(chan error)
	send(func(err error) { first <- err })
	harness.Must(l.b, <-first)

	l.every(period, func() error {
		send(func(err error) {
			if err != nil {
				l.b.Error(err)
			}
		})
		return nil
	})
	l.repeat(func() error {
		fetches := consumer.PollFetches(l.running)
		fetches.EachRecord(func(r *kgo.Record) {
			l.done("delivery", origin.Add(time.Duration(binary.BigEndian.Uint64(r.Value))))
		})
		return fetches.Err()
	})
}

// measure times the operations that begin within length, waits for them, and stops the load.
func (l *load) measure(length time.Duration) {
	const longestStall = time.Second // of the model
	l.mu.Lock()
	l.from = time.Now()
	l.to = l.from.Add(length)
	l.mu.Unlock()
	time.Sleep(length + longestStall)
	l.cancel()
	harness.Must(l.b, l.workers.Wait())
	for _, client := range l.clients {
		harness.Must(l.b, client.Flush(l.b.Context()))
		client.Close()
	}
}

// percentile returns milliseconds. Call it after measure.
func (l *load) percentile(operation string, p int) float64 {
	values := slices.Sorted(slices.Values(l.millis[operation]))
	if len(values) == 0 {
		l.b.Fatalf("no %s was measured", operation)
	}
	return values[len(values)*p/100]
}
