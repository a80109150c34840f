package integration

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

const (
	benchGroups            = 200
	benchGroupSize         = 5
	benchHeartbeatInterval = time.Second
)

// BenchmarkManyGroups measures the time from the last join until all groups are stable.
// Members learn of a rebalance from heartbeats, so the interval is part of the result.
func BenchmarkManyGroups(b *testing.B) {
	broker := brokertest.Start(b, noRebalanceDelay)
	for run := 0; b.Loop(); run++ {
		var settled [benchGroups]atomic.Int64 // Unix nanoseconds; 0 until the group is stable
		var last atomic.Int64
		var all sync.WaitGroup
		stop := make(chan struct{})
		for g := range benchGroups {
			for range benchGroupSize {
				p := dial(b, broker.Plain)
				all.Go(func() { (&benchMember{rawClient: p, name: fmt.Sprint("g", run, "-", g)}).run(&last, &settled[g], stop) })
			}
		}
		var end int64
		for g := range settled {
			for settled[g].Load() == 0 {
				time.Sleep(time.Millisecond)
			}
			end = max(end, settled[g].Load())
		}
		close(stop)
		all.Wait()
		b.ReportMetric(float64(end-last.Load())/1e6, "ms-to-stable")
	}
}

// benchMember is a group member with its own connection.
type benchMember struct {
	*rawClient
	name, id string
}

// run joins the group and rejoins on each rebalance until stop is closed. The leader of
// a full group stores the time of its SyncGroup response in settled.
func (s *benchMember) run(last, settled *atomic.Int64, stop <-chan struct{}) {
	last.Store(time.Now().UnixNano())
	for {
		j := call[message.JoinGroupResponse](s.rawClient, 3, &message.JoinGroupRequest{GroupID: s.name, MemberID: s.id, SessionTimeoutMs: 30000, RebalanceTimeoutMs: 30000,
			ProtocolType: "consumer", Protocols: []message.JoinGroupProtocol{{Name: "range"}}})
		if j.ErrorCode != kafka.NoError {
			s.t.Errorf("join: %s", j.ErrorCode)
			return
		}
		s.id = j.MemberID
		sync := &message.SyncGroupRequest{GroupID: s.name, GenerationID: j.GenerationID, MemberID: s.id}
		for _, m := range j.Members {
			sync.Assignments = append(sync.Assignments, message.SyncGroupAssignment{MemberID: m.MemberID})
		}
		if call[message.SyncGroupResponse](s.rawClient, 3, sync).ErrorCode == kafka.NoError {
			if len(j.Members) == benchGroupSize {
				settled.Store(time.Now().UnixNano())
			}
			if !s.heartbeat(j.GenerationID, stop) {
				return
			}
		}
	}
}

// heartbeat returns true when the member must rejoin, or false when stop is closed.
func (s *benchMember) heartbeat(generation int32, stop <-chan struct{}) bool {
	for {
		select {
		case <-stop:
			return false
		case <-time.After(benchHeartbeatInterval):
		}
		if call[message.HeartbeatResponse](s.rawClient, 3, &message.HeartbeatRequest{GroupID: s.name, GenerationID: generation, MemberID: s.id}).ErrorCode != kafka.NoError {
			return true
		}
	}
}
