package handlers

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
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
	"kaasd/internal/partition"
	"kaasd/internal/server"
	"kaasd/internal/storage"
	"kaasd/internal/storage/storagetest"
)

const (
	moveTime   = 300 * time.Millisecond
	moveWindow = 2 * time.Second // of package member
)

// fakeMove takes a log from this broker, 1, to a broker, which may be the same.
type fakeMove struct {
	start, end time.Time
	to         kafka.BrokerID
	arriving   bool // this broker loads the log
	checkpoint bool // this broker remains the leader until end, and rejects appends
}

func (m fakeMove) running() bool { return !time.Now().Before(m.start) && time.Now().Before(m.end) }

// movingCluster is a fakeRemote whose logs follow a schedule. Other logs stay on this broker.
type movingCluster struct {
	*fakeRemote
	moves sync.Map      // fakeMove by cluster.LogID
	id    kafka.TopicID // of the topic "m", which has 20 partitions
}

// moveOf returns the zero value for a log without a move.
func (c *movingCluster) moveOf(log cluster.LogID) fakeMove {
	stored, _ := c.moves.Load(log)
	m, _ := stored.(fakeMove)
	return m
}

func withMoves(t *testing.T, test func(*testing.T, *fixture, *movingCluster), opts ...func(*setup)) {
	withRemote(t, storagetest.Fault{}, func(t *testing.T, r *fixture, f *fakeRemote) {
		c := &movingCluster{fakeRemote: f}
		r.Cluster = c
		r.Partitions = partition.Open(c, r.Metadata, nil, zap.NewNop(), prometheus.NewRegistry())
		c.id = r.topic("m", 20).ID
		test(t, r, c)
	}, opts...)
}

// move schedules a move of a partition of "m" to broker 2.
func (c *movingCluster) move(index int32, after, length time.Duration, options ...func(*fakeMove)) {
	start := time.Now().Add(after)
	m := fakeMove{start: start, end: start.Add(length), to: 2}
	for _, apply := range options {
		apply(&m)
	}
	c.moves.Store(cluster.LogID{Topic: c.id, Partition: index}, m)
}

func inCheckpoint(m *fakeMove) { m.checkpoint = true }

func thatFails(m *fakeMove) { m.to = 1 }

func toHere(m *fakeMove) {
	m.to = 1
	m.arriving = true
}

func (c *movingCluster) Assignment(topic kafka.TopicID, index int32) cluster.Assignment {
	switch m := c.moveOf(cluster.LogID{Topic: topic, Partition: index}); {
	case !m.end.IsZero() && !time.Now().Before(m.end):
		return cluster.Assignment{Leader: m.to, LeaderEpoch: 1}
	case m.running() && !m.checkpoint:
		return cluster.Assignment{Leader: cluster.NoBroker, Replicas: []int32{1}}
	}
	return cluster.Assignment{Leader: 1}
}

// CoordinatorLog puts the key "a" into partition 0 of "m", "b" into partition 1, and so on.
func (c *movingCluster) CoordinatorLog(_ cluster.CoordinatorType, key string) cluster.LogID {
	return cluster.LogID{Topic: c.id, Partition: int32(key[0] - 'a')}
}

func (c *movingCluster) Coordinator(t cluster.CoordinatorType, key string) (kafka.BrokerID, error) {
	leader := c.Assignment(c.id, c.CoordinatorLog(t, key).Partition).Leader
	if leader == cluster.NoBroker {
		return leader, kafka.Errorf(kafka.CoordinatorNotAvailable, "moving")
	}
	return leader, nil
}

func (c *movingCluster) Moving(log cluster.LogID) (moving, arriving bool) {
	m := c.moveOf(log)
	moving = m.running() && time.Since(m.start) < moveWindow
	return moving, moving && m.arriving
}

func (c *movingCluster) AwaitMoves(ctx context.Context, logs []cluster.LogID) {
	for _, log := range logs {
		if moving, _ := c.Moving(log); moving {
			m := c.moveOf(log)
			select {
			case <-time.After(min(time.Until(m.end), moveWindow-time.Since(m.start))):
			case <-ctx.Done():
			}
		}
	}
}

var errMoved = kafka.Errorf(kafka.NotLeaderOrFollower, "not here")

