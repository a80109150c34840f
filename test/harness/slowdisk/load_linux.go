package slowdisk

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
	"kaasd/internal/ctxtime"
	"kaasd/test/harness"
)

// The teams. Each has a client ID, a pool and a topic of its name.
const (
	Quiet  = "quiet"
	Busy   = "busy"
	Second = "second"
)

// Durable is another topic of the quiet team, with flush.messages=1.
const Durable = "durable"

const (
	connections     = 8 // of a busy team
	busyBatchBytes  = 250_000
	quietPartitions = 4
)

// PoolFlags returns the flags of "kaasd start" that make each team a tenant without limits.
func PoolFlags(t testing.TB) []string {
	const policy = `version: 1
pools: [{name: quiet, client_ids: [quiet]}, {name: busy, client_ids: [busy]}, {name: second, client_ids: [second]}]
`
	name := filepath.Join(t.TempDir(), "policy.yaml")
	harness.Must(t, os.WriteFile(name, []byte(policy), 0o600))
	return []string{"--quota-model", "kafka", "--quota-policy-file", name}
}

// Teams is a quiet team and its neighbors on one broker. Each neighbor asks for twice the disk.
type Teams struct {
	Address    string
	Partitions int32    // of each neighbor
	Writers    []string // Busy, Second, or both
	Replay     bool     // Busy reads what Fill has written
	DiskSpeed  int      // bytes per second; 0 means BytesPerSecond
}

// demand returns the bytes per second that a neighbor asks for.
func (teams Teams) demand() int { return 2 * cmp.Or(teams.DiskSpeed, BytesPerSecond) }

// CreateTopics returns when every partition has stored a record.
func (teams Teams) CreateTopics(t testing.TB) {
	conn := teams.dial(t, Quiet)
	defer conn.Close()
	configs := map[string]map[string]*string{Durable: {"flush.messages": new("1")}}
	for topic, partitions := range map[string]int32{Quiet: quietPartitions, Durable: 1, Busy: teams.Partitions, Second: teams.Partitions} {
		harness.CreateTopic(t, []string{teams.Address}, topic, partitions, configs[topic])
		for p := range partitions {
			harness.Eventually(t, func() error { return produce(conn, topic, p, nil) })
		}
	}
}

// Fill writes more than Busy can replay from a slowed disk in the given time.
func (teams Teams) Fill(t testing.TB, length time.Duration) {
	conn := teams.dial(t, Busy)
	defer conn.Close()
	for i := range int32(length.Seconds() * float64(teams.demand()) / busyBatchBytes) {
		harness.Must(t, produce(conn, Busy, i%connections, make([]byte, busyBatchBytes)))
	}
}

func (teams Teams) dial(t testing.TB, team string) *harness.Conn {
	conn, err := harness.Dial(teams.Address, time.Hour)
	harness.Must(t, err)
	conn.ClientID = &team
	return conn
}

func produce(conn *harness.Conn, topic string, partition int32, value []byte) error {
	batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, value).Batch()
	return conn.Produce(ProduceFrame(conn, topic, partition, batch))
}

// ProduceFrame returns a request with the client ID of conn, which decides its team.
func ProduceFrame(conn *harness.Conn, topic string, partition int32, batch []byte) []byte {
	return harness.Encode(conn.ClientID, &kmsg.ProduceRequest{
		Version: 8, Acks: -1, TimeoutMillis: 30_000,
		Topics: []kmsg.ProduceRequestTopic{{
			Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}},
		}},
	})
}

// Response describes one successful request.
type Response struct {
	At    time.Time
	Wait  time.Duration
	Bytes int

	mark int // 0 for a fetch
}

// Load is the running clients of Teams.
type Load struct {
	teams   Teams
	ctx     context.Context
	cancel  context.CancelFunc
	clients errgroup.Group

	mu        sync.Mutex
	responses map[string][]Response // by topic
}

// Start starts the clients.
func (teams Teams) Start(t testing.TB) *Load {
	l := &Load{teams: teams, responses: map[string][]Response{}}
	l.ctx, l.cancel = context.WithCancel(t.Context())
	l.repeat(t, Quiet, Quiet, 20*time.Millisecond, write(Quiet, 1000, 0, 1, quietPartitions))
	l.repeat(t, Quiet, Durable, 100*time.Millisecond, write(Durable, 0, 0, 1, 1))
	for i := range int32(connections) {
		for _, team := range teams.Writers {
			l.repeat(t, team, team, 0, write(team, busyBatchBytes, i, connections, teams.Partitions))
		}
		if teams.Replay {
			l.repeat(t, Busy, Busy, 0, replay(i))
		}
	}
	return l
}

// Stop closes the connections, and returns the responses by topic. It fails the test if a client had an error.
func (l *Load) Stop(t testing.TB) map[string][]Response {
	l.cancel()
	harness.Must(t, l.clients.Wait())
	return l.responses
}

type request func(*harness.Conn) (Response, error)

// repeat sends requests on a new connection, at most at its part of twice the disk.
func (l *Load) repeat(t testing.TB, team, topic string, pause time.Duration, send request) {
	conn := l.teams.dial(t, team)
	context.AfterFunc(l.ctx, func() { conn.Close() })
	l.clients.Go(func() error {
		for due := time.Now(); ctxtime.Sleep(l.ctx, max(pause, time.Until(due))); {
			start := time.Now()
			r, err := send(conn)
			if l.ctx.Err() != nil {
				break
			}
			if err != nil {
				return err
			}
			r.At = time.Now()
			r.Wait = r.At.Sub(start)
			due = due.Add(time.Duration(r.Bytes) * connections * time.Second / time.Duration(l.teams.demand()))
			l.mu.Lock()
			l.responses[topic] = append(l.responses[topic], r)
			l.mu.Unlock()
		}
		return nil
	})
}

var lastMark atomic.Int32

// write appends a marked record to every step-th partition in turn.
func write(topic string, size int, partition, step, partitions int32) request {
	zeros := make([]byte, size, size+len(mark(0)))
	return func(conn *harness.Conn) (Response, error) {
		r := Response{Bytes: size, mark: int(lastMark.Add(1))}
		partition = (partition + step) % partitions
		return r, produce(conn, topic, partition, append(zeros, mark(r.mark)...))
	}
}

func replay(partition int32) request {
	var offset int64
	return func(conn *harness.Conn) (r Response, err error) {
		fetched, err := conn.Fetch(Busy, partition, offset)
		rest := record.Batch(fetched.RecordBatches)
		for len(rest) >= record.HeaderSize && int64(len(rest)) >= rest.Size() {
			offset = rest.NextOffset()
			r.Bytes += int(rest.Size())
			rest = rest[rest.Size():]
		}
		return r, err
	}
}

// LongestDelay waits until the records of the responses have reached the disk, and returns the
// longest time from an acknowledgement until then.
func (d *Disk) LongestDelay(responses []Response) (longest time.Duration) {
	arrived := d.arrivals()
	deadline := time.Now().Add(harness.Timeout)
	for _, r := range responses {
		for r.mark != 0 && arrived[r.mark].IsZero() {
			if time.Now().After(deadline) {
				d.t.Fatalf("a record is not on the disk %v after its acknowledgement", time.Since(r.At))
			}
			time.Sleep(500 * time.Millisecond)
			arrived = d.arrivals()
		}
		longest = max(longest, arrived[r.mark].Sub(r.At))
	}
	return longest
}
