package handlerstest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/partition"
	"kaasd/internal/server"
	"kaasd/internal/storage"
	"kaasd/internal/storage/storagetest"
)

// MoveTime is the usual length of a move in tests. A move counts as recent for MoveWindow.
const (
	MoveTime   = 300 * time.Millisecond
	MoveWindow = 2 * time.Second // of package member
)

// FakeMove takes a log from this broker, 1, to a broker, which may be the same.
type FakeMove struct {
	start, end time.Time
	To         kafka.BrokerID
	arriving   bool // this broker loads the log
	Checkpoint bool // this broker remains the leader until end, and rejects appends
}

func (m FakeMove) running() bool { return !time.Now().Before(m.start) && time.Now().Before(m.end) }

// MovingCluster is a FakeRemote whose logs follow a schedule. Other logs stay on this broker.
type MovingCluster struct {
	*FakeRemote
	Moves   sync.Map      // FakeMove by cluster.LogID
	TopicID kafka.TopicID // of the topic "m", which has 20 partitions
}

// moveOf returns the zero value for a log without a move.
func (c *MovingCluster) moveOf(log cluster.LogID) FakeMove {
	stored, _ := c.Moves.Load(log)
	m, _ := stored.(FakeMove)
	return m
}

// WithMoves is like WithRemote, with a cluster in which the partitions of topic "m" can move.
func WithMoves(t *testing.T, test func(*testing.T, *Fixture, *MovingCluster), opts ...func(*Setup)) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
		c := &MovingCluster{FakeRemote: f}
		r.Cluster = c
		r.Partitions = partition.Open(c, r.Metadata, nil, zap.NewNop(), prometheus.NewRegistry())
		c.TopicID = r.Topic("m", 20).ID
		test(t, r, c)
	}, opts...)
}

// Move schedules a move of a partition of "m" to broker 2.
func (c *MovingCluster) Move(index int32, after, length time.Duration, options ...func(*FakeMove)) {
	start := time.Now().Add(after)
	m := FakeMove{start: start, end: start.Add(length), To: 2}
	for _, apply := range options {
		apply(&m)
	}
	c.Moves.Store(cluster.LogID{Topic: c.TopicID, Partition: index}, m)
}

// ToHere is an option of Move that makes this broker the partition's next leader.
func ToHere(m *FakeMove) {
	m.To = 1
	m.arriving = true
}

// Assignment implements request.Cluster.
func (c *MovingCluster) Assignment(topic kafka.TopicID, index int32) cluster.Assignment {
	switch m := c.moveOf(cluster.LogID{Topic: topic, Partition: index}); {
	case !m.end.IsZero() && !time.Now().Before(m.end):
		return cluster.Assignment{Leader: m.To, LeaderEpoch: 1}
	case m.running() && !m.Checkpoint:
		return cluster.Assignment{Leader: cluster.NoBroker, Replicas: []int32{1}}
	}
	return cluster.Assignment{Leader: 1}
}

// CoordinatorLog puts the key "a" into partition 0 of "m", "b" into partition 1, and so on.
func (c *MovingCluster) CoordinatorLog(_ cluster.CoordinatorType, key string) cluster.LogID {
	return cluster.LogID{Topic: c.TopicID, Partition: int32(key[0] - 'a')}
}

// Coordinator implements request.Cluster.
func (c *MovingCluster) Coordinator(t cluster.CoordinatorType, key string) (kafka.BrokerID, error) {
	leader := c.Assignment(c.TopicID, c.CoordinatorLog(t, key).Partition).Leader
	if leader == cluster.NoBroker {
		return leader, kafka.Errorf(kafka.CoordinatorNotAvailable, "moving")
	}
	return leader, nil
}

// Moving implements request.Cluster.
func (c *MovingCluster) Moving(log cluster.LogID) (moving, arriving bool) {
	m := c.moveOf(log)
	moving = m.running() && time.Since(m.start) < MoveWindow
	return moving, moving && m.arriving
}

// AwaitMoves implements request.Cluster.
func (c *MovingCluster) AwaitMoves(ctx context.Context, logs []cluster.LogID) {
	for _, log := range logs {
		if moving, _ := c.Moving(log); moving {
			m := c.moveOf(log)
			select {
			case <-time.After(min(time.Until(m.end), MoveWindow-time.Since(m.start))):
			case <-ctx.Done():
			}
		}
	}
}

var errMoved = kafka.Errorf(kafka.NotLeaderOrFollower, "not here")

