package request_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/group/classic"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// serialConn simulates a server connection: it handles requests in order and pauses
// while muted.
type serialConn struct {
	peer    *Peer
	waiting chan func()
	longest time.Duration // longest mute
}

func connectSerial(r *Fixture, running *sync.WaitGroup) *serialConn {
	w := &serialConn{peer: r.Connect(PlainListener), waiting: make(chan func(), 100)}
	running.Go(func() {
		for serve := range w.waiting {
			serve()
		}
		w.peer.Session.End()
	})
	return w
}

// do queues a request and waits for its response.
func (w *serialConn) do(key kafka.APIKey, version int16, req codec.Message) codec.Message {
	response := make(chan codec.Message, 1)
	w.waiting <- func() {
		got := w.peer.Send(key, version, req)
		response <- got.Message
		w.longest = max(w.longest, got.Muted())
		if got.Mute != nil {
			WaitOut(got.Mute)
		}
	}
	return <-response
}

// groupScenario describes a throttled consumer group and the expected outcome.
type groupScenario struct {
	setup    func(*Setup)
	entity   []setting // quotas to set
	key      string
	batch    int           // bytes
	shared   bool          // heartbeats and fetches go over one connection
	session  time.Duration // session timeout
	readTime time.Duration // simulated read time per request
	span     time.Duration

	longest time.Duration // maximum mute
	delayed time.Duration // maximum heartbeat latency
	rate    float64       // total bytes per second, within 10%; 0 skips the check
	warned  int           // number of logged warnings
}

// Three members ignore throttle_time_ms and read a backlog under a small quota. The
// group must never rebalance. A mute can cover one batch per member, because all members
// may fetch at the same instant.
func TestThrottledGroupDoesNotRebalance(t *testing.T) {
	bytes := kafka.ConsumerByteRate
	for name, l := range map[string]groupScenario{
		"separate connections": {entity: []setting{{TheUser, 100e3}}, key: bytes, batch: 16_000, session: 6 * time.Second, span: 5 * time.Minute,
			longest: 5 * time.Second, rate: 100e3},
		"separate connections, large batches": {entity: []setting{{TheUser, 100e3}}, key: bytes, batch: 1_000_000, session: 6 * time.Second, span: 5 * time.Minute,
			longest: 31 * time.Second, rate: 100e3},
		"one connection": {entity: []setting{{TheUser, 100e3}}, key: bytes, batch: 100_000, shared: true, session: 6 * time.Second, span: 5 * time.Minute,
			longest: 5 * time.Second, delayed: 10 * time.Second, rate: 100e3},
		"one connection, throttle exceeds the session timeout": {entity: []setting{{TheUser, 50e3}}, key: bytes, batch: 1_000_000, shared: true,
			session: 10 * time.Second, span: 20 * time.Minute, longest: 61 * time.Second, delayed: 122 * time.Second, rate: 50e3, warned: 1},
		"request quota": {setup: WithKafkaModel, entity: []setting{{TheUser, 1}}, key: kafka.RequestPercentage, batch: 1000,
			session: 6 * time.Second, readTime: 10 * time.Millisecond, span: 5 * time.Minute, longest: time.Second, delayed: time.Second},
		"request quota, one connection": {setup: WithKafkaModel, entity: []setting{{TheUser, 1}}, key: kafka.RequestPercentage, batch: 1000, shared: true,
			session: 6 * time.Second, readTime: 10 * time.Millisecond, span: 5 * time.Minute, longest: time.Second, delayed: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { l.run(t) })
		})
	}
}

