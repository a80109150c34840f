package produce_test

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
)

func inCheckpoint(m *FakeMove) { m.Checkpoint = true }

func thatFails(m *FakeMove) { m.To = 1 }

func endOfMoving(r *Fixture, index int32) int64 {
	t, _ := r.Metadata.Image().Topic("m")
	offsets, _ := r.Partitions.Offsets(t.ID, index)
	return offsets.End
}

func TestRejectedProduceNamesTheSuccessor(t *testing.T) {
	for name, phase := range map[string]func(*FakeMove){"last checkpoint": inCheckpoint, "load": func(*FakeMove) {}} {
		t.Run(name, func(t *testing.T) {
			WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
				c.Move(0, 0, MoveTime, phase)
				c.Move(1, 0, MoveTime/2, phase)
				var resp message.ProduceResponse
				WantDuration(t, MoveTime, func() { resp = r.Connect(PlainListener).ProduceAll(ProduceToMoving(0, 1, 2)) })
				got := resp.Responses[0].PartitionResponses
				for _, moved := range got[:2] {
					WantHint(t, moved.ErrorCode, moved.CurrentLeader, resp.NodeEndpoints)
				}
				if got[2].ErrorCode != kafka.NoError {
					t.Errorf("got %s for the partition that stays", got[2].ErrorCode)
				}
			})
		})
	}
}

func TestRejectedTransactionalBatchNamesTheSuccessor(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		p := r.Connect(PlainListener)
		var producer message.InitProducerIdResponse
		p.Get(kafka.KeyInitProducerID, 5, &message.InitProducerIdRequest{
			TransactionalID: new("tx"), ProducerID: -1, ProducerEpoch: -1, TransactionTimeoutMs: 60_000,
		}, &producer)
		b := record.NewBuilder(record.None).Producer(producer.ProducerID, producer.ProducerEpoch, 0).Transactional()
		req := ProduceTo("m", kafka.TopicID{}, 0, -1, b.Add(time.Now().UnixMilli(), nil, nil).Batch())
		req.TransactionalID = new("tx")
		c.Move(0, 0, MoveTime, inCheckpoint)
		resp := p.ProduceAll(req)
		got := resp.Responses[0].PartitionResponses[0]
		WantHint(t, got.ErrorCode, got.CurrentLeader, resp.NodeEndpoints)
	})
}

func TestHeldRejectionDelaysNoAppendAndKeepsNoFrame(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Move(0, 0, MoveTime)
		p := r.Connect(PlainListener)
		WantDuration(t, 0, func() {
			request, resp := p.Pipeline(ProduceToMoving(0, 1))
			if resp.Ready != nil || resp.Wait == nil || resp.Alone || resp.Work != 0 {
				t.Errorf("got a frame of %d bytes and %+v, want a pipelined response without a frame or work", len(request.Frame), resp)
			}
			p.Pipeline(ProduceToMoving(1))
		})
		if got := endOfMoving(r, 1); got != 2 {
			t.Errorf("the partition that stays has %d records, want 2", got)
		}
	})
}

func TestHeldRejectionWaitsForTheOtherBatches(t *testing.T) {
	const commitTime = 2 * MoveTime
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Store = storagetest.NewFaultyStore(c.Store, storagetest.Fault{Delay: commitTime})
		c.Move(0, 0, MoveTime)
		WantDuration(t, commitTime, func() { r.Connect(PlainListener).ProduceAll(ProduceToMoving(0, 1)) })
	})
}

// The producer has no idempotence.
func TestNoBatchPassesAHeldRejection(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Move(0, 0, MoveTime, inCheckpoint, thatFails)
		p := r.Connect(PlainListener)
		_, first := p.Pipeline(ProduceToMoving(0))
		if err := first.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		got := p.ProduceAll(ProduceToMoving(0, 1)).Responses[0].PartitionResponses
		if got[0].ErrorCode != kafka.NotLeaderOrFollower || got[1].ErrorCode != kafka.NoError || !p.Last.Close {
			t.Errorf("got %+v and close=%v, want a rejection of partition 0 and a closed connection", got, p.Last.Close)
		}
		if got := r.Connect(PlainListener).Produce(12, "m", kafka.TopicID{}, Batch("a")); got.ErrorCode != kafka.NoError || got.BaseOffset != 0 {
			t.Errorf("got %+v for the retry, want offset 0", got)
		}
	})
}

