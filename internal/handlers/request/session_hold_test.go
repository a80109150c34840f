package handlers

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	"kaasd/internal/handlers/groupapi"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
	"kaasd/internal/storage"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/storage/vfs"
)

const flushTime = 10 * time.Millisecond

// withSlowGroupLog runs test in virtual time, with the topic "t" and a group log whose commits take flushTime.
func withSlowGroupLog(t *testing.T, test func(*fixture, *storagetest.FaultyLog), opts ...func(*setup)) {
	synctest.Test(t, func(t *testing.T) {
		var log *storagetest.FaultyLog
		r := newFixture(t, append(opts, func(s *setup) {
			s.wrapGroups = func(stored storage.Log) storage.Log {
				log = storagetest.NewFaultyLog(stored)
				return log
			}
		})...)
		defer time.Sleep(time.Hour) // lets the last commit finish
		defer r.runGroups()()
		r.topic("t", 1)
		log.Set(storagetest.Fault{Delay: flushTime})
		test(r, log)
	})
}

func commitOf(group, member string, generation int32, offset int64) *message.OffsetCommitRequest {
	return &message.OffsetCommitRequest{GroupID: group, MemberID: member, GenerationIDOrMemberEpoch: generation,
		Topics: []message.OffsetCommitTopic{{Name: "t", Partitions: []message.OffsetCommitPartition{{CommittedOffset: offset}}}}}
}

func (p *peer) committedOffset(group string) int64 {
	var resp message.OffsetFetchResponse
	p.get(kafka.KeyOffsetFetch, 7, &message.OffsetFetchRequest{GroupID: group,
		Topics: []message.OffsetFetchTopic{{Name: "t", PartitionIndexes: []int32{0}}}}, &resp)
	return resp.Topics[0].Partitions[0].CommittedOffset
}

func TestCommitsInFlightShareAFlush(t *testing.T) {
	withSlowGroupLog(t, func(r *fixture, _ *storagetest.FaultyLog) {
		p, start := r.connect(plainListener), time.Now()
		var inFlight []server.Response
		for offset := range int64(200) {
			frame := p.frame(kafka.KeyOffsetCommit, 9, commitOf("g", "", -1, 199-offset))
			resp, err := p.session.Serve(context.Background(), &server.Request{Frame: frame, Received: time.Now()})
			if err != nil || resp.Alone || resp.Wait == nil || resp.Ready() {
				r.t.Fatalf("commit %d: got %+v, %v, want a response that waits in the pipeline", offset, resp, err)
			}
			inFlight = append(inFlight, resp)
		}
		if got := r.connect(plainListener).committedOffset("g"); got != 0 || time.Since(start) != flushTime {
			r.t.Errorf("another client got offset %d after %v, want the last one, 0, after one flush", got, time.Since(start))
		}
		for i, resp := range inFlight {
			if !resp.Ready() || resp.Wait(context.Background()) != nil {
				r.t.Fatalf("commit %d has not succeeded after one flush", i)
			}
		}
	})
}

func TestCommitIsAcknowledgedOnlyWhenItIsDurable(t *testing.T) {
	for outcome, want := range map[storagetest.Outcome]kafka.Code{
		storagetest.Fault{}.Outcome: kafka.NoError,
		storagetest.FailStored:      kafka.CoordinatorNotAvailable,
		storagetest.FailLost:        kafka.CoordinatorNotAvailable,
	} {
		withSlowGroupLog(t, func(r *fixture, log *storagetest.FaultyLog) {
			log.Set(storagetest.Fault{Delay: flushTime, Outcome: outcome})
			var resp message.OffsetCommitResponse
			start := time.Now()
			r.connect(plainListener).get(kafka.KeyOffsetCommit, 9, commitOf("g", "", -1, 1), &resp)
			if got := resp.Topics[0].Partitions[0].ErrorCode; got != want || time.Since(start) != flushTime {
				t.Errorf("got %s after %v, want %s after the flush", got, time.Since(start), want)
			}
		})
	}
}

func TestStalledCommitFailsBeforeItsClientGivesUp(t *testing.T) {
	withSlowGroupLog(t, func(r *fixture, log *storagetest.FaultyLog) {
		log.Set(storagetest.Fault{Delay: time.Minute})
		p := r.connect(plainListener)
		var resp message.OffsetCommitResponse
		wantDuration(r.t.(*testing.T), groupapi.MaxCommitWait, func() { p.get(kafka.KeyOffsetCommit, 9, commitOf("g", "", -1, 1), &resp) })
		if got := resp.Topics[0].Partitions[0].ErrorCode; got != kafka.CoordinatorNotAvailable {
			t.Errorf("got %s, want COORDINATOR_NOT_AVAILABLE", got)
		}
		if got := p.committedOffset("g"); got != 1 {
			t.Errorf("after the stall: got offset %d, want 1 from a coordinator that still runs", got)
		}
	})
}