// Open implements storage.Store.
func (c *MovingCluster) Open(tp kafka.TopicPartition, id kafka.TopicID, config storage.Config) (storage.Log, error) {
	if c.Assignment(id, tp.Partition).Leader != 1 {
		return nil, errMoved
	}
	log, err := c.Store.Open(tp, id, config)
	return movingLog{log, c, cluster.LogID{Topic: id, Partition: tp.Partition}}, err
}

type movingLog struct {
	storage.Log
	c  *MovingCluster
	id cluster.LogID
}

func (l movingLog) isHere() bool { return l.c.Assignment(l.id.Topic, l.id.Partition).Leader == 1 }

func (l movingLog) AppendWith(b record.Batch, now time.Time, o storage.AppendOptions) (storage.Appended, error) {
	if !l.isHere() || l.c.moveOf(l.id).running() {
		return storage.Appended{}, errMoved
	}
	return l.Log.AppendWith(b, now, o)
}

func (l movingLog) Read(ctx context.Context, r storage.Read) (storage.Slice, error) {
	if !l.isHere() {
		return storage.Slice{}, errMoved
	}
	return l.Log.Read(ctx, r)
}

// ProduceToMoving returns a request with one record for each of the partitions of "m".
func ProduceToMoving(partitions ...int32) *message.ProduceRequest {
	req := &message.ProduceRequest{Acks: -1, TimeoutMs: 30_000, TopicData: []message.ProduceTopic{{Name: "m"}}}
	for _, index := range partitions {
		entry := message.ProducePartition{Index: index, Records: codec.Records{Bytes: Batch("a")}}
		req.TopicData[0].PartitionData = append(req.TopicData[0].PartitionData, entry)
	}
	return req
}

// ProduceAll sends a Produce request and returns the whole response.
func (p *Peer) ProduceAll(req *message.ProduceRequest) (resp message.ProduceResponse) {
	p.T.Helper()
	p.Get(kafka.KeyProduce, 12, req, &resp)
	return resp
}

// Pipeline serves a request, and leaves its response pending.
func (p *Peer) Pipeline(req *message.ProduceRequest) (*server.Request, server.Response) {
	p.T.Helper()
	request := &server.Request{Frame: p.Frame(kafka.KeyProduce, 12, req), Received: time.Now()}
	resp, err := p.Session.Serve(p.Ctx, request)
	if err != nil {
		p.T.Fatal(err)
	}
	return request, resp
}

// WantHint checks that a partition was rejected with broker 2 as its new leader.
func WantHint(t *testing.T, code kafka.Code, hint *message.LeaderIDAndEpoch, endpoints []message.NodeEndpoint) {
	t.Helper()
	want := message.LeaderIDAndEpoch{LeaderID: 2, LeaderEpoch: 1}
	if code != kafka.NotLeaderOrFollower || hint == nil || *hint != want || len(endpoints) != 1 || endpoints[0].Host != "broker2" {
		t.Errorf("got %s with the hint %+v and %+v, want NOT_LEADER_OR_FOLLOWER and broker 2", code, hint, endpoints)
	}
}

// LeadersIn returns the leaders that Metadata lists for topic "m".
func (p *Peer) LeadersIn(req *message.MetadataRequest) (leaders []int32) {
	var resp message.MetadataResponse
	p.Get(kafka.KeyMetadata, 12, req, &resp)
	for _, t := range resp.Topics {
		for _, partition := range t.Partitions {
			if *t.Name == "m" {
				leaders = append(leaders, partition.LeaderID)
			}
		}
	}
	return leaders
}

// TwoBrokers is a cluster in which the other broker, 2, leads and coordinates
// everything.
type TwoBrokers struct{ request.Cluster }

func (TwoBrokers) Self() kafka.BrokerID { return 1 }

func (TwoBrokers) Brokers() []kafka.BrokerID { return []kafka.BrokerID{1, 2} }

func (TwoBrokers) Endpoint(broker kafka.BrokerID, local cluster.Endpoint) cluster.Endpoint {
	local.Host = fmt.Sprint("broker", broker)
	return local
}

// ClosedBacklog holds all requests until turn is closed.
type ClosedBacklog struct {
	Turn chan struct{}
	Open atomic.Int64 // requests that are not done
	Last turns.Tenant
}

