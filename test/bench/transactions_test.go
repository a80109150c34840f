//go:build e2e

package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"kaasd/test/harness"
)

const (
	txnTopic      = "transactions"
	txnPartitions = 2
	txnProducers  = 16
)

// BenchmarkTransactions reports committed transactions per second for Kafka, and for
// kaasd under log.flush=os and the default. Each transaction writes 100 bytes to each
// of two shared partitions with protocol V2. A round takes a second per broker.
//
// Kafka delays a transaction that begins before the previous one has its markers. The
// benchmark lowers that backoff from 20 ms to 1 ms, so that it does not dominate, and
// keeps the retries in the broker, because the client would wait much longer.
//
// Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, in three rounds:
//
//	producers  kaasd  log.flush=os  Kafka 4.4.0, warm for only 25 s
//	1          719    1,699         263
//	16         3,182  5,173         947
func BenchmarkTransactions(b *testing.B) {
	kafka := harness.RunKafka(b, harness.ServerJVM, "add.partitions.to.txn.retry.backoff.ms=1", "add.partitions.to.txn.retry.backoff.max.ms=5000")
	brokers := map[string][]*kgo.Client{
		"kafka":         newTxnProducers(b, kafka.Address),
		"kaasd-os":      newTxnProducers(b, harness.RunBroker(b, "--log-flush=os").Address),
		"kaasd-default": newTxnProducers(b, harness.RunBroker(b).Address),
	}
	for _, producers := range brokers {
		commitRate(b, producers, time.Second) // connect and initialize
	}
	commitRate(b, brokers["kafka"], 25*time.Second) // warm up the JVM
	for _, n := range []int{1, txnProducers} {
		b.Run(fmt.Sprint("producers=", n), func(b *testing.B) {
			rates := map[string][]float64{}
			for b.Loop() {
				for name, producers := range brokers {
					rates[name] = append(rates[name], commitRate(b, producers[:n], time.Second))
				}
			}
			b.ReportMetric(0, "ns/op")
			for name := range rates {
				b.ReportMetric(median(rates[name]), name+"-txn/s")
			}
		})
	}
}

func newTxnProducers(b *testing.B, address string) (producers []*kgo.Client) {
	for range txnProducers {
		client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DisableClientMetrics(), kgo.TransactionalID(rand.Text()),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(), kgo.ProducerBatchCompression(kgo.NoCompression()),
			kgo.ConcurrentTransactionsBackoff(time.Millisecond), kgo.MetadataMinAge(10*time.Millisecond), kgo.ConnIdleTimeout(15*time.Minute))
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(client.Close)
		producers = append(producers, client)
	}
	if _, err := kadm.NewClient(producers[0]).CreateTopic(b.Context(), txnPartitions, 1, nil, txnTopic); err != nil {
		b.Fatal(err)
	}
	return producers
}

// commitRate runs the producers for d and returns their transactions per second.
func commitRate(b *testing.B, producers []*kgo.Client, d time.Duration) float64 {
	var g errgroup.Group
	var commits atomic.Int64
	start := time.Now()
	for _, producer := range producers {
		g.Go(func() (err error) {
			for ; err == nil && time.Since(start) < d; commits.Add(1) {
				err = commitOne(b.Context(), producer)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		b.Fatal(err)
	}
	return float64(commits.Load()) / time.Since(start).Seconds()
}

func commitOne(ctx context.Context, producer *kgo.Client) error {
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	produced := kgo.AbortingFirstErrPromise(producer)
	for p := range int32(txnPartitions) {
		producer.Produce(ctx, &kgo.Record{Topic: txnTopic, Partition: p, Value: make([]byte, 100)}, produced.Promise())
	}
	if err := producer.Flush(ctx); err != nil {
		return err
	}
	if err := produced.Err(); err != nil {
		return err
	}
	return producer.EndTransaction(ctx, kgo.TryCommit)
}