// brokenLog fails each wait once it is set, also for what it has committed.
type brokenLog struct {
	storage.Log
	broken atomic.Bool
}

func (l *brokenLog) Wait(ctx context.Context, offset int64) error {
	if l.broken.Load() {
		return storagetest.ErrCommit
	}
	return l.Log.Wait(ctx, offset)
}

func TestCommitWithoutASyncReportsABrokenLog(t *testing.T) {
	var log brokenLog
	r := newFixture(t, func(s *setup) {
		s.wrapGroups = func(stored storage.Log) storage.Log {
			log.Log = stored
			return &log
		}
	})
	r.topic("t", 1)
	log.broken.Store(true)
	var resp message.OffsetCommitResponse
	r.connect(plainListener).get(kafka.KeyOffsetCommit, 9, commitOf("g", "", -1, 1), &resp)
	if got := resp.Topics[0].Partitions[0].ErrorCode; got != kafka.CoordinatorNotAvailable {
		t.Errorf("got %s, want COORDINATOR_NOT_AVAILABLE", got)
	}
}

// members counts those of all groups, once their timers have run.
func (r *fixture) members() (n int) {
	synctest.Wait()
	for _, s := range r.groups.Statuses(r.Partitions.Offsets) {
		n += s.Members
	}
	return n
}

func TestStalledDiskEvictsNoMember(t *testing.T) {
	const stall = 5 * time.Minute
	joinClassic := func(p *peer) {
		joined := p.newMember(5, joinRequest("g", ""))
		p.send(kafka.KeySyncGroup, 3, &message.SyncGroupRequest{GroupID: "g", MemberID: joined.MemberID, GenerationID: joined.GenerationID})
	}
	joinConsumer := func(p *peer) { p.consumerHeartbeat(0, []string{"t"}, nil) }
	joinStreams := func(p *peer) { p.joinStreams() }
	joinShare := func(p *peer) {
		p.send(kafka.KeyShareGroupHeartbeat, 1, &message.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: "m", SubscribedTopicNames: []string{"t"}})
	}
	commit := func(p *peer) { // with the client's retries
		for start := time.Now(); time.Since(start) < stall; {
			p.send(kafka.KeyOffsetCommit, 9, commitOf("other", "", -1, 1))
		}
	}
	produce := func(p *peer) { p.produce(12, "t", kafka.TopicID{}, batch("a")) }
	list := func(p *peer) { p.send(kafka.KeyListGroups, 4, &message.ListGroupsRequest{}) }
	shareFetch := func(p *peer) {
		p.send(kafka.KeyShareFetch, 1, &message.ShareFetchRequest{GroupID: new("g"), MemberID: new("m"), MaxRecords: 1, MaxBytes: 1,
			Topics: []message.ShareTopic{{TopicID: p.session.(*request.Session).Broker.Metadata.Image().Topics()[0].ID, Partitions: []message.SharePartition{{}}}}})
	}
	for name, tt := range map[string]struct{ join, stalled func(*peer) }{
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
			withSlowGroupLog(t, func(r *fixture, log *storagetest.FaultyLog) {
				p := r.connect(plainListener)
				if tt.join != nil {
					tt.join(p)
				}
				log.Set(storagetest.Fault{Delay: stall})
				go commit(r.connect(plainListener))
				synctest.Wait()
				start := time.Now()
				tt.stalled(p)
				if got := r.members(); got != 1 || time.Since(start) < stall {
					r.t.Errorf("got %d members after %v, want 1 after the stall", got, time.Since(start))
				}
				time.Sleep(time.Minute)
				if got := r.members(); got != 0 {
					r.t.Errorf("a minute later: got %d members, want the silent one evicted", got)
				}
			}, func(s *setup) { s.commitDelay = stall })
		})
	}
}

func TestShareMemberOutlivesTheStallOfItsAcknowledgement(t *testing.T) {
	withSlowGroupLog(t, func(r *fixture, log *storagetest.FaultyLog) {
		p := r.connect(plainListener)
		p.send(kafka.KeyShareGroupHeartbeat, 1, &message.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: "m", SubscribedTopicNames: []string{"t"}})
		fetch := func(epoch int32, acks ...message.AcknowledgementBatch) {
			topic := message.ShareTopic{TopicID: r.Metadata.Image().Topics()[0].ID}
			topic.Partitions = []message.SharePartition{{AcknowledgementBatches: acks}}
			p.send(kafka.KeyShareFetch, 1, &message.ShareFetchRequest{GroupID: new("g"), MemberID: new("m"), ShareSessionEpoch: epoch,
				MaxRecords: 1, MaxBytes: 1000, Topics: []message.ShareTopic{topic}})
		}
		fetch(0)
		p.produce(12, "t", kafka.TopicID{}, batch("a"))
		fetch(1)
		log.Set(storagetest.Fault{Delay: 5 * time.Minute})
		start := time.Now()
		fetch(2, message.AcknowledgementBatch{AcknowledgeTypes: []int8{int8(share.Accept)}})
		if got := r.members(); got != 1 || time.Since(start) < 5*time.Minute {
			t.Errorf("got %d members after %v, want 1 after the stall", got, time.Since(start))
		}
	})
}