func (l *groupScenario) run(t *testing.T) {
	r := NewFixture(t, func(s *Setup) {
		s.InitialDelay = time.Second
		if l.setup != nil {
			l.setup(s)
		}
	})
	stop := r.RunGroups()
	defer stop()
	id := r.Topic("orders", 1).ID
	Fill(t, r, id, 2, l.batch)
	for _, s := range l.entity {
		if l.setup != nil {
			r.Set(Entry(s.entity, l.key, s.value))
		} else {
			r.Limit(0, s.value)
		}
	}
	var running sync.WaitGroup
	members := make([]*throttledMember, 3)
	for i := range members {
		m := &throttledMember{groupScenario: l, t: t, group: connectSerial(r, &running)}
		m.fetches = m.group
		if !l.shared {
			m.fetches = connectSerial(r, &running)
		}
		m.group.peer.ReadTime, m.fetches.peer.ReadTime = l.readTime, l.readTime
		members[i] = m
	}
	generation := joinAll(t, members)
	var alive sync.WaitGroup
	for _, m := range members {
		alive.Go(func() { m.heartbeatLoop(generation) })
		alive.Go(func() { m.fetchLoop(oneBatch(id, l.batch)) })
	}
	alive.Wait()
	for _, m := range members {
		close(m.group.waiting)
		if !l.shared {
			close(m.fetches.waiting)
		}
	}
	running.Wait()
	l.check(t, r, members)
}

// oneBatch returns a fetch of at most size bytes.
func oneBatch(id kafka.TopicID, size int) *message.FetchRequest {
	req := FetchFrom("", id, 0, 0)
	req.MaxBytes = int32(size)
	return req
}

func (l *groupScenario) check(t *testing.T, r *Fixture, members []*throttledMember) {
	t.Helper()
	read := 0
	for i, m := range members {
		read += m.read
		if longest := max(m.group.longest, m.fetches.longest); longest > l.longest {
			t.Errorf("member %d was muted for %v, want %v at most", i, longest, l.longest)
		}
		if m.fetches.longest == 0 || m.beats == 0 || m.read == 0 {
			t.Errorf("member %d: the longest mute was %v, %d heartbeats, %d bytes", i, m.fetches.longest, m.beats, m.read)
		}
		if m.delayed > l.delayed+time.Millisecond {
			t.Errorf("a heartbeat of member %d took %v, want %v at most", i, m.delayed, l.delayed)
		}
	}
	if got := float64(read) / l.span.Seconds(); l.rate > 0 && (got < 0.9*l.rate || got > 1.1*l.rate) {
		t.Errorf("got %.0f bytes/s, want %.0f", got, l.rate)
	}
	if got := r.Lines.FilterMessageSnippet("longer than the session timeout").Len(); got != l.warned {
		t.Errorf("%d warnings, want %d", got, l.warned)
	}
}

// throttledMember is a member with its connections.
type throttledMember struct {
	*groupScenario
	t              *testing.T
	group, fetches *serialConn
	id             string
	end            time.Time
	beats, read    int
	delayed        time.Duration // maximum heartbeat latency
}

// joinAll joins and syncs the members and returns the generation.
func joinAll(t *testing.T, members []*throttledMember) int32 {
	t.Helper()
	for _, m := range members {
		first := m.group.do(kafka.KeyJoinGroup, 5, m.join()).(*message.JoinGroupResponse)
		m.id = first.MemberID
	}
	var joining sync.WaitGroup
	responses := make([]*message.JoinGroupResponse, len(members))
	for i, m := range members {
		joining.Go(func() {
			responses[i] = m.group.do(kafka.KeyJoinGroup, 5, m.join()).(*message.JoinGroupResponse)
			sync := &message.SyncGroupRequest{GroupID: "g", GenerationID: responses[i].GenerationID, MemberID: m.id}
			if m.id == responses[i].Leader {
				for _, m := range members {
					sync.Assignments = append(sync.Assignments, message.SyncGroupAssignment{MemberID: m.id, Assignment: []byte("some")})
				}
			}
			if got := m.group.do(kafka.KeySyncGroup, 3, sync).(*message.SyncGroupResponse); got.ErrorCode != 0 {
				t.Errorf("member %d: %s", i, got.ErrorCode)
			}
			m.end = time.Now().Add(m.span)
		})
	}
	joining.Wait()
	if slices.ContainsFunc(responses, func(a *message.JoinGroupResponse) bool { return a.GenerationID != responses[0].GenerationID }) {
		t.Fatalf("generations differ: %+v %+v %+v", responses[0], responses[1], responses[2])
	}
	return responses[0].GenerationID
}

