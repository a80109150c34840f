//go:build e2e

package compare

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// corpus is JSON text that is larger than any batch, so no batch repeats a record.
var corpus = func() (text []byte) {
	for random := rand.New(rand.NewPCG(1, 2)); len(text) < 2<<20; {
		text = fmt.Appendf(text, `{"order":"%016x","customer":%d,"status":"shipped","currency":"EUR","amount":%.2f}`,
			random.Uint64(), random.IntN(1e6), 1000*random.Float64())
	}
	return text
}()

// value returns the value of the nth record.
func value(n, size int) []byte { return corpus[n*size%(len(corpus)-size):][:size] }

// franzProduce saturates an idempotent franz-go producer.
func franzProduce(size int, options ...kgo.Opt) load {
	return func(ctx context.Context, t *target, length time.Duration) (sample, error) {
		client, err := t.newClient(append([]kgo.Opt{
			kgo.DefaultProduceTopic(t.topic), kgo.ProducerBatchCompression(kgo.NoCompression()),
			kgo.ProducerLinger(5 * time.Millisecond), kgo.MaxBufferedRecords(20_000), kgo.RecordPartitioner(kgo.StickyPartitioner()),
		}, options...)...)
		if err != nil {
			return sample{}, err
		}
		defer client.Close()
		failed := client.ProduceSync(ctx, &kgo.Record{}).FirstErr()
		done := func(_ *kgo.Record, err error) { failed = cmp.Or(failed, err) } // callbacks are serial
		var latencies []time.Duration
		n, start := 0, time.Now()
		for ; time.Since(start) < length && int64(n*size) < *maxMB*1e6; n++ {
			for range 15 { // every 16th record is timed
				client.Produce(ctx, &kgo.Record{Value: value(n, size)}, done)
				n++
			}
			sent := time.Now()
			client.Produce(ctx, &kgo.Record{Value: value(n, size)}, func(r *kgo.Record, err error) {
				done(r, err)
				latencies = append(latencies, time.Since(sent))
			})
		}
		if err := client.Flush(ctx); err != nil {
			return sample{}, err
		}
		return sample{bytes: int64(n * size), elapsed: time.Since(start), p99: p99(latencies)}, failed
	}
}

// endToEnd produces one record at a time and waits until a consumer has it, like
// kafka-e2e-latency.sh.
func endToEnd(ctx context.Context, t *target, length time.Duration) (sample, error) {
	client, err := t.newClient(kgo.DefaultProduceTopic(t.topic), kgo.ConsumeTopics(t.topic), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return sample{}, err
	}
	defer client.Close()
	err = client.PollFetches(ctx).Err() // the record of createTopic
	var latencies []time.Duration
	start := time.Now()
	for n := 0; err == nil && time.Since(start) < length; n++ {
		sent := time.Now()
		if err = client.ProduceSync(ctx, &kgo.Record{Value: value(n, recordBytes)}).FirstErr(); err == nil {
			err = client.PollFetches(ctx).Err()
		}
		latencies = append(latencies, time.Since(sent))
	}
	return sample{bytes: int64(len(latencies) * recordBytes), elapsed: time.Since(start), p99: p99(latencies)}, err
}

// fixedRecords is the size of a round for tools that take a count instead of a time.
func fixedRecords(length time.Duration) int64 {
	return min(int64(200_000*length.Seconds()), *maxMB*1e6/recordBytes)
}

// javaTool runs one of Kafka's tools and returns the numbers that pattern captures.
func (t *target) javaTool(ctx context.Context, class, pattern string, args ...string) ([]float64, error) {
	common := []string{"-cp", harness.KafkaClassPath(), "org.apache.kafka.tools." + class, "--bootstrap-server", t.address, "--topic", t.topic}
	out, err := exec.CommandContext(ctx, "java", slices.Concat(harness.QuickJVM, common, args)...).CombinedOutput()
	match := regexp.MustCompile(pattern).FindStringSubmatch(string(out))
	if err != nil || match == nil {
		return nil, fmt.Errorf("%s printed no complete result (%v): %.2000s", class, err, out)
	}
	numbers := make([]float64, len(match)-1)
	for i := range numbers {
		if numbers[i], err = strconv.ParseFloat(match[i+1], 64); err != nil {
			return nil, err
		}
	}
	return numbers, nil
}

func javaProduce(ctx context.Context, t *target, length time.Duration) (sample, error) {
	records := fixedRecords(length) / 2
	got, err := t.javaTool(ctx, "ProducerPerformance", fmt.Sprint(records, ` records sent, ([\d.]+) records/sec.* (\d+) ms 99th`),
		"--num-records", fmt.Sprint(records), "--record-size", fmt.Sprint(recordBytes), "--throughput", "-1")
	if err != nil {
		return sample{}, err
	}
	return sample{bytes: records * recordBytes, elapsed: time.Duration(float64(records) / got[0] * 1e9), p99: time.Duration(got[1] * 1e6)}, nil
}

func javaConsume(ctx context.Context, t *target, _ time.Duration) (sample, error) {
	const columns = `, (\d+), [\d.]+, \d+, (\d+), ` // records, records/s, rebalance ms, fetch ms
	got, err := t.javaTool(ctx, "ConsumerPerformance", columns, "--num-records", fmt.Sprint(t.filled))
	if err != nil {
		return sample{}, err
	}
	if int64(got[0]) < t.filled {
		return sample{}, fmt.Errorf("consumed %v of %d records", got[0], t.filled)
	}
	return sample{bytes: t.filled * recordBytes, elapsed: time.Duration(got[1] * 1e6)}, nil
}

// kcat times a run of kcat that transfers the given number of records.
func (t *target) kcat(ctx context.Context, records int64, input io.Reader, args ...string) (sample, error) {
	cmd := exec.CommandContext(ctx, "kcat", append([]string{"-b", t.address, "-t", t.topic, "-c", fmt.Sprint(records)}, args...)...)
	cmd.Stdin = input
	start := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return sample{}, fmt.Errorf("kcat: %w: %.2000s", err, out)
	}
	return sample{bytes: records * recordBytes, elapsed: time.Since(start)}, nil
}

func kcatProduce(ctx context.Context, t *target, length time.Duration) (sample, error) {
	const lines = 1000
	block := bytes.Repeat(fmt.Appendf(nil, "%s\n", value(0, recordBytes)), lines)
	blocks := make([]io.Reader, max(1, fixedRecords(length)/lines))
	for i := range blocks {
		blocks[i] = bytes.NewReader(block)
	}
	return t.kcat(ctx, int64(len(blocks)*lines), io.MultiReader(blocks...), "-P")
}

func kcatConsume(ctx context.Context, t *target, _ time.Duration) (sample, error) {
	return t.kcat(ctx, t.filled, nil, "-C", "-q", "-o", "1", "-f", "")
}

// kcatGroup reads the topic as the only member of a new consumer group.
func kcatGroup(ctx context.Context, t *target, _ time.Duration) (sample, error) {
	group := fmt.Sprint("bench-", time.Now().UnixNano())
	return t.kcat(ctx, t.filled, nil, "-G", group, "-q", "-X", "auto.offset.reset=earliest", "-f", "", t.topic)
}