func (c *movingCluster) Open(tp kafka.TopicPartition, id kafka.TopicID, config storage.Config) (storage.Log, error) {
	if c.Assignment(id, tp.Partition).Leader != 1 {
		return nil, errMoved
	}
	log, err := c.Store.Open(tp, id, config)
	return movingLog{log, c, cluster.LogID{Topic: id, Partition: tp.Partition}}, err
}

type movingLog struct {
	storage.Log
	c  *movingCluster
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

func (r *fixture) endOfMoving(index int32) int64 {
	t, _ := r.Metadata.Image().Topic("m")
	offsets, _ := r.Partitions.Offsets(t.ID, index)
	return offsets.End
}

// produceToMoving returns a request with one record for each of the partitions of "m".
func produceToMoving(partitions ...int32) *message.ProduceRequest {
	req := &message.ProduceRequest{Acks: -1, TimeoutMs: 30_000, TopicData: []message.ProduceTopic{{Name: "m"}}}
	for _, index := range partitions {
		entry := message.ProducePartition{Index: index, Records: codec.Records{Bytes: batch("a")}}
		req.TopicData[0].PartitionData = append(req.TopicData[0].PartitionData, entry)
	}
	return req
}

func (p *peer) produceAll(req *message.ProduceRequest) (resp message.ProduceResponse) {
	p.t.Helper()
	p.get(kafka.KeyProduce, 12, req, &resp)
	return resp
}

// pipeline serves a request, and leaves its response pending.
func (p *peer) pipeline(req *message.ProduceRequest) (*server.Request, server.Response) {
	p.t.Helper()
	request := &server.Request{Frame: p.frame(kafka.KeyProduce, 12, req), Received: time.Now()}
	resp, err := p.session.Serve(p.ctx, request)
	if err != nil {
		p.t.Fatal(err)
	}
	return request, resp
}

func wantDuration(t *testing.T, want time.Duration, f func()) {
	t.Helper()
	start := time.Now()
	f()
	if got := time.Since(start); got != want {
		t.Errorf("the request took %v, want %v", got, want)
	}
}

func wantHint(t *testing.T, code kafka.Code, hint *message.LeaderIDAndEpoch, endpoints []message.NodeEndpoint) {
	t.Helper()
	want := message.LeaderIDAndEpoch{LeaderID: 2, LeaderEpoch: 1}
	if code != kafka.NotLeaderOrFollower || hint == nil || *hint != want || len(endpoints) != 1 || endpoints[0].Host != "broker2" {
		t.Errorf("got %s with the hint %+v and %+v, want NOT_LEADER_OR_FOLLOWER and broker 2", code, hint, endpoints)
	}
}

func TestRejectedProduceNamesTheSuccessor(t *testing.T) {
	for name, phase := range map[string]func(*fakeMove){"last checkpoint": inCheckpoint, "load": func(*fakeMove) {}} {
		t.Run(name, func(t *testing.T) {
			withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
				c.move(0, 0, moveTime, phase)
				c.move(1, 0, moveTime/2, phase)
				var resp message.ProduceResponse
				wantDuration(t, moveTime, func() { resp = r.connect(plainListener).produceAll(produceToMoving(0, 1, 2)) })
				got := resp.Responses[0].PartitionResponses
				for _, moved := range got[:2] {
					wantHint(t, moved.ErrorCode, moved.CurrentLeader, resp.NodeEndpoints)
				}
				if got[2].ErrorCode != kafka.NoError {
					t.Errorf("got %s for the partition that stays", got[2].ErrorCode)
				}
			})
		})
	}
}

func TestRejectedTransactionalBatchNamesTheSuccessor(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		p := r.connect(plainListener)
		var producer message.InitProducerIdResponse
		p.get(kafka.KeyInitProducerID, 5, &message.InitProducerIdRequest{
			TransactionalID: new("tx"), ProducerID: -1, ProducerEpoch: -1, TransactionTimeoutMs: 60_000,
		}, &producer)
		b := record.NewBuilder(record.None).Producer(producer.ProducerID, producer.ProducerEpoch, 0).Transactional()
		req := produceTo("m", kafka.TopicID{}, 0, -1, b.Add(time.Now().UnixMilli(), nil, nil).Batch())
		req.TransactionalID = new("tx")
		c.move(0, 0, moveTime, inCheckpoint)
		resp := p.produceAll(req)
		got := resp.Responses[0].PartitionResponses[0]
		wantHint(t, got.ErrorCode, got.CurrentLeader, resp.NodeEndpoints)
	})
}

