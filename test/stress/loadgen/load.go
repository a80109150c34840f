package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"

	"golang.org/x/sync/errgroup"
)

const (
	// Non-flexible versions, which identify topics by name.
	produceVersion  = 8
	fetchVersion    = 11
	createVersion   = 4
	metadataVersion = 7

	minBytes  = 128
	fillBatch = 16 << 10 // batch size used to populate partitions

	// grace is the extra time to await in-flight Produce responses, which are already
	// charged. Fetch gets none: it is charged on response, and a connection due several
	// responses in a row would stop after the first.
	grace = 200 * time.Millisecond
)

// work is the request that a connection repeats.
type work struct {
	frame []byte
	// charge extracts the charged amount and the throttle from a response.
	charge func(payload []byte) (charged int, throttle time.Duration, err error)
}

// loadReport is the JSON result of the produce, fetch and request modes.
type loadReport struct {
	Buckets []report `json:"buckets"`
}

// runLoad runs all clients concurrently and checks each bucket.
func runLoad(o options) (any, error) {
	entries, err := o.gather()
	if err != nil {
		return nil, err
	}
	var got loadReport
	for i, b := range o.buckets {
		r, e := summarize(entries[i], len(b.clients)*o.connections, o.limit, o.burst)
		if !o.reconnect {
			e = errors.Join(e, checkMuted(entries[i], len(b.clients)*o.connections))
		}
		r.Bucket = b.name
		got.Buckets = append(got.Buckets, r)
		if e = errors.Join(e, o.check(r)); e != nil {
			err = errors.Join(err, fmt.Errorf("bucket %s: %w", b.name, e))
		}
	}
	return got, err
}

// check verifies that a report is within the tolerances.
func (o options) check(r report) error {
	if o.limit > 0 && math.Abs(r.ErrorPercent) > o.tolerance {
		return fmt.Errorf("rate of %.0f/s deviates by %+.2f%% from the limit of %.0f", r.Rate, r.ErrorPercent, o.limit)
	}
	if o.burst > 0 && math.Abs(r.AccountingPercent) > o.accountingTolerance {
		return fmt.Errorf("total charge deviates by %+.3f%% from the expected total", r.AccountingPercent)
	}
	return nil
}

// worker is a connection with its bucket and partition.
type worker struct {
	*conn
	bucket, number int // number is the connection's index within the bucket
	partition      int32
}

// gather runs all workers and returns their entries by bucket.
func (o options) gather() ([][]entry, error) {
	if o.mode != "request" {
		if err := prepare(o); err != nil {
			return nil, err
		}
	}
	workers, err := o.connect()
	defer func() {
		for _, s := range workers {
			s.Close()
		}
	}()
	if err != nil {
		return nil, err
	}
	perWorker := make([][]entry, len(workers))
	start := time.Now()
	var all errgroup.Group
	for i, s := range workers {
		all.Go(func() error {
			w, err := o.work(s)
			if err == nil {
				perWorker[i], err = o.run(s, w, start)
			}
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return nil, err
	}
	entries := make([][]entry, len(o.buckets))
	for i, s := range workers {
		entries[s.bucket] = append(entries[s.bucket], perWorker[i]...)
	}
	return entries, nil
}

// connect opens the connections of all clients.
func (o options) connect() ([]worker, error) {
	var workers []worker
	for i, b := range o.buckets {
		for n := range len(b.clients) * o.connections {
			p, err := o.dial(b.clients[n%len(b.clients)].forConnection(n))
			if err != nil {
				return workers, err
			}
			workers = append(workers, worker{conn: p, bucket: i, number: n, partition: int32(len(workers) % o.partitions)})
		}
	}
	return workers, nil
}

// run repeats a request for the configured duration.
func (o options) run(s worker, w work, start time.Time) ([]entry, error) {
	var entries []entry
	end := start.Add(o.duration)
	s.SetDeadline(end.Add(o.grace()))
	for time.Now().Before(end) {
		sent := time.Since(start)
		if err := s.send(w.frame); err != nil {
			return entries, ignoreDeadline(err)
		}
		payload, err := s.ReceiveFrame()
		if err != nil {
			return entries, ignoreDeadline(err)
		}
		at := time.Since(start)
		charged, throttle, err := w.charge(payload)
		if err != nil {
			return nil, err
		}
		e := entry{connection: s.number, sent: sent, at: at, throttle: throttle, charged: charged}
		if o.mode == "produce" && !o.reconnect {
			e.debt = throttle
		}
		entries = append(entries, e)
		if o.reconnect {
			s.Close()
			if s.conn, err = o.dial(s.client); err != nil {
				return nil, err
			}
			defer s.Close()
			s.SetDeadline(end.Add(o.grace()))
		}
		if o.obey {
			time.Sleep(min(throttle, time.Until(end)))
		}
	}
	return entries, nil
}

func (o options) grace() time.Duration {
	if o.mode == "fetch" {
		return 0
	}
	return grace
}

// ignoreDeadline drops the timeout that a muted connection hits at the end of the run.
func ignoreDeadline(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return fmt.Errorf("broker closed the connection: %w", err)
}

func (o options) work(s worker) (work, error) {
	switch o.mode {
	case "fetch":
		return o.fetch(s.client, s.partition)
	case "request":
		return o.request(s.client)
	}
	return o.produce(s.client, s.partition, o.bytes)
}

// request builds a Metadata request without topics. Each response counts as one unit.
func (o options) request(c client) (work, error) {
	frame, err := c.encode(kafka.KeyMetadata, metadataVersion, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{}})
	return work{frame, func(payload []byte) (int, time.Duration, error) {
		var got message.MetadataResponse
		err := decode(kafka.KeyMetadata, metadataVersion, payload, &got)
		return 1, millis(got.ThrottleTimeMs), err
	}}, err
}

// produce builds a one-batch Produce request, charged by request size.
func (o options) produce(c client, partition int32, size int) (work, error) {
	frame, err := c.encode(kafka.KeyProduce, produceVersion, &message.ProduceRequest{
		Acks: int16(o.acks), TimeoutMs: 30_000,
		TopicData: []message.ProduceTopic{{Name: o.topic, PartitionData: []message.ProducePartition{
			{Index: partition, Records: codec.Records{Bytes: batch(size)}},
		}}},
	})
	return work{frame, func(payload []byte) (int, time.Duration, error) {
		var got message.ProduceResponse
		if err := decode(kafka.KeyProduce, produceVersion, payload, &got); err != nil {
			return 0, 0, err
		}
		for _, t := range got.Responses {
			for _, p := range t.PartitionResponses {
				if p.ErrorCode != kafka.NoError {
					return 0, 0, fmt.Errorf("produce to %s-%d: %v", o.topic, p.Index, p.ErrorCode)
				}
			}
		}
		return len(frame) - 4, millis(got.ThrottleTimeMs), nil
	}}, err
}

// batch returns a batch of about size bytes.
func batch(size int) []byte {
	const overhead = record.HeaderSize + 16 // batch header and record framing
	value := make([]byte, max(size-overhead, 1))
	return record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, value).Batch()
}

