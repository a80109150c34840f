package workload

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"kaasd/test/harness"
)

const (
	idempotentTopic    = "idempotent" // has no transactions, so it is consumed at the high watermark
	transactionalTopic = "transactional"
	compactedTopic     = "compacted"
	partitionsPerTopic = 4

	// updatesPerKey is small, so that later writes do not hide a lost or resurrected key.
	updatesPerKey = 4
	retryDelay    = 100 * time.Millisecond
)

// The names of the producers.
const (
	idempotentProducer = "idempotent"
	v1Producer         = "transactions-v1"
	v2Producer         = "transactions-v2" // KIP-890
	endProducer        = "end"             // writes the last record of each partition
)

// Topics lists the topics that Start creates.
var Topics = []string{idempotentTopic, transactionalTopic, compactedTopic}

func allPartitions() (all []partition) {
	for _, topic := range Topics {
		for index := range int32(partitionsPerTopic) {
			all = append(all, partition{topic, index})
		}
	}
	return all
}

// Workload is a set of running clients and their history.
type Workload struct {
	seeds     []string
	tuning    []kgo.Opt
	topicIDs  map[string]kadm.TopicID
	cancel    context.CancelFunc
	clients   sync.WaitGroup
	finishing atomic.Bool  // producers stop once they know the result of all their writes
	producing atomic.Int32 // producers that have not stopped
	forgotten atomic.Int32 // calls of ForgetTransactionalIDs

	mu sync.Mutex
	history
	written   map[partition]int
	newest    map[string]int   // the highest consumed ID, by producer and by partition name
	lastError map[string]error // by client; explains a lack of progress
	failure   error            // the first error that no fault may cause
}

// Start is StartWithDefaults for faults that make a broker hang, drop its packets or lose its topics. With
// the defaults, a client would wait 20 s for each such broker, and give up on a topic after four attempts.
func Start(t testing.TB, seeds []string) *Workload {
	t.Helper()
	return start(t, seeds,
		kgo.MetadataMinAge(retryDelay), kgo.MetadataMaxAge(5*time.Second), kgo.UnknownTopicRetries(-1),
		kgo.RequestTimeoutOverhead(2*time.Second), kgo.ProduceRequestTimeout(3*time.Second), kgo.FetchMaxWait(500*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryDelay }), kgo.ProducerLinger(0), kgo.DisableClientMetrics())
}

// StartWithDefaults creates the topics and runs the clients until Finish, Abandon or the end of the
// test. They have franz-go's default timeouts and backoffs.
func StartWithDefaults(t testing.TB, seeds []string) *Workload {
	t.Helper()
	return start(t, seeds)
}

func start(t testing.TB, seeds []string, tuning ...kgo.Opt) *Workload {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	w := &Workload{
		seeds: seeds, tuning: tuning, topicIDs: map[string]kadm.TopicID{}, cancel: cancel,
		written: map[partition]int{}, newest: map[string]int{}, lastError: map[string]error{},
	}
	t.Cleanup(w.Abandon)

	configs := map[string]map[string]*string{compactedTopic: {"cleanup.policy": new("compact"), "max.compaction.lag.ms": new("2000")}}
	for _, topic := range Topics {
		w.topicIDs[topic] = harness.CreateTopic(t, seeds, topic, partitionsPerTopic, configs[topic])
	}

	w.startProducer(func() { w.produce(ctx) })
	w.startProducer(func() { w.transact(ctx, v1Producer, kgo.MaxVersions(kversion.V3_7_0())) })
	w.startProducer(func() { w.transact(ctx, v2Producer) })
	w.clients.Go(func() { w.consume(ctx) })
	return w
}

func (w *Workload) startProducer(run func()) {
	w.producing.Add(1)
	w.clients.Go(func() {
		defer w.producing.Add(-1)
		run()
	})
}

// connect returns a client that reports data loss instead of recovering from it.
func (w *Workload) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(slices.Concat([]kgo.Opt{
		kgo.SeedBrokers(w.seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.StopProducerOnDataLossDetected(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NoResetOffset().AtStart()),
	}, w.tuning, options)...)
	if err != nil {
		panic(err) // the options are invalid
	}
	return client
}

// note records an error that a fault may cause.
func (w *Workload) note(client string, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastError[client] = fmt.Errorf("%s: %w", time.Now().Format(time.TimeOnly), err)
}

// fail records an error that fails the test.
func (w *Workload) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failure == nil {
		w.failure = err
	}
}

// await polls check, with mu held, until it returns nil.
func (w *Workload) await(t testing.TB, check func() error) {
	t.Helper()
	harness.Eventually(t, func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		harness.Must(t, w.failure)
		if err := check(); err != nil {
			return fmt.Errorf("%w; last client errors: %v", err, w.lastError)
		}
		return nil
	})
}

// A Mark divides the records into those produced before and after a point in time.
type Mark int

// Mark returns the mark for the present.
func (w *Workload) Mark() Mark {
	w.mu.Lock()
	defer w.mu.Unlock()
	return Mark(len(w.writes))
}

// AwaitProgress waits until new records of every producer and every partition have
// been consumed.
func (w *Workload) AwaitProgress(t testing.TB) {
	t.Helper()
	w.awaitConsumed(t, w.Mark(), idempotentProducer, v1Producer, v2Producer)
}

func (w *Workload) awaitConsumed(t testing.TB, since Mark, producers ...string) {
	t.Helper()
	sources := producers
	for _, p := range allPartitions() {
		sources = append(sources, p.String())
	}
	w.await(t, func() error {
		var stalled []string
		for _, source := range sources {
			if id, ok := w.newest[source]; !ok || id < int(since) {
				stalled = append(stalled, source)
			}
		}
		if len(stalled) > 0 {
			return fmt.Errorf("no new record of %v was consumed", stalled)
		}
		return nil
	})
}

// Finish stops the producers and waits until the consumer has read everything.
func (w *Workload) Finish(t testing.TB) {
	t.Helper()
	w.finishing.Store(true)
	w.await(t, func() error {
		if n := w.producing.Load(); n > 0 {
			return fmt.Errorf("%d producers have not finished", n)
		}
		return nil
	})
	end := w.Mark()
	w.writeEnds(t)
	w.awaitConsumed(t, end)
	w.Abandon()
}

// Abandon stops all clients at once.
func (w *Workload) Abandon() {
	w.cancel()
	w.clients.Wait()
}

// Verify reads all partitions and fails the test for any violation. It follows Finish
// and may be repeated.
func (w *Workload) Verify(t testing.TB) {
	t.Helper()
	final := w.readAll(t)
	harness.Must(t, w.check(final))
	outcomes := map[outcome]int{}
	for _, txn := range w.transactions {
		outcomes[txn.outcome]++
	}
	t.Logf("%d records written, %d consumed, %d left after compaction; transactions: %d committed, %d aborted, %d unknown to the producer",
		len(w.writes), len(w.consumed), len(final), outcomes[committed], outcomes[aborted], outcomes[unknown])
}

// ForgetTransactionalIDs announces that the cluster will forget the transactional IDs.
// The clients that are running may then get INVALID_PRODUCER_ID_MAPPING.
func (w *Workload) ForgetTransactionalIDs() { w.forgotten.Add(1) }