func TestHeldRejectionDelaysNoAppendAndKeepsNoFrame(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.move(0, 0, moveTime)
		p := r.connect(plainListener)
		wantDuration(t, 0, func() {
			request, resp := p.pipeline(produceToMoving(0, 1))
			if resp.Ready != nil || resp.Wait == nil || resp.Alone || resp.Work != 0 {
				t.Errorf("got a frame of %d bytes and %+v, want a pipelined response without a frame or work", len(request.Frame), resp)
			}
			p.pipeline(produceToMoving(1))
		})
		if got := r.endOfMoving(1); got != 2 {
			t.Errorf("the partition that stays has %d records, want 2", got)
		}
	})
}

func TestHeldRejectionWaitsForTheOtherBatches(t *testing.T) {
	const commitTime = 2 * moveTime
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.Store = storagetest.NewFaultyStore(c.Store, storagetest.Fault{Delay: commitTime})
		c.move(0, 0, moveTime)
		wantDuration(t, commitTime, func() { r.connect(plainListener).produceAll(produceToMoving(0, 1)) })
	})
}

// The producer has no idempotence.
func TestNoBatchPassesAHeldRejection(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.move(0, 0, moveTime, inCheckpoint, thatFails)
		p := r.connect(plainListener)
		_, first := p.pipeline(produceToMoving(0))
		if err := first.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		got := p.produceAll(produceToMoving(0, 1)).Responses[0].PartitionResponses
		if got[0].ErrorCode != kafka.NotLeaderOrFollower || got[1].ErrorCode != kafka.NoError || !p.last.Close {
			t.Errorf("got %+v and close=%v, want a rejection of partition 0 and a closed connection", got, p.last.Close)
		}
		if got := r.connect(plainListener).produce(12, "m", kafka.TopicID{}, batch("a")); got.ErrorCode != kafka.NoError || got.BaseOffset != 0 {
			t.Errorf("got %+v for the retry, want offset 0", got)
		}
	})
}

// Partitions 1 and 2 have been loading for too long to be awaited. Their rejections are held all the same.
func TestNoBatchPassesARejectionThatAnotherMoveHolds(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.move(0, 0, time.Second)
		c.move(1, -moveWindow, moveWindow+moveTime, toHere)
		c.move(2, -moveWindow, moveWindow+moveTime, toHere)
		p := r.connect(plainListener)
		p.pipeline(produceToMoving(0, 1))
		p.pipeline(produceToMoving(2))
		time.Sleep(moveTime)
		_, resp := p.pipeline(produceToMoving(1, 2))
		if got := r.endOfMoving(1) + r.endOfMoving(2); got != 0 || !resp.Close {
			t.Errorf("got %d records and close=%v, want none and a closed connection", got, resp.Close)
		}
	})
}

func TestLogThatReturnsAcceptsBatchesOfTheSameConnection(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.move(0, 0, moveTime)
		p := r.connect(plainListener)
		p.produceAll(produceToMoving(0))
		synctest.Wait()
		c.moves.Clear()
		if got := p.produce(12, "m", kafka.TopicID{}, batch("a")); got.ErrorCode != kafka.NoError || p.last.Close {
			t.Errorf("got %+v and close=%v, want success", got, p.last.Close)
		}
	})
}

func TestLogThatReturnsAcceptsTheBatchAfterARetriedOne(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		p := r.connect(plainListener)
		send := func(p *peer, producer int64, sequence int32) kafka.Code {
			return p.produce(12, "m", kafka.TopicID{}, sequenced(producer, sequence)).ErrorCode
		}
		c.move(0, 0, moveTime)
		send(p, 1, 0)
		send(p, 2, 0)
		synctest.Wait()
		c.moves.Clear()
		send(r.connect(plainListener), 1, 0) // stands for the retry on the other broker
		if retried, other := send(p, 1, 1), send(p, 2, 1); retried != kafka.NoError || other != kafka.NotLeaderOrFollower {
			t.Errorf("got %s after a retried batch and %s after a missing one, want NONE and NOT_LEADER_OR_FOLLOWER", retried, other)
		}
	})
}