// AdmitProduce implements request.Backlog.
func (b *ClosedBacklog) AdmitProduce(writer turns.Tenant, _ *turns.Flow, _ int) (<-chan struct{}, func()) {
	b.Last = writer
	b.Open.Add(1)
	return b.Turn, func() { b.Open.Add(-1) }
}

// NotServing is a broker that has lost its registration.
type NotServing struct{ request.Cluster }

func (NotServing) Serving() bool { return false }

// FakeRemote makes a fixture behave like broker 1 of a cluster of two.
type FakeRemote struct {
	TwoBrokers
	storage.Store

	Leader    kafka.BrokerID // of every partition
	CutOff    bool
	moves     []cluster.Move
	FullUntil time.Time     // end of the backpressure
	Cold      bool          // reads need a download, which takes a second
	Download  chan struct{} // nil until it starts
	Gap       bool          // reads find no records, as if compaction had removed them

	OffsetsDelay time.Duration
}

// WithRemote runs a test in virtual time, on a broker that has the topic "t".
func WithRemote(t *testing.T, commits storagetest.Fault, test func(*testing.T, *Fixture, *FakeRemote), opts ...func(*Setup)) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, opts...)
		f := &FakeRemote{TwoBrokers: TwoBrokers{r.Cluster}, Store: storagetest.NewFaultyStore(r.Store, commits), Leader: 1}
		r.Cluster, r.RemoteStore, r.Partitions = f, f, partition.Open(f, r.Metadata, nil, zap.NewNop(), prometheus.NewRegistry())
		r.Topic("t", 1)
		test(t, r, f)
		time.Sleep(time.Hour) // lets the commits end
	})
}

// Serving implements request.Cluster.
func (f *FakeRemote) Serving() bool { return !f.CutOff }

// Reassignments implements request.Cluster.
func (f *FakeRemote) Reassignments() []cluster.Move { return f.moves }

// Pinned implements request.Cluster.
func (f *FakeRemote) Pinned(kafka.TopicID, int32) bool { return len(f.moves) > 0 }

// Assignment implements request.Cluster.
func (f *FakeRemote) Assignment(kafka.TopicID, int32) cluster.Assignment {
	return cluster.Assignment{Leader: f.Leader}
}

// Reassign implements request.Cluster.
func (f *FakeRemote) Reassign(_ context.Context, targets map[cluster.LogID]kafka.BrokerID) error {
	f.moves = nil
	for log, to := range targets {
		if to != cluster.NoBroker {
			f.moves = append(f.moves, cluster.Move{Log: log, From: f.Leader, To: to})
		}
	}
	return nil
}

// WaitForCapacity implements request.RemoteStore.
func (f *FakeRemote) WaitForCapacity(ctx context.Context) error {
	if wait := time.Until(f.FullUntil); wait > 0 {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Open implements storage.Store.
func (f *FakeRemote) Open(tp kafka.TopicPartition, id kafka.TopicID, c storage.Config) (storage.Log, error) {
	if f.Leader != f.Self() {
		return nil, kafka.Errorf(kafka.NotLeaderOrFollower, "not here")
	}
	log, err := f.Store.Open(tp, id, c)
	return fakeRemoteLog{log, f}, err
}

type fakeRemoteLog struct {
	storage.Log
	remote *FakeRemote
}

func (l fakeRemoteLog) Read(ctx context.Context, r storage.Read) (storage.Slice, error) {
	f := l.remote
	select {
	case <-f.Download:
		f.Cold = false
	default:
	}
	if f.Gap {
		return storage.Slice{Offsets: l.Offsets()}, nil
	}
	if !f.Cold {
		return l.Log.Read(ctx, r)
	}
	if r.Miss == storage.MissLoad && f.Download == nil {
		f.Download = make(chan struct{})
		time.AfterFunc(time.Second, func() { close(f.Download) })
	}
	return storage.Slice{Offsets: l.Offsets(), Loading: f.Download}, nil
}

func (l fakeRemoteLog) Offsets() storage.Offsets {
	time.Sleep(l.remote.OffsetsDelay)
	return l.Log.Offsets()
}

func (l fakeRemoteLog) OffsetFor(ctx context.Context, timestamp int64) (storage.TimeOffset, error) {
	if l.remote.Cold {
		time.Sleep(time.Second)
	}
	return l.Log.OffsetFor(ctx, timestamp)
}

// DeleteRecords hangs, as it does while the object store is down.
func (fakeRemoteLog) DeleteRecords(ctx context.Context, _ int64) (int64, error) {
	<-ctx.Done()
	return 0, ctx.Err()
}
