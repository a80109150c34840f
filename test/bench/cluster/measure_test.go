//go:build e2e

package cluster

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
)

const (
	kib       = 1 << 10
	mib       = 1 << 20
	dataTopic = "data"
)

// figures holds the results of one round by unit.
type figures map[string]float64

// reportMedians runs the rounds of a benchmark.
func reportMedians(b *testing.B, round func() figures) {
	all := map[string][]float64{}
	for b.Loop() {
		for unit, value := range round() {
			all[unit] = append(all[unit], value)
		}
	}
	b.ReportMetric(0, "ns/op")
	for unit, values := range all {
		b.ReportMetric(middle(values), unit)
	}
}

func middle(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// seconds runs n calls of work concurrently and returns how long they took.
func seconds(b *testing.B, n int, work func(i int) error) float64 {
	b.Helper()
	var g errgroup.Group
	start := time.Now()
	for i := range n {
		g.Go(func() error { return work(i) })
	}
	harness.Must(b, g.Wait())
	return time.Since(start).Seconds()
}

func randomBytes(n int) []byte {
	data := make([]byte, n)
	rand.Read(data)
	return data
}

// randomBatch returns an uncompressed batch of 1,000-byte records, of about size bytes.
func randomBatch(size int) record.Batch {
	builder := record.NewBuilder(record.None)
	for range size / kib {
		builder.Add(time.Now().UnixMilli(), nil, randomBytes(1000))
	}
	return builder.Batch()
}

// pipeline sends the frames that next returns over one connection, until it returns nil.
// It keeps up to window requests in flight.
func pipeline(address string, window int, next func(n int) []byte) error {
	c, err := harness.Dial(address, time.Hour)
	if err != nil {
		return err
	}
	defer c.Close()
	for n, inFlight := 0, 0; ; n++ {
		frame := next(n)
		if frame != nil {
			inFlight++
			_, err = c.Write(frame)
		}
		for ; err == nil && (inFlight == window || frame == nil && inFlight > 0); inFlight-- {
			err = c.AwaitAck()
		}
		if err != nil || frame == nil {
			return err
		}
	}
}

// repeated returns a source for pipeline that produces a batch count times.
func repeated(batch []byte, partition, count int) func(int) []byte {
	frame := harness.ProduceFrame(harness.Timeout, batch, dataTopic, int32(partition))
	return func(n int) []byte {
		if n == count {
			return nil
		}
		return frame
	}
}

var bareClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}

// bareRequest sends a presigned request to the store, so the client hashes nothing.
func bareRequest(b *testing.B, store *harness.MinIO, method, name string, body []byte, header http.Header) error {
	url, err := store.Client.Presign(b.Context(), method, store.Bucket, "bare/"+name, time.Hour, nil)
	if err != nil {
		return err
	}
	req, err := http.NewRequest(method, url.String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = header
	resp, err := bareClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s", method, name, resp.Status)
	}
	// The wrapper hides the ReadFrom of io.Discard, whose small buffer would limit the rate.
	_, err = io.CopyBuffer(struct{ io.Writer }{io.Discard}, resp.Body, make([]byte, min(resp.ContentLength, 256*kib)+2))
	return err
}