func TestLoadingBrokerAppendsAfterTheLoad(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		backlog := &closedBacklog{}
		r.Backlog = backlog
		c.move(0, 0, moveTime, toHere)
		c.move(1, 0, moveTime, toHere)
		time.AfterFunc(moveTime/2, func() {
			if got := r.endOfMoving(2); got != 1 || backlog.open.Load() != 0 {
				t.Errorf("during the wait, got %d records in the loaded partition and %d admitted requests, want 1 and 0", got, backlog.open.Load())
			}
		})
		p := r.connect(plainListener)
		var resp message.ProduceResponse
		wantDuration(t, moveTime, func() { resp = p.produceAll(produceToMoving(0, 1, 2, 0)) })
		for i, want := range []int64{0, 0, 0, 1} {
			if got := resp.Responses[0].PartitionResponses[i]; got.ErrorCode != kafka.NoError || got.BaseOffset != want {
				t.Errorf("entry %d: got %+v, want offset %d", i, got, want)
			}
		}
		if p.last.Work != 0 {
			t.Errorf("got %v of request time, want none", p.last.Work)
		}
	})
}

func TestNoBatchPassesOneThatGaveUpOnALoad(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.move(0, 0, moveWindow+moveTime, toHere)
		p := r.connect(plainListener)
		wantDuration(t, moveWindow, func() { p.produceAll(produceToMoving(0)) })
		time.Sleep(moveTime)
		if p.produceAll(produceToMoving(0)); r.endOfMoving(0) != 0 || !p.last.Close {
			t.Errorf("got %d records and close=%v, want none and a closed connection", r.endOfMoving(0), p.last.Close)
		}
	})
}

func TestProduceIsHeldNoLongerThanItAllows(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.move(0, 0, time.Hour)
		p, req := r.connect(plainListener), produceToMoving(0)
		req.TimeoutMs = 100
		wantDuration(t, 50*time.Millisecond, func() { p.produceAll(req) })
		c.move(1, 0, moveTime, toHere)
		early := produceToMoving(1)
		early.TimeoutMs = 100
		wantDuration(t, 50*time.Millisecond, func() {
			if got := r.connect(plainListener).produceAll(early).Responses[0].PartitionResponses[0]; got.ErrorCode != kafka.NotLeaderOrFollower {
				t.Errorf("got %s from a slow load, want NOT_LEADER_OR_FOLLOWER", got.ErrorCode)
			}
		})
		req.Acks = 0
		wantDuration(t, 0, func() { p.send(kafka.KeyProduce, 12, req) })
		if !p.last.Close {
			t.Error("the connection stays open after a rejection with acks=0")
		}
	})
}

func fetchFromMoving(id kafka.TopicID, partitions ...int32) *message.FetchRequest {
	req := fetchFrom("", id, partitions[0], 0)
	for _, index := range partitions[1:] {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, fetchFrom("", id, index, 0).Topics[0].Partitions...)
	}
	return req
}

func TestRejectedFetchNamesTheSuccessor(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.move(0, 0, moveTime)
		c.move(1, moveTime/2, moveTime)
		p := r.connect(plainListener)
		var resp message.FetchResponse
		wantDuration(t, moveTime*3/2, func() { p.get(kafka.KeyFetch, 16, fetchFromMoving(c.id, 0, 1, 2), &resp) })
		for _, got := range resp.Responses[0].Partitions[:2] {
			wantHint(t, got.ErrorCode, got.CurrentLeader, resp.NodeEndpoints)
		}
		if p.last.Work != 0 {
			t.Errorf("got %v of request time, want none", p.last.Work)
		}
	})
}

func TestFetchWithRecordsIsNotHeld(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.move(0, 0, moveTime)
		time.AfterFunc(moveTime/3, func() { r.connect(plainListener).produceAll(produceToMoving(1)) })
		for _, want := range []time.Duration{moveTime / 3, 0} {
			var resp message.FetchResponse
			wantDuration(t, want, func() { r.connect(plainListener).get(kafka.KeyFetch, 16, fetchFromMoving(c.id, 0, 1), &resp) })
			if got := values(t, resp.Responses[0].Partitions[1].Records.Bytes); len(got) != 1 {
				t.Errorf("got the records %q, want one", got)
			}
		}
	})
}