// Partitions 1 and 2 have been loading for too long to be awaited. Their rejections are held all the same.
func TestNoBatchPassesARejectionThatAnotherMoveHolds(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Move(0, 0, time.Second)
		c.Move(1, -MoveWindow, MoveWindow+MoveTime, ToHere)
		c.Move(2, -MoveWindow, MoveWindow+MoveTime, ToHere)
		p := r.Connect(PlainListener)
		p.Pipeline(ProduceToMoving(0, 1))
		p.Pipeline(ProduceToMoving(2))
		time.Sleep(MoveTime)
		_, resp := p.Pipeline(ProduceToMoving(1, 2))
		if got := endOfMoving(r, 1) + endOfMoving(r, 2); got != 0 || !resp.Close {
			t.Errorf("got %d records and close=%v, want none and a closed connection", got, resp.Close)
		}
	})
}

func TestLogThatReturnsAcceptsBatchesOfTheSameConnection(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Move(0, 0, MoveTime)
		p := r.Connect(PlainListener)
		p.ProduceAll(ProduceToMoving(0))
		synctest.Wait()
		c.Moves.Clear()
		if got := p.Produce(12, "m", kafka.TopicID{}, Batch("a")); got.ErrorCode != kafka.NoError || p.Last.Close {
			t.Errorf("got %+v and close=%v, want success", got, p.Last.Close)
		}
	})
}

func TestLogThatReturnsAcceptsTheBatchAfterARetriedOne(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		p := r.Connect(PlainListener)
		send := func(p *Peer, producer int64, sequence int32) kafka.Code {
			return p.Produce(12, "m", kafka.TopicID{}, Sequenced(producer, sequence)).ErrorCode
		}
		c.Move(0, 0, MoveTime)
		send(p, 1, 0)
		send(p, 2, 0)
		synctest.Wait()
		c.Moves.Clear()
		send(r.Connect(PlainListener), 1, 0) // stands for the retry on the other broker
		if retried, other := send(p, 1, 1), send(p, 2, 1); retried != kafka.NoError || other != kafka.NotLeaderOrFollower {
			t.Errorf("got %s after a retried batch and %s after a missing one, want NONE and NOT_LEADER_OR_FOLLOWER", retried, other)
		}
	})
}

func TestLoadingBrokerAppendsAfterTheLoad(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		backlog := &ClosedBacklog{}
		r.Backlog = backlog
		c.Move(0, 0, MoveTime, ToHere)
		c.Move(1, 0, MoveTime, ToHere)
		time.AfterFunc(MoveTime/2, func() {
			if got := endOfMoving(r, 2); got != 1 || backlog.Open.Load() != 0 {
				t.Errorf("during the wait, got %d records in the loaded partition and %d admitted requests, want 1 and 0", got, backlog.Open.Load())
			}
		})
		p := r.Connect(PlainListener)
		var resp message.ProduceResponse
		WantDuration(t, MoveTime, func() { resp = p.ProduceAll(ProduceToMoving(0, 1, 2, 0)) })
		for i, want := range []int64{0, 0, 0, 1} {
			if got := resp.Responses[0].PartitionResponses[i]; got.ErrorCode != kafka.NoError || got.BaseOffset != want {
				t.Errorf("entry %d: got %+v, want offset %d", i, got, want)
			}
		}
		if p.Last.Work != 0 {
			t.Errorf("got %v of request time, want none", p.Last.Work)
		}
	})
}

func TestNoBatchPassesOneThatGaveUpOnALoad(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Move(0, 0, MoveWindow+MoveTime, ToHere)
		p := r.Connect(PlainListener)
		WantDuration(t, MoveWindow, func() { p.ProduceAll(ProduceToMoving(0)) })
		time.Sleep(MoveTime)
		if p.ProduceAll(ProduceToMoving(0)); endOfMoving(r, 0) != 0 || !p.Last.Close {
			t.Errorf("got %d records and close=%v, want none and a closed connection", endOfMoving(r, 0), p.Last.Close)
		}
	})
}

func TestProduceIsHeldNoLongerThanItAllows(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Move(0, 0, time.Hour)
		p, req := r.Connect(PlainListener), ProduceToMoving(0)
		req.TimeoutMs = 100
		WantDuration(t, 50*time.Millisecond, func() { p.ProduceAll(req) })
		c.Move(1, 0, MoveTime, ToHere)
		early := ProduceToMoving(1)
		early.TimeoutMs = 100
		WantDuration(t, 50*time.Millisecond, func() {
			if got := r.Connect(PlainListener).ProduceAll(early).Responses[0].PartitionResponses[0]; got.ErrorCode != kafka.NotLeaderOrFollower {
				t.Errorf("got %s from a slow load, want NOT_LEADER_OR_FOLLOWER", got.ErrorCode)
			}
		})
		req.Acks = 0
		WantDuration(t, 0, func() { p.Send(kafka.KeyProduce, 12, req) })
		if !p.Last.Close {
			t.Error("the connection stays open after a rejection with acks=0")
		}
	})
}
