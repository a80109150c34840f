//go:build e2e

package bench

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// BenchmarkCompactionSpeed reports the stored MB that one cleaner thread compacts per
// second. The log has 2 million records with 500,000 random keys.
//
// Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, in three rounds:
// 101 MB/s uncompressed and 23 MB/s of lz4. Kafka 4.4.0 cleans 60 and 14.
func BenchmarkCompactionSpeed(b *testing.B) {
	kaasd := harness.RunBroker(b, "--log-cleaner-backoff-ms=10")
	kafka := harness.RunKafka(b, harness.ServerJVM, "log.cleaner.backoff.ms=10", "log.segment.delete.delay.ms=0")
	for name, codec := range map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "lz4": kgo.Lz4Compression()} {
		b.Run(name, func(b *testing.B) {
			round := func(broker *harness.Process, address, dataDir string) float64 {
				random := rand.New(rand.NewPCG(1, 2))
				log := newDirtyLog(b, address, dataDir, codec, 2e6, func(int) *kgo.Record {
					value := fmt.Sprintf(`{"order":"%016x","status":"shipped","currency":"EUR","warehouse":"north-1","express":false}`, random.Uint64())
					return kgo.KeyStringRecord(fmt.Sprint("key-", random.IntN(5e5)), value)
				})
				defer log.remove()
				size := log.size()
				return float64(size) / 1e6 / log.compact(broker).Seconds()
			}
			theirs := func() float64 { return round(kafka.Process, kafka.Address, kafka.DataDir) }
			theirs() // warm up the JVM
			compare(b, "MB/s", func() float64 { return round(kaasd.Process, kaasd.Address, kaasd.DataDir) }, theirs)
		})
	}
}

// BenchmarkCompactionMemory compacts 10 million keys, a tenth of them written twice,
// under memory.limit=256MiB.
func BenchmarkCompactionMemory(b *testing.B) {
	const keys, records, limit = 10_000_000, 11_000_000, 256 << 20
	for b.Loop() {
		kaasd := harness.RunBroker(b, "--log-cleaner-backoff-ms=10", "--memory-limit=256MiB")
		log := newDirtyLog(b, kaasd.Address, kaasd.DataDir, kgo.NoCompression(), records, func(i int) *kgo.Record {
			return kgo.KeyStringRecord(fmt.Sprint("key-", i%keys), "value")
		})
		took := log.compact(kaasd.Process)
		usage, err := kaasd.Usage()
		check(b, err)
		if left := log.count(); left != keys || usage.PeakResident > limit {
			b.Errorf("%d records remain at a peak of %d bytes, want %d within %d", left, usage.PeakResident, keys, limit)
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(took.Seconds(), "seconds")
		b.ReportMetric(float64(usage.PeakResident>>20), "peak-MiB")
		b.ReportMetric(harness.Metrics(b, kaasd.HTTP)["kaasd_log_cleaner_passes_total"], "passes")
		log.remove()
	}
}

// dirtyLog is a topic of one partition whose first records are in sealed segments.
type dirtyLog struct {
	b              *testing.B
	client         *kgo.Client
	dataDir, topic string
	records        int
}

func newDirtyLog(b *testing.B, address, dataDir string, codec kgo.CompressionCodec, records int, record func(int) *kgo.Record) *dirtyLog {
	topic := fmt.Sprint("dirty", rand.Uint64())
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(codec),
		kgo.ProducerBatchMaxBytes(64<<10), kgo.MetadataMinAge(100*time.Millisecond))
	check(b, err)
	_, err = kadm.NewClient(client).CreateTopic(b.Context(), 1, 1, map[string]*string{"segment.ms": new("1200000")}, topic)
	check(b, err)
	var result kgo.FirstErrPromise
	for i := range records {
		client.Produce(b.Context(), record(i), result.Promise())
	}
	check(b, result.Err())
	roll := &kgo.Record{Key: []byte("roll"), Timestamp: time.Now().Add(30 * time.Minute)}
	check(b, client.ProduceSync(b.Context(), roll).FirstErr())
	syscall.Sync()
	return &dirtyLog{b, client, dataDir, topic, records}
}

func (l *dirtyLog) size() int64 {
	info, err := os.Stat(filepath.Join(l.dataDir, l.topic+"-0", "00000000000000000000.log"))
	check(l.b, err)
	return info.Size()
}

// compact enables compaction and returns the time from the response until the
// cleaner's checkpoint reaches the active segment.
func (l *dirtyLog) compact(broker *harness.Process) time.Duration {
	_, err := kadm.NewClient(l.client).AlterTopicConfigs(l.b.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, l.topic)
	check(l.b, err)
	for began := time.Now(); time.Since(began) < 15*time.Minute; time.Sleep(5 * time.Millisecond) {
		ours, _ := os.ReadFile(filepath.Join(l.dataDir, l.topic+"-0", "cleaner-checkpoint"))
		theirs, _ := os.ReadFile(filepath.Join(l.dataDir, "cleaner-offset-checkpoint"))
		if strings.HasPrefix(string(ours), fmt.Sprint(l.records, " ")) || strings.Contains(string(theirs), fmt.Sprint(l.topic, " 0 ", l.records)) {
			return time.Since(began)
		}
	}
	l.b.Fatalf("compaction did not finish:\n%s", broker.Output())
	return 0
}

// count returns the number of records in the sealed segments.
func (l *dirtyLog) count() (n int) {
	l.client.AddConsumeTopics(l.topic)
	for {
		fetches := l.client.PollFetches(l.b.Context())
		check(l.b, fetches.Err())
		for r := range fetches.RecordsAll() {
			if r.Offset == int64(l.records) {
				return n
			}
			n++
		}
	}
}

func (l *dirtyLog) remove() {
	defer l.client.Close()
	_, err := kadm.NewClient(l.client).DeleteTopic(l.b.Context(), l.topic)
	check(l.b, err)
}