func TestLoadingBrokerServesAFetchAfterTheLoad(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		p := r.connect(plainListener)
		p.produceAll(produceToMoving(0))
		c.move(0, 0, moveTime, toHere)
		r.Partitions.Evict(c.id, 0)
		wantDuration(t, moveTime, func() {
			if got := p.fetchOne(11, fetchFrom("m", kafka.TopicID{}, 0, 0)); len(values(t, got.Records.Bytes)) != 1 {
				t.Errorf("got %+v, want a record", got)
			}
		})
	})
}

func TestShareFetchWaitsForMovesUnlessItHasRecords(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		defer r.runGroups()()
		shared := &shareFixture{fixture: r, id: c.id}
		shared.configure("share.auto.offset.reset", "earliest")
		m := shared.join("worker")
		m.add(c.id, 1)
		producer := r.connect(plainListener)
		producer.produceAll(produceToMoving(1))

		c.move(0, 0, moveTime)
		c.move(2, moveTime, moveTime, toHere)
		producer.produceAll(produceToMoving(2))
		m.expectAfter(0, "NOT_LEADER_OR_FOLLOWER 0-0x1")
		wantDuration(t, moveTime, func() {
			resp := m.fetch()
			got := resp.Responses[0].Partitions[0]
			wantHint(t, got.ErrorCode, &got.CurrentLeader, resp.NodeEndpoints)
		})

		r.Partitions.Evict(c.id, 2)
		m.add(c.id, 2)
		m.expectAfter(moveTime, "NOT_LEADER_OR_FOLLOWER 0-0x1")
	})
}

// listings return the leaders of the topic "m".
var listings = map[string]func(*peer) []int32{
	"Metadata of all topics": func(p *peer) []int32 { return p.leadersIn(&message.MetadataRequest{}) },
	"Metadata": func(p *peer) []int32 {
		return p.leadersIn(&message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: new("m")}}})
	},
	"DescribeTopicPartitions": func(p *peer) (leaders []int32) {
		for _, partition := range pageOf(p, 100, nil, "m").Topics[0].Partitions {
			leaders = append(leaders, partition.LeaderID)
		}
		return leaders
	},
}

func (p *peer) leadersIn(req *message.MetadataRequest) (leaders []int32) {
	var resp message.MetadataResponse
	p.get(kafka.KeyMetadata, 12, req, &resp)
	for _, t := range resp.Topics {
		for _, partition := range t.Partitions {
			if *t.Name == "m" {
				leaders = append(leaders, partition.LeaderID)
			}
		}
	}
	return leaders
}

func TestListingsWaitForLeaders(t *testing.T) {
	for name, list := range listings {
		t.Run(name, func(t *testing.T) {
			withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
				c.move(1, 0, moveTime)
				c.move(0, moveTime/2, moveTime) // begins during the wait
				c.move(2, -moveWindow, time.Hour)
				p := r.connect(plainListener)
				wantDuration(t, moveTime*3/2, func() {
					if got, want := list(p)[:4], []int32{2, 2, -1, 1}; !slices.Equal(got, want) {
						t.Errorf("got the leaders %v, want %v", got, want)
					}
				})
				if p.last.Work != 0 {
					t.Errorf("got %v of request time, want none", p.last.Work)
				}
			})
		})
	}
}

func TestListingsWaitOnlyForWhatTheyList(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.move(5, 0, moveTime)
		p := r.connect(plainListener)
		wantDuration(t, 0, func() {
			p.leadersIn(&message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: new("t")}}})
			pageOf(p, 5, nil, "m")
			r.Authorizer = allowList{}
			for _, list := range listings {
				list(p)
			}
			p.send(kafka.KeyFindCoordinator, 3, &message.FindCoordinatorRequest{Key: "f"})
		})
	})
}

func TestLargeListingWaitsWithoutItsSlot(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		r.topic("large", request.SmallResponse/100) // Metadata reserves more than 100 bytes for each partition
		c.move(0, 0, moveTime)
		start := time.Now()
		for range 300 { // more than there are slots
			go func() { r.connect(plainListener).leadersIn(&message.MetadataRequest{}) }()
		}
		synctest.Wait()
		if err := r.ResponseSlots.Acquire(t.Context(), 1); err != nil || time.Since(start) != 0 {
			t.Errorf("got a slot after %v and error %v, want one at once", time.Since(start), err)
		}
		r.ResponseSlots.Release(1)
	})
}

