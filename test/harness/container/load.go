package container

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec/record"
	"kaasd/internal/ctxtime"
	"kaasd/test/harness"
)

const (
	partitions = 8
	inFlight   = 5 // requests of a producer, as in Java
	// timedInFlight is more than a Timed producer sends during any pause.
	timedInFlight = 1 << 16
)

// Clients are equal connections with one client ID. They share the partitions of a topic. They send the
// same bytes again and again, so that one process can stand for many machines.
type Clients struct {
	ID          string
	Connections int
	Topic       string            // created unless it exists; the default is ID
	Configs     map[string]string // of the topic
	Batch       []byte            // what they produce, with acks=all
	FetchBytes  int32             // if set, they replay the topic instead, with this many bytes per request
	Pause       time.Duration     // mean time between the requests of a connection

	// Timed producers do not wait for their responses, so a pause of the broker counts for every request in it.
	Timed bool
}

// Result is what the Clients of one ID have got in a period.
type Result struct {
	Requests float64         // per second
	Bytes    float64         // of batches, per second
	Waits    []time.Duration // of the requests of Timed producers, sorted
	Err      error           // the first since the load began; its connection has ended
}

// Wait returns a quantile of Waits, or 0 if there are none.
func (r Result) Wait(quantile float64) time.Duration {
	if len(r.Waits) == 0 {
		return 0
	}
	return r.Waits[int(quantile*float64(len(r.Waits)-1))]
}

// Load is running Clients.
type Load struct {
	t       testing.TB
	tls     *tls.Config
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu         sync.Mutex
	results    map[string]*Result // sums since start, by client ID
	start, end time.Time          // of the measured period
	unanswered int                // Timed requests of that period
}

// StartLoad connects the clients to the leaders that the broker at address names. config is nil without
// TLS. The load runs until Stop, or until the test ends.
func StartLoad(t testing.TB, address string, config *tls.Config, all ...Clients) *Load {
	t.Helper()
	l := &Load{t: t, tls: config, results: map[string]*Result{}}
	l.ctx, l.cancel = context.WithCancel(t.Context())
	t.Cleanup(l.Stop)
	var connections []func()
	for _, c := range all {
		c.Topic = cmp.Or(c.Topic, c.ID)
		l.results[c.ID] = &Result{}
		var leaders []string
		harness.Eventually(t, func() (err error) {
			leaders, err = l.prepareTopic(address, c)
			return err
		})
		var frames [partitions][]byte
		for p := range frames {
			frames[p] = produceFrame(c, int32(p), c.Batch)
		}
		for i := range c.Connections {
			p := i % partitions
			connections = append(connections, func() { l.fail(c.ID, l.run(c, leaders[p], int32(p), frames[p])) })
		}
	}
	for _, run := range connections {
		l.running.Go(run)
	}
	return l
}

// Measure returns the results of the next period, by client ID. Call it once more first to warm up.
func (l *Load) Measure(length time.Duration) map[string]Result {
	l.mu.Lock()
	l.start = time.Now()
	l.end = l.start.Add(length)
	l.unanswered = 0
	for _, r := range l.results {
		*r = Result{Err: r.Err}
	}
	l.mu.Unlock()

	time.Sleep(length)
	results := map[string]Result{}
	harness.Eventually(l.t, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		failed := false
		for id, r := range l.results {
			waits := slices.Sorted(slices.Values(r.Waits))
			results[id] = Result{r.Requests / length.Seconds(), r.Bytes / length.Seconds(), waits, r.Err}
			failed = failed || r.Err != nil
		}
		if l.unanswered > 0 && !failed {
			return fmt.Errorf("%d timed requests have no response", l.unanswered)
		}
		return nil
	})
	return results
}

// Stop closes the connections.
func (l *Load) Stop() {
	l.cancel()
	l.running.Wait()
}

// measures reports whether at is in the measured period. The caller holds mu.
func (l *Load) measures(at time.Time) bool { return !at.Before(l.start) && at.Before(l.end) }

// noteRequest returns the time at which a request is sent.
func (l *Load) noteRequest(c Clients) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if c.Timed && l.measures(now) {
		l.unanswered++
	}
	return now
}

func (l *Load) noteResponse(c Clients, sent time.Time, bytes int) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.results[c.ID]
	if l.measures(now) {
		r.Requests++
		r.Bytes += float64(bytes)
	}
	if c.Timed && l.measures(sent) {
		l.unanswered--
		r.Waits = append(r.Waits, now.Sub(sent))
	}
}

func (l *Load) fail(id string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.results[id]; r.Err == nil && l.ctx.Err() == nil {
		r.Err = err
	}
}

func (l *Load) dial(address, clientID string) (*harness.Conn, error) {
	c, err := net.DialTimeout("tcp", address, harness.Timeout)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(l.ctx, func() { c.Close() })
	conn := harness.NewConn(c)
	if l.tls != nil {
		conn = harness.NewConn(tls.Client(c, l.tls))
	}
	conn.ClientID = &clientID
	return conn, nil
}

