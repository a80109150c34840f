package fetch_test

import (
	"testing"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

func fetchFromMoving(id kafka.TopicID, partitions ...int32) *message.FetchRequest {
	req := FetchFrom("", id, partitions[0], 0)
	for _, index := range partitions[1:] {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, FetchFrom("", id, index, 0).Topics[0].Partitions...)
	}
	return req
}

func TestRejectedFetchNamesTheSuccessor(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Move(0, 0, MoveTime)
		c.Move(1, MoveTime/2, MoveTime)
		p := r.Connect(PlainListener)
		var resp message.FetchResponse
		WantDuration(t, MoveTime*3/2, func() { p.Get(kafka.KeyFetch, 16, fetchFromMoving(c.TopicID, 0, 1, 2), &resp) })
		for _, got := range resp.Responses[0].Partitions[:2] {
			WantHint(t, got.ErrorCode, got.CurrentLeader, resp.NodeEndpoints)
		}
		if p.Last.Work != 0 {
			t.Errorf("got %v of request time, want none", p.Last.Work)
		}
	})
}

func TestFetchWithRecordsIsNotHeld(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Move(0, 0, MoveTime)
		time.AfterFunc(MoveTime/3, func() { r.Connect(PlainListener).ProduceAll(ProduceToMoving(1)) })
		for _, want := range []time.Duration{MoveTime / 3, 0} {
			var resp message.FetchResponse
			WantDuration(t, want, func() { r.Connect(PlainListener).Get(kafka.KeyFetch, 16, fetchFromMoving(c.TopicID, 0, 1), &resp) })
			if got := Values(t, resp.Responses[0].Partitions[1].Records.Bytes); len(got) != 1 {
				t.Errorf("got the records %q, want one", got)
			}
		}
	})
}

func TestLoadingBrokerServesAFetchAfterTheLoad(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		p := r.Connect(PlainListener)
		p.ProduceAll(ProduceToMoving(0))
		c.Move(0, 0, MoveTime, ToHere)
		r.Partitions.Evict(c.TopicID, 0)
		WantDuration(t, MoveTime, func() {
			if got := p.FetchOne(11, FetchFrom("m", kafka.TopicID{}, 0, 0)); len(Values(t, got.Records.Bytes)) != 1 {
				t.Errorf("got %+v, want a record", got)
			}
		})
	})
}

func TestShareFetchWaitsForMovesUnlessItHasRecords(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		defer r.RunGroups()()
		shared := &ShareFixture{Fixture: r, ID: c.TopicID}
		shared.Configure("share.auto.offset.reset", "earliest")
		m := shared.Join("worker")
		m.Add(c.TopicID, 1)
		producer := r.Connect(PlainListener)
		producer.ProduceAll(ProduceToMoving(1))

		c.Move(0, 0, MoveTime)
		c.Move(2, MoveTime, MoveTime, ToHere)
		producer.ProduceAll(ProduceToMoving(2))
		m.ExpectAfter(0, "NOT_LEADER_OR_FOLLOWER 0-0x1")
		WantDuration(t, MoveTime, func() {
			resp := m.Fetch()
			got := resp.Responses[0].Partitions[0]
			WantHint(t, got.ErrorCode, &got.CurrentLeader, resp.NodeEndpoints)
		})

		r.Partitions.Evict(c.TopicID, 2)
		m.Add(c.TopicID, 2)
		m.ExpectAfter(MoveTime, "NOT_LEADER_OR_FOLLOWER 0-0x1")
	})
}