// fetch builds a Fetch request for offset 0, charged by response size.
func (o options) fetch(c client, partition int32) (work, error) {
	frame, err := c.encode(kafka.KeyFetch, fetchVersion, &message.FetchRequest{
		ReplicaID: -1, MaxWaitMs: 500, MinBytes: 1, MaxBytes: int32(o.bytes), SessionEpoch: -1,
		Topics: []message.FetchTopic{{Topic: o.topic, Partitions: []message.FetchPartition{
			{Partition: partition, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, LogStartOffset: -1, PartitionMaxBytes: int32(o.bytes)},
		}}},
	})
	return work{frame, func(payload []byte) (int, time.Duration, error) {
		var got message.FetchResponse
		if err := decode(kafka.KeyFetch, fetchVersion, payload, &got); err != nil {
			return 0, 0, err
		}
		if got.ErrorCode != kafka.NoError {
			return 0, 0, fmt.Errorf("fetch: %v", got.ErrorCode)
		}
		for _, t := range got.Responses {
			for _, p := range t.Partitions {
				if p.ErrorCode != kafka.NoError {
					return 0, 0, fmt.Errorf("fetch from %s-%d: %v", o.topic, p.PartitionIndex, p.ErrorCode)
				}
			}
		}
		charged := len(payload)
		if len(got.Responses) == 0 && got.ThrottleTimeMs > 0 {
			charged = 0
		}
		return charged, millis(got.ThrottleTimeMs), nil
	}}, err
}

func millis(ms int32) time.Duration { return time.Duration(ms) * time.Millisecond }

// prepare creates the topic and writes to each partition, which provides data to fetch
// and warms up the log.
func prepare(o options) error {
	p, err := o.dial(o.admin)
	if err != nil {
		return err
	}
	defer p.Close()
	var created message.CreateTopicsResponse
	if err := p.call(kafka.KeyCreateTopics, createVersion, &message.CreateTopicsRequest{
		Topics:    []message.CreateTopicsTopic{{Name: o.topic, NumPartitions: int32(o.partitions), ReplicationFactor: 1}},
		TimeoutMs: 30_000,
	}, &created); err != nil {
		return fmt.Errorf("create topic %s: %w", o.topic, err)
	}
	for _, t := range created.Topics {
		if t.ErrorCode != kafka.NoError && t.ErrorCode != kafka.TopicAlreadyExists {
			return fmt.Errorf("create topic %s: %v", t.Name, t.ErrorCode)
		}
	}
	for partition := range o.partitions {
		if err := o.fill(p, int32(partition)); err != nil {
			return err
		}
	}
	return nil
}

// fill writes one response's worth of data in fetch mode, and one small batch otherwise.
func (o options) fill(p *conn, partition int32) error {
	want := o.bytes
	if o.mode != "fetch" {
		want = minBytes
	}
	w, err := o.produce(p.client, partition, min(fillBatch, want))
	for have := 0; err == nil && have < want; have += fillBatch {
		if err = p.send(w.frame); err != nil {
			break
		}
		var payload []byte
		if payload, err = p.ReceiveFrame(); err == nil {
			_, _, err = w.charge(payload)
		}
	}
	if err != nil {
		return fmt.Errorf("fill %s-%d: %w", o.topic, partition, err)
	}
	return nil
}