// prepareTopic creates the topic of c, writes a record to each partition, and returns the addresses of
// their leaders. It fails until those are elected.
func (l *Load) prepareTopic(address string, c Clients) (leaders []string, err error) {
	conn, err := l.dial(address, c.ID)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	topic := kmsg.CreateTopicsRequestTopic{Topic: c.Topic, NumPartitions: partitions, ReplicationFactor: -1}
	for name, value := range c.Configs {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	var created kmsg.CreateTopicsResponse
	create := kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	if err := conn.RoundTrip(&create, &created); err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(created.Topics[0].ErrorCode); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return nil, err
	}

	var metadata kmsg.MetadataResponse
	describe := kmsg.MetadataRequest{Version: 8, Topics: []kmsg.MetadataRequestTopic{{Topic: &c.Topic}}}
	if err := conn.RoundTrip(&describe, &metadata); err != nil {
		return nil, err
	}
	leaders = make([]string, partitions)
	for _, p := range metadata.Topics[0].Partitions {
		for _, b := range metadata.Brokers {
			if b.NodeID == p.Leader {
				leaders[p.Partition] = net.JoinHostPort(b.Host, fmt.Sprint(b.Port))
			}
		}
	}
	for p, leader := range leaders {
		if err := l.produceOnce(c, leader, int32(p)); err != nil {
			return nil, fmt.Errorf("partition %d of %s: %w", p, c.Topic, err)
		}
	}
	return leaders, nil
}

func (l *Load) produceOnce(c Clients, leader string, partition int32) error {
	conn, err := l.dial(leader, c.ID)
	if err != nil {
		return err
	}
	defer conn.Close()
	batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), []byte("key"), nil).Batch()
	return conn.Produce(produceFrame(c, partition, batch))
}

func produceFrame(c Clients, partition int32, batch []byte) []byte {
	return harness.Encode(&c.ID, &kmsg.ProduceRequest{
		Version: 8, Acks: -1, TimeoutMillis: 30_000,
		Topics: []kmsg.ProduceRequestTopic{{
			Topic: c.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}},
		}},
	})
}

// run serves one connection until it fails.
func (l *Load) run(c Clients, leader string, partition int32, frame []byte) error {
	conn, err := l.dial(leader, c.ID)
	if err != nil {
		return err
	}
	defer conn.Close()
	if c.FetchBytes > 0 {
		return l.replay(c, conn, partition)
	}
	return l.produce(c, conn, frame)
}

func (l *Load) pause(c Clients) {
	if c.Pause > 0 {
		ctxtime.Sleep(l.ctx, rand.N(2*c.Pause))
	}
}

func (l *Load) produce(c Clients, conn *harness.Conn, frame []byte) error {
	sent := make(chan time.Time, inFlight-1) // the reader holds one more
	if c.Timed {
		sent = make(chan time.Time, timedInFlight)
	}
	l.running.Go(func() {
		for {
			select {
			case sent <- l.noteRequest(c):
			case <-l.ctx.Done():
				close(sent)
				return
			}
			if _, err := conn.Write(frame); err != nil {
				return // the reader fails too
			}
			l.pause(c)
		}
	})
	for at := range sent {
		if err := conn.AwaitAck(); err != nil {
			return err
		}
		l.noteResponse(c, at, len(c.Batch))
	}
	return nil
}

// replay reads a partition again and again. Its pauses leave the response in the sockets, as a slow reader does.
func (l *Load) replay(c Clients, conn *harness.Conn, partition int32) error {
	from := []kmsg.FetchRequestTopicPartition{{Partition: partition, CurrentLeaderEpoch: -1, PartitionMaxBytes: c.FetchBytes}}
	req := kmsg.FetchRequest{
		Version: 11, ReplicaID: -1, MinBytes: 1, MaxBytes: c.FetchBytes, SessionEpoch: -1,
		Topics: []kmsg.FetchRequestTopic{{Topic: c.Topic, Partitions: from}},
	}
	for {
		if err := conn.Send(&req); err != nil {
			return err
		}
		l.pause(c)
		resp := kmsg.FetchResponse{Version: req.Version}
		if err := conn.Receive(&resp); err != nil {
			return err
		}
		if len(resp.Topics) == 0 { // throttled
			continue
		}
		fetched := resp.Topics[0].Partitions[0]
		if err := kerr.ErrorForCode(fetched.ErrorCode); err != nil {
			return err
		}
		l.noteResponse(c, time.Time{}, len(fetched.RecordBatches))
		rest := record.Batch(fetched.RecordBatches)
		for len(rest) >= record.HeaderSize && int64(len(rest)) >= rest.Size() {
			from[0].FetchOffset = rest.NextOffset()
			rest = rest[rest.Size():]
		}
		if from[0].FetchOffset >= fetched.HighWatermark {
			from[0].FetchOffset = fetched.LogStartOffset
		}
	}
}