func TestStallKeepsNoMemberOfAnIdleConnection(t *testing.T) {
	withSlowGroupLog(t, func(r *fixture, log *storagetest.FaultyLog) {
		idle := r.connect(plainListener)
		idle.consumerHeartbeat(0, []string{"t"}, nil)
		idle.committedOffset("g") // its hold ends early, and is reused below
		log.Set(storagetest.Fault{Delay: 5 * time.Minute})
		r.connect(plainListener).send(kafka.KeyShareGroupHeartbeat, 1,
			&message.ShareGroupHeartbeatRequest{GroupID: "other", MemberID: "m", SubscribedTopicNames: []string{"t"}})
		if got := r.members(); got != 1 {
			t.Errorf("got %d members, want only the one that has waited for the disk", got)
		}
	})
}

func TestLongFetchKeepsNoMember(t *testing.T) {
	withSlowGroupLog(t, func(r *fixture, _ *storagetest.FaultyLog) {
		p := r.connect(plainListener)
		p.consumerHeartbeat(0, []string{"t"}, nil)
		p.send(kafka.KeyFetch, 12, &message.FetchRequest{ReplicaID: -1, MaxWaitMs: 120_000, MinBytes: 1, MaxBytes: 1000, SessionEpoch: -1,
			Topics: []message.FetchTopic{{Topic: "t", Partitions: []message.FetchPartition{{CurrentLeaderEpoch: -1, LastFetchedEpoch: -1}}}}})
		if got := r.members(); got != 0 {
			t.Errorf("got %d members after a fetch of two minutes, want none", got)
		}
	})
}

func TestWaitingResponseHoldsOnlyWhatItCounts(t *testing.T) {
	withSlowGroupLog(t, func(r *fixture, _ *storagetest.FaultyLog) {
		r.topic("m", 50)
		p, all := r.connect(plainListener), make([]int32, 50)
		for i := range all {
			all[i] = int32(i)
		}
		if got := p.send(kafka.KeyProduce, 12, produceToMoving(all...)).WaitBytes; got < 50*8 {
			t.Errorf("got %d bytes for the commits of 50 partitions, want at least an offset for each", got)
		}
		_, small := p.pipeline(produceToMoving(0)) // is encoded into the buffer of the large one
		if got := cap(small.Payload.(*codec.Frame).Head()); got > 512 {
			t.Errorf("got a buffer of %d bytes for a response of %d", got, small.Payload.Size())
		}
	}, func(s *setup) { s.commitDelay = flushTime })
}

// slowDirectories makes each sync of a directory take flushTime, once it is set.
type slowDirectories struct {
	vfs.FS
	slow atomic.Bool
}

func (s *slowDirectories) SyncDir(name string) error {
	if s.slow.Load() && strings.Contains(name, "/wide-") {
		time.Sleep(flushTime)
	}
	return s.FS.SyncDir(name)
}

func TestRequestsOverManyItemsOverlapTheirSyncs(t *testing.T) {
	const items = 200
	const rounds = (items + request.MaxOverlap - 1) / request.MaxOverlap
	disk := &slowDirectories{FS: vfs.Memory()}
	withSlowGroupLog(t, func(r *fixture, _ *storagetest.FaultyLog) {
		p, id := r.connect(plainListener), r.topic("wide", items).ID
		trim, groups := message.DeleteRecordsTopic{Name: "wide"}, []string{}
		for i := range int32(items) {
			p.send(kafka.KeyProduce, 13, produceTo("", id, i, 1, batch("a")))
			trim.Partitions = append(trim.Partitions, message.DeleteRecordsPartition{PartitionIndex: i, Offset: 1})
			groups = append(groups, fmt.Sprint("g", i))
			p.send(kafka.KeyOffsetCommit, 9, commitOf(groups[i], "", -1, 1))
		}
		disk.slow.Store(true)
		for key, req := range map[kafka.APIKey]codec.Message{
			kafka.KeyDeleteRecords: &message.DeleteRecordsRequest{Topics: []message.DeleteRecordsTopic{trim}},
			kafka.KeyDeleteGroups:  &message.DeleteGroupsRequest{GroupsNames: groups},
		} {
			start := time.Now()
			p.send(key, 2, req)
			if got := time.Since(start) / flushTime; got != rounds {
				t.Errorf("%s: got %d syncs in a row, want %d", key, got, rounds)
			}
		}
	}, onDisk(disk))
}