func (m *throttledMember) join() *message.JoinGroupRequest {
	req := JoinRequest("g", m.id)
	req.SessionTimeoutMs = int32(m.session.Milliseconds())
	return req
}

// heartbeatLoop sends a heartbeat and a commit three times per session timeout.
func (m *throttledMember) heartbeatLoop(generation int32) {
	for time.Now().Before(m.end) {
		start := time.Now()
		got := m.group.do(kafka.KeyHeartbeat, 3, &message.HeartbeatRequest{GroupID: "g", MemberID: m.id, GenerationID: generation}).(*message.HeartbeatResponse)
		m.delayed, m.beats = max(m.delayed, time.Since(start)), m.beats+1
		if got.ErrorCode != 0 {
			m.t.Errorf("heartbeat %d: %s", m.beats, got.ErrorCode)
			return
		}
		commit := &message.OffsetCommitRequest{GroupID: "g", MemberID: m.id, GenerationIDOrMemberEpoch: generation,
			Topics: []message.OffsetCommitTopic{{Name: "orders", Partitions: []message.OffsetCommitPartition{{CommittedOffset: int64(m.beats)}}}}}
		if got := m.group.do(kafka.KeyOffsetCommit, 7, commit).(*message.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode; got != 0 {
			m.t.Errorf("commit %d: %s", m.beats, got)
		}
		time.Sleep(time.Until(start.Add(m.session / 3)))
	}
}

// fetchLoop fetches continuously.
func (m *throttledMember) fetchLoop(req *message.FetchRequest) {
	for time.Now().Before(m.end) {
		got := m.fetches.do(kafka.KeyFetch, 13, req).(*message.FetchResponse)
		for _, topic := range got.Responses {
			m.read += len(topic.Partitions[0].Records.Bytes)
		}
		time.Sleep(100 * time.Microsecond) // a round trip
	}
}

// Session timeouts resume when the mute ends. They are paused only for the most recently
// active members, and not for those with very long IDs.
func TestSessionTimeoutResumesAfterMute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		defer r.RunGroups()()
		id := r.Topic("orders", 1).ID
		p := r.Connect(PlainListener)
		first := "" // stays active throughout
		names := ""
		for i := range request.MaxMemberships + 2 {
			req := JoinRequest(string(rune('a'+i)), "")
			names += req.GroupID
			id := p.NewMember(5, req).MemberID
			p.Send(kafka.KeySyncGroup, 3, &message.SyncGroupRequest{GroupID: req.GroupID, GenerationID: 1, MemberID: id})
			if first == "" {
				first = id
			}
			p.Send(kafka.KeyHeartbeat, 3, &message.HeartbeatRequest{GroupID: "a", GenerationID: 1, MemberID: first})
		}
		p.NewMember(5, JoinRequest(strings.Repeat("long", request.MaxMemberBytes/4), ""))
		held := "a" + names[len("abc"):]
		r.Limit(1, 0)
		muted := p.Send(kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, Sized(100_000)))
		time.Sleep(time.Minute)
		if got, want := nonEmptyGroups(r), held; got != want {
			t.Errorf("after a one-minute mute: groups with members are %q, want %q", got, want)
		}
		muted.Mute.Done() // the client disconnects
		time.Sleep(9 * time.Second)
		if got, want := nonEmptyGroups(r), held; got != want {
			t.Errorf("before the session timeout: groups with members are %q, want %q", got, want)
		}
		time.Sleep(2 * time.Second)
		if got := nonEmptyGroups(r); got != "" {
			t.Errorf("after the session timeout: groups %q still have members", got)
		}
		if got := p.Send(kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, Sized(100))).Mute; got == nil {
			t.Error("the next throttle does not mute")
		} else if _, held := got.(*request.MemberMute); held {
			t.Error("the mute pauses members that have left")
		}
	})
}

