package request_test

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
)

// membersOf counts those of all groups, once their timers have run.
func membersOf(r *Fixture) (n int) {
	synctest.Wait()
	for _, s := range r.Coordinator.Statuses(r.Partitions.Offsets) {
		n += s.Members
	}
	return n
}

func TestStalledDiskEvictsNoMember(t *testing.T) {
	const stall = 5 * time.Minute
	joinClassic := func(p *Peer) {
		joined := p.NewMember(5, JoinRequest("g", ""))
		p.Send(kafka.KeySyncGroup, 3, &message.SyncGroupRequest{GroupID: "g", MemberID: joined.MemberID, GenerationID: joined.GenerationID})
	}
	joinConsumer := func(p *Peer) { p.ConsumerHeartbeat(0, []string{"t"}, nil) }
	joinStreams := func(p *Peer) { p.JoinStreams() }
	joinShare := func(p *Peer) {
		p.Send(kafka.KeyShareGroupHeartbeat, 1, &message.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: "m", SubscribedTopicNames: []string{"t"}})
	}
	commit := func(p *Peer) { // with the client's retries
		for start := time.Now(); time.Since(start) < stall; {
			p.Send(kafka.KeyOffsetCommit, 9, CommitOf("other", "", -1, 1))
		}
	}
	produce := func(p *Peer) { p.Produce(12, "t", kafka.TopicID{}, Batch("a")) }
	list := func(p *Peer) { p.Send(kafka.KeyListGroups, 4, &message.ListGroupsRequest{}) }
	shareFetch := func(p *Peer) {
		p.Send(kafka.KeyShareFetch, 1, &message.ShareFetchRequest{GroupID: new("g"), MemberID: new("m"), MaxRecords: 1, MaxBytes: 1,
			Topics: []message.ShareTopic{{TopicID: p.Session.(*request.Session).Broker.Metadata.Image().Topics()[0].ID, Partitions: []message.SharePartition{{}}}}})
	}
	for name, tt := range map[string]struct{ join, stalled func(*Peer) }{
		"classic, commit":   {joinClassic, commit},
		"classic, join":     {nil, joinClassic},
		"classic, produce":  {joinClassic, produce},
		"consumer, commit":  {joinConsumer, commit},
		"consumer, listing": {joinConsumer, list},
		"consumer, join":    {nil, joinConsumer},
		"streams, commit":   {joinStreams, commit},
		"streams, join":     {nil, joinStreams},
		"share, fetch":      {joinShare, shareFetch},
		"share, join":       {nil, joinShare},
	} {
		t.Run(name, func(t *testing.T) {
			WithSlowGroupLog(t, func(r *Fixture, log *storagetest.FaultyLog) {
				p := r.Connect(PlainListener)
				if tt.join != nil {
					tt.join(p)
				}
				log.Set(storagetest.Fault{Delay: stall})
				go commit(r.Connect(PlainListener))
				synctest.Wait()
				start := time.Now()
				tt.stalled(p)
				if got := membersOf(r); got != 1 || time.Since(start) < stall {
					r.T.Errorf("got %d members after %v, want 1 after the stall", got, time.Since(start))
				}
				time.Sleep(time.Minute)
				if got := membersOf(r); got != 0 {
					r.T.Errorf("a minute later: got %d members, want the silent one evicted", got)
				}
			}, func(s *Setup) { s.CommitDelay = stall })
		})
	}
}

func TestShareMemberOutlivesTheStallOfItsAcknowledgement(t *testing.T) {
	WithSlowGroupLog(t, func(r *Fixture, log *storagetest.FaultyLog) {
		p := r.Connect(PlainListener)
		p.Send(kafka.KeyShareGroupHeartbeat, 1, &message.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: "m", SubscribedTopicNames: []string{"t"}})
		fetch := func(epoch int32, acks ...message.AcknowledgementBatch) {
			topic := message.ShareTopic{TopicID: r.Metadata.Image().Topics()[0].ID}
			topic.Partitions = []message.SharePartition{{AcknowledgementBatches: acks}}
			p.Send(kafka.KeyShareFetch, 1, &message.ShareFetchRequest{GroupID: new("g"), MemberID: new("m"), ShareSessionEpoch: epoch,
				MaxRecords: 1, MaxBytes: 1000, Topics: []message.ShareTopic{topic}})
		}
		fetch(0)
		p.Produce(12, "t", kafka.TopicID{}, Batch("a"))
		fetch(1)
		log.Set(storagetest.Fault{Delay: 5 * time.Minute})
		start := time.Now()
		fetch(2, message.AcknowledgementBatch{AcknowledgeTypes: []int8{int8(share.Accept)}})
		if got := membersOf(r); got != 1 || time.Since(start) < 5*time.Minute {
			t.Errorf("got %d members after %v, want 1 after the stall", got, time.Since(start))
		}
	})
}

func TestStallKeepsNoMemberOfAnIdleConnection(t *testing.T) {
	WithSlowGroupLog(t, func(r *Fixture, log *storagetest.FaultyLog) {
		idle := r.Connect(PlainListener)
		idle.ConsumerHeartbeat(0, []string{"t"}, nil)
		idle.CommittedOffset("g") // its hold ends early, and is reused below
		log.Set(storagetest.Fault{Delay: 5 * time.Minute})
		r.Connect(PlainListener).Send(kafka.KeyShareGroupHeartbeat, 1,
			&message.ShareGroupHeartbeatRequest{GroupID: "other", MemberID: "m", SubscribedTopicNames: []string{"t"}})
		if got := membersOf(r); got != 1 {
			t.Errorf("got %d members, want only the one that has waited for the disk", got)
		}
	})
}

func TestLongFetchKeepsNoMember(t *testing.T) {
	WithSlowGroupLog(t, func(r *Fixture, _ *storagetest.FaultyLog) {
		p := r.Connect(PlainListener)
		p.ConsumerHeartbeat(0, []string{"t"}, nil)
		p.Send(kafka.KeyFetch, 12, &message.FetchRequest{ReplicaID: -1, MaxWaitMs: 120_000, MinBytes: 1, MaxBytes: 1000, SessionEpoch: -1,
			Topics: []message.FetchTopic{{Topic: "t", Partitions: []message.FetchPartition{{CurrentLeaderEpoch: -1, LastFetchedEpoch: -1}}}}})
		if got := membersOf(r); got != 0 {
			t.Errorf("got %d members after a fetch of two minutes, want none", got)
		}
	})
}

func TestWaitingResponseHoldsOnlyWhatItCounts(t *testing.T) {
	WithSlowGroupLog(t, func(r *Fixture, _ *storagetest.FaultyLog) {
		r.Topic("m", 50)
		p, all := r.Connect(PlainListener), make([]int32, 50)
		for i := range all {
			all[i] = int32(i)
		}
		if got := p.Send(kafka.KeyProduce, 12, ProduceToMoving(all...)).WaitBytes; got < 50*8 {
			t.Errorf("got %d bytes for the commits of 50 partitions, want at least an offset for each", got)
		}
		_, small := p.Pipeline(ProduceToMoving(0)) // is encoded into the buffer of the large one
		if got := cap(small.Payload.(*codec.Frame).Head()); got > 512 {
			t.Errorf("got a buffer of %d bytes for a response of %d", got, small.Payload.Size())
		}
	}, func(s *Setup) { s.CommitDelay = FlushTime })
}
