package groupapi_test

import (
	"testing"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

func findCoordinator(p *Peer, key string) (resp message.FindCoordinatorResponse) {
	p.Get(kafka.KeyFindCoordinator, 3, &message.FindCoordinatorRequest{Key: key}, &resp)
	return resp
}

func TestFindCoordinatorWaitsForItsOwnLog(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Move(0, 0, MoveTime)
		p := r.Connect(PlainListener)
		WantDuration(t, 0, func() { findCoordinator(p, "b") })
		WantDuration(t, MoveTime, func() {
			if got := findCoordinator(p, "a"); got.NodeID != 2 {
				t.Errorf("got %+v, want broker 2", got)
			}
		})
	})
}

func TestBrokerWithoutALeaseNamesTheLastCoordinator(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		c.Move(0, -MoveWindow, time.Hour)
		p := r.Connect(PlainListener)
		if got := findCoordinator(p, "a"); got.ErrorCode != kafka.CoordinatorNotAvailable {
			t.Errorf("with a lease: got %+v, want COORDINATOR_NOT_AVAILABLE", got)
		}
		c.CutOff = true
		if got := findCoordinator(p, "a"); got.ErrorCode != kafka.NoError || got.NodeID != 1 || !p.Last.Close {
			t.Errorf("got %+v and close=%v, want broker 1 and a closed connection", got, p.Last.Close)
		}
	})
}

func TestFindCoordinator(t *testing.T) {
	p := NewFixture(t).Connect(PlainListener)
	for version := range int16(7) {
		for kind, want := range map[cluster.CoordinatorType]kafka.Code{cluster.GroupCoordinator: 0, cluster.TransactionCoordinator: 0, cluster.ShareCoordinator: kafka.InvalidRequest, 3: kafka.InvalidRequest} {
			if version == 0 && kind != cluster.GroupCoordinator {
				continue
			}
			var resp message.FindCoordinatorResponse
			p.Get(kafka.KeyFindCoordinator, version, &message.FindCoordinatorRequest{Key: "a", KeyType: int8(kind), CoordinatorKeys: []string{"a", ""}}, &resp)
			responses := resp.Coordinators
			if version < 4 {
				responses = []message.FindCoordinatorResponseCoordinator{{NodeID: resp.NodeID, Host: resp.Host, Port: resp.Port, ErrorCode: resp.ErrorCode}}
			}
			for _, a := range responses {
				found := a.NodeID == 1 && a.Host == "inside" && a.Port == 9092
				if a.ErrorCode != want || found != (want == 0) {
					t.Errorf("v%d, type %d: %+v", version, kind, a)
				}
			}
		}
	}
}