// Any successful group request associates a member with the connection. Any mute then
// pauses its session timeout, including a mute on admission.
func TestMutePausesSessionTimeout(t *testing.T) {
	for name, c := range map[string]struct {
		send func(p *Peer, id string) codec.Message
		held string
	}{
		"nothing": {send: func(*Peer, string) codec.Message { return nil }},
		"join": {held: "g", send: func(p *Peer, id string) codec.Message {
			return p.Send(kafka.KeyJoinGroup, 5, JoinRequest("g", id)).Message
		}},
		"sync": {held: "g", send: func(p *Peer, id string) codec.Message {
			return p.Send(kafka.KeySyncGroup, 3, &message.SyncGroupRequest{GroupID: "g", GenerationID: 1, MemberID: id}).Message
		}},
		"heartbeat": {held: "g", send: func(p *Peer, id string) codec.Message {
			return p.Send(kafka.KeyHeartbeat, 3, &message.HeartbeatRequest{GroupID: "g", GenerationID: 1, MemberID: id}).Message
		}},
		"commit": {held: "g", send: func(p *Peer, id string) codec.Message {
			return p.Send(kafka.KeyOffsetCommit, 7, &message.OffsetCommitRequest{GroupID: "g", GenerationIDOrMemberEpoch: 1, MemberID: id,
				Topics: []message.OffsetCommitTopic{{Name: "orders", Partitions: []message.OffsetCommitPartition{{CommittedOffset: 7}}}}}).Message
		}},
		"heartbeat of another generation": {send: func(p *Peer, id string) codec.Message {
			return p.Send(kafka.KeyHeartbeat, 3, &message.HeartbeatRequest{GroupID: "g", GenerationID: 9, MemberID: id}).Message
		}},
	} {
		for _, before := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", muted on admission ", before), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := NewFixture(t)
					defer r.RunGroups()()
					id := r.Topic("orders", 1).ID
					first, p := r.Connect(PlainListener), r.Connect(PlainListener)
					m := first.NewMember(5, JoinRequest("g", "")).MemberID
					first.Send(kafka.KeySyncGroup, 3, &message.SyncGroupRequest{GroupID: "g", GenerationID: 1, MemberID: m})
					c.send(p, m)
					first.Send(kafka.KeySyncGroup, 3, &message.SyncGroupRequest{GroupID: "g", GenerationID: 2, MemberID: m}) // needed if the member rejoined
					r.Limit(1, 0)
					if before {
						defer admissionMute(r, p, id).Done()
					} else {
						defer p.Send(kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, Sized(100_000))).Mute.Done()
					}
					time.Sleep(time.Minute)
					if got := nonEmptyGroups(r); got != c.held {
						t.Errorf("after a one-minute mute: groups with members are %q, want %q", got, c.held)
					}
				})
			})
		}
	}
}

// admissionMute puts the quota in debt, uses up the allowance for new connections, and
// returns the mute of p.
func admissionMute(r *Fixture, p *Peer, id kafka.TopicID) server.Mute {
	r.T.Helper()
	req := ProduceTo("", id, 0, 1, Sized(100_000))
	r.Connect(PlainListener).Send(kafka.KeyProduce, 13, req)
	for !produceIfAdmitted(r.Connect(PlainListener), req) {
	}
	frame := p.Frame(kafka.KeyProduce, 13, req)
	mute, err := p.Session.Admit(len(frame), Head(frame))
	if err != nil || mute == nil {
		r.T.Fatalf("mute %v, %v", mute, err)
	}
	return mute
}

// nonEmptyGroups returns the concatenated IDs of the groups with members.
func nonEmptyGroups(r *Fixture) (names string) {
	groups, err := r.Coordinator.List(r.T.Context(), "")
	if err != nil {
		r.T.Fatal(err)
	}
	for _, g := range groups {
		if g.State != classic.Empty.String() {
			names += g.Name
		}
	}
	return names
}
