//go:build e2e

package cluster

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
)

const (
	streams     = 8 // partitions and connections, or concurrent requests to the store
	streamBytes = 128 * mib
	objectBytes = 8 * mib
	rangeBytes  = 4 * mib
)

// BenchmarkThroughput moves about 1 GiB through one broker, a single node with
// log.flush=always, and the bare store. The time and CPU of producing end with a clean
// stop, so they include the checkpoint of every byte.
func BenchmarkThroughput(b *testing.B) {
	batch := randomBatch(mib)
	megabytes := float64(len(batch)) * streams * streamBytes / mib / 1e6
	reportMedians(b, func() figures {
		c := harness.RunCluster(b, 1)
		defer c.Etcd.Close()
		defer c.MinIO.Kill()
		put, get := bareRates(b, c.MinIO)
		single := transfer(b, harness.RunSingleNode(b), batch)
		cluster := transfer(b, c.Nodes[0].Broker, batch)
		return figures{
			"produce-MB/s": megabytes / cluster.produce, "put-MB/s": put, "produce/put": megabytes / cluster.produce / put,
			"cpu-s/GB": 1000 * cluster.cpu / megabytes, "single-cpu-s/GB": 1000 * single.cpu / megabytes, "cpu/single": cluster.cpu / single.cpu,
			"recent-MB/s": megabytes / cluster.recent, "single-fetch-MB/s": megabytes / single.recent, "recent/single": single.recent / cluster.recent,
			"cold-MB/s": megabytes / cluster.cold, "get-MB/s": get, "cold/get": megabytes / cluster.cold / get,
		}
	})
}

// transferTimes are in seconds.
type transferTimes struct{ produce, cpu, recent, cold float64 }

// transfer produces and restarts the broker, reads those records, and then produces and
// reads as many again.
func transfer(b *testing.B, broker *harness.Broker, batch record.Batch) (t transferTimes) {
	const batches = streamBytes / mib
	records := batches * batch.NextOffset()
	produce := func(i int) error { return pipeline(broker.Address, 8, repeated(batch, i, batches)) }
	harness.CreateTopic(b, []string{broker.Address}, dataTopic, streams, nil)
	idle, err := broker.Usage()
	harness.Must(b, err)
	t.produce = seconds(b, streams, produce) + seconds(b, 1, func(int) error { return broker.Stop() })
	t.cpu = (broker.TotalCPU() - idle.CPU).Seconds()

	harness.Must(b, broker.Start())
	defer broker.Kill()
	awaitLeaders(b, broker.Address, 1)
	t.cold = seconds(b, streams, func(i int) error { return fetchRange(broker.Address, i, 0, records) })

	seconds(b, streams, produce)
	awaitIdle(b, broker)
	t.recent = seconds(b, streams, func(i int) error { return fetchRange(broker.Address, i, records, 2*records) })
	return t
}

// awaitIdle waits until the broker has finished the checkpoints that are due.
func awaitIdle(b *testing.B, broker *harness.Broker) {
	for previous := time.Duration(0); ; time.Sleep(time.Second) {
		usage, err := broker.Usage()
		harness.Must(b, err)
		if usage.CPU-previous < 20*time.Millisecond {
			return
		}
		previous = usage.CPU
	}
}

// fetchRange reads the offsets from start to end.
func fetchRange(address string, partition int, start, end int64) error {
	c, err := harness.Dial(address, harness.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	for offset := start; offset < end; {
		fetched, err := c.Fetch(dataTopic, int32(partition), offset)
		if err != nil {
			return err
		}
		if len(fetched.RecordBatches) > 0 {
			offset = record.Batch(fetched.RecordBatches).NextOffset() // only one batch fits
		}
	}
	return nil
}

// bareRates returns the MB/s of whole PUTs and of ranged GETs.
func bareRates(b *testing.B, store *harness.MinIO) (put, get float64) {
	const megabytes = streams * streamBytes / 1e6
	data := randomBytes(objectBytes)
	name := func(stream, position int) string { return fmt.Sprint(stream, "-", position/objectBytes) }
	put = megabytes / seconds(b, streams, func(i int) (err error) {
		for at := 0; at < streamBytes && err == nil; at += objectBytes {
			err = bareRequest(b, store, http.MethodPut, name(i, at), data, nil)
		}
		return err
	})
	get = megabytes / seconds(b, streams, func(i int) (err error) {
		for at := 0; at < streamBytes && err == nil; at += rangeBytes {
			header := http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", at%objectBytes, at%objectBytes+rangeBytes-1)}}
			err = bareRequest(b, store, http.MethodGet, name(i, at), nil, header)
		}
		return err
	})
	return put, get
}