func (p *peer) findCoordinator(key string) (resp message.FindCoordinatorResponse) {
	p.get(kafka.KeyFindCoordinator, 3, &message.FindCoordinatorRequest{Key: key}, &resp)
	return resp
}

func TestFindCoordinatorWaitsForItsOwnLog(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.move(0, 0, moveTime)
		p := r.connect(plainListener)
		wantDuration(t, 0, func() { p.findCoordinator("b") })
		wantDuration(t, moveTime, func() {
			if got := p.findCoordinator("a"); got.NodeID != 2 {
				t.Errorf("got %+v, want broker 2", got)
			}
		})
	})
}

func TestBrokerWithoutALeaseNamesTheLastCoordinator(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		c.move(0, -moveWindow, time.Hour)
		p := r.connect(plainListener)
		if got := p.findCoordinator("a"); got.ErrorCode != kafka.CoordinatorNotAvailable {
			t.Errorf("with a lease: got %+v, want COORDINATOR_NOT_AVAILABLE", got)
		}
		c.cutOff = true
		if got := p.findCoordinator("a"); got.ErrorCode != kafka.NoError || got.NodeID != 1 || !p.last.Close {
			t.Errorf("got %+v and close=%v, want broker 1 and a closed connection", got, p.last.Close)
		}
	})
}

func TestConnectionWaitsTwoSecondsInAnyTen(t *testing.T) {
	withMoves(t, func(t *testing.T, r *fixture, c *movingCluster) {
		for i := range int32(20) {
			c.move(i, time.Duration(i)*time.Second, 1500*time.Millisecond)
		}
		p := r.connect(plainListener)
		list := func() { p.leadersIn(&message.MetadataRequest{}) }
		wantDuration(t, request.MoveAllowance, list)
		wantDuration(t, 0, list)
		wantDuration(t, 0, func() { p.produceAll(produceToMoving(2)) })
		wantDuration(t, 1500*time.Millisecond, func() { r.connect(plainListener).produceAll(produceToMoving(2)) })
		time.Sleep(request.MovePeriod)
		wantDuration(t, request.MoveAllowance, list)
	})
}

func TestMoveWaitsStayWithinTheAllowance(t *testing.T) {
	const step = 50 * time.Millisecond
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var w request.MoveWaits
		var ends []time.Time // of the running waits
		var waited []int     // 1 for each step with a wait
		total := 0
		for now := time.Unix(0, 0); len(waited) < 2000; now = now.Add(step) {
			ends = slices.DeleteFunc(ends, func(end time.Time) bool {
				if end.After(now) {
					return false
				}
				w.End(now)
				return true
			})
			if random.IntN(8) == 0 && w.AllowsMore(now) {
				ends = append(ends, now.Add(min(w.Begin(now).Sub(now), step*time.Duration(1+random.IntN(20)))))
			}
			waited = append(waited, min(len(ends), 1))
			total += min(len(ends), 1)
			var inPeriod time.Duration
			for _, n := range waited[max(0, len(waited)-int(request.MovePeriod/step)):] {
				inPeriod += time.Duration(n) * step
			}
			if inPeriod > request.MoveAllowance || len(w.Recent) > 11 {
				t.Fatalf("seed %d: waited %v in a period, with %d entries", seed, inPeriod, len(w.Recent))
			}
		}
		if got := time.Duration(total) * step; got < 7*request.MoveAllowance {
			t.Errorf("seed %d: waited %v in ten periods, want most of the allowance", seed, got)
		}
	}
}

type unregistered struct{ request.Cluster }

func (unregistered) Brokers() []kafka.BrokerID { return nil }

func TestBrokerListIsNeverEmpty(t *testing.T) {
	r := newFixture(t)
	r.Cluster = unregistered{r.Cluster}
	p := r.connect(plainListener)
	var meta message.MetadataResponse
	p.get(kafka.KeyMetadata, 12, &message.MetadataRequest{}, &meta)
	var described message.DescribeClusterResponse
	p.get(kafka.KeyDescribeCluster, 0, &message.DescribeClusterRequest{}, &described)
	self := int32(r.Cluster.Self())
	if len(meta.Brokers) != 1 || meta.Brokers[0].NodeID != self || len(described.Brokers) != 1 || described.Brokers[0].BrokerID != self {
		t.Errorf("got %+v and %+v, want this broker", meta.Brokers, described.Brokers)
	}
}
