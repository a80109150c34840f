package group

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/group/classic"
	"kaasd/internal/group/consumer"
	"kaasd/internal/group/epoch"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/storage/storagetest"
)

// KAFKA-18916
func TestRegexFollowsTopics(t *testing.T) {
	b, m := newTestBed(t), &testMember{id: "m", regex: "b|b[0-9]"}
	b.settle(m)
	b.createTopic("b1", 3)
	b.createTopic("b10", 100)
	b.settle(m)
	b.wantAssigned(m, 5)
	b.restart()
	b.deleteTopic("b")
	b.settle(m)
	b.wantAssigned(m, 3)
	b.change(metadata.PartitionsAdded{ID: kafka.TopicID{2}, Partitions: 4})
	b.settle(m)
	b.wantAssigned(m, 4)
	m.regex, m.quiet = "", false
	b.settle(m)
	b.wantAssigned(m, 0)
}

func TestLargeGroupSettlesWithTwoAssignments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBed(t, "group.consumer.assignment.interval.ms", "1000")
		b.createTopic("b", 10_000)
		var members []*testMember
		for i := range 1000 {
			members = append(members, subscriber(fmt.Sprint(i)))
		}
		b.beat(members...)
		time.Sleep(time.Second)
		b.settle(members...)
		for _, m := range members {
			b.wantAssigned(m, 10)
		}
		if got := b.Statuses(nil)[0].Rebalances; got != 2 {
			t.Errorf("got %d assignments, want 2", got)
		}
		b.must(b.shard.Load().snapshot(t.Context()))
		b.restart()
		b.wantGroup(consumer.Type, epoch.Stable, 1000)
	})
}

func TestStableGroupWritesNothing(t *testing.T) {
	for _, m := range []*testMember{subscriber("names"), {id: "regex", regex: "b"}, {id: "thread", process: "p"}} {
		b := newStreamsBed(t, 1)
		b.settle(m)
		end := b.log.Offsets().End
		b.restart()
		b.createTopic("unrelated", 1)
		m.quiet = false
		if b.settle(m); b.log.Offsets().End != end {
			t.Errorf("%s: log end is %d, want %d", m.id, b.log.Offsets().End, end)
		}
	}
}

func TestMutePausesSessionAndRebalanceTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, slow, waiting := newTestBed(t), subscriber("slow"), subscriber("waiting")
		run := func(seconds int, members ...*testMember) {
			for range seconds {
				time.Sleep(time.Second)
				b.beat(members...)
			}
		}
		b.beat(slow, waiting, slow)
		pause := b.PauseSession(time.Now(), "g", slow.id, time.Minute)
		run(300, waiting)
		pause.Resume(time.Now())
		run(59, slow, waiting)
		b.wantAssigned(waiting, 0)
		run(2, waiting)
		b.wantAssigned(waiting, 2)
		b.wantRejected(slow, kafka.UnknownMemberID)
	})
}

func TestConsumerGroupLimits(t *testing.T) {
	b := newTestBed(t, "group.consumer.max.size", "1")
	b.options.Tenants = newTestMemory(20_000)
	b.restart()
	b.createTopic("large", 1000)
	b.wantRejected(&testMember{id: "m", regex: ".*"}, kafka.GroupMaxSizeReached)
	if b.Count("") != 0 || usage(b.Coordinator) != [numAccounts]int64{} {
		t.Errorf("a rejected join left %d groups and %v bytes", b.Count(""), usage(b.Coordinator))
	}
	m := &testMember{id: "m", topics: []string{"b"}, regex: "new.*"}
	b.settle(m)
	b.wantRejected(subscriber("second"), kafka.GroupMaxSizeReached)
	// A member keeps working when topics outgrow the budget.
	b.createTopic("new", 1000)
	b.change(metadata.PartitionsAdded{ID: kafka.TopicID{1}, Partitions: 1000})
	b.settle(m)
	b.wantAssigned(m, 2)
	b.wantGroup(consumer.Type, epoch.Assigning, 1)
}

func TestAssignmentIsCommittedBeforeItIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, outcome := range []storagetest.Outcome{storagetest.FailStored, storagetest.FailLost} {
			b, first, second := newTestBed(t), subscriber("first"), subscriber("second")
			faulty := storagetest.NewFaultyLog(b.log)
			b.log = faulty
			b.restart()
			faulty.Set(storagetest.Fault{Delay: 100 * time.Millisecond})
			start := time.Now()
			if b.beat(first); time.Since(start) != 100*time.Millisecond {
				t.Errorf("the join took %v, want one commit", time.Since(start))
			}
			faulty.Set(storagetest.Fault{Outcome: outcome})
			b.wantRejected(second, kafka.CoordinatorNotAvailable)
			b.log = faulty.Log
			b.restart()
			b.settle(first, second)
			b.wantAssigned(second, 1)
		}
	})
}

// rejectingLog fails appends while err is set.
type rejectingLog struct {
	storage.Log
	err error
}

func (l *rejectingLog) AppendWith(b record.Batch, now time.Time, o storage.AppendOptions) (storage.Appended, error) {
	if l.err != nil {
		return storage.Appended{}, l.err
	}
	return l.Log.AppendWith(b, now, o)
}

func TestFailedAppendIsRepeated(t *testing.T) {
	b, first, second := newTestBed(t), subscriber("first"), subscriber("second")
	log := &rejectingLog{Log: b.log}
	b.log = log
	b.restart()
	b.beat(first)
	log.err = errors.New("disk full")
	b.wantRejected(second, kafka.CoordinatorNotAvailable)
	b.wantRejected(second, kafka.CoordinatorNotAvailable)
	log.err = nil
	b.settle(first, second)
	b.restart()
	b.wantGroup(consumer.Type, epoch.Stable, 2)
}

func TestMembersRejoinAfterPowerFailure(t *testing.T) {
	b, m := newTestBed(t), subscriber("m")
	b.beat(m)
	b.must(b.ResetMembers(t.Context(), time.Now()))
	b.wantRejected(m, kafka.UnknownMemberID)
	b.must(b.Delete(t.Context(), time.Now(), "g")) // as if the log had lost the group
	b.wantRejected(m, kafka.UnknownMemberID)
}

// KafkaJS and aiokafka would otherwise keep their old position, and commit it over the lowered one.
func TestClassicMembersRejoinAfterPowerFailure(t *testing.T) {
	b := newTestBed(t)
	id := b.joinClassic()
	commit := func() error {
		return b.Commit(t.Context(), time.Now(), "g", &CommitRequest{MemberID: id, Generation: 1, Topics: offset(1, 0, 5)})
	}
	b.restart()
	wantCode(t, "commit after a restart", commit(), kafka.NoError)
	b.must(b.ResetMembers(t.Context(), time.Now()))
	wantCode(t, "commit after the reset", commit(), kafka.UnknownMemberID)
	b.restart()
	wantCode(t, "commit after the reset and a restart", commit(), kafka.UnknownMemberID)
}

func TestTransactionalCommitChecksMemberEpoch(t *testing.T) {
	b, m := newTestBed(t), subscriber("m")
	b.beat(m)
	for _, tt := range []struct {
		request CommitRequest
		want    kafka.Code
	}{
		{CommitRequest{MemberID: "m", Generation: m.epoch}, kafka.NoError},
		{CommitRequest{Generation: -1}, kafka.NoError},
		{CommitRequest{MemberID: "x", Generation: m.epoch}, kafka.UnknownMemberID},
		{CommitRequest{MemberID: "m", Generation: m.epoch - 1}, kafka.IllegalGeneration},
		{CommitRequest{MemberID: "m", Generation: m.epoch - 1, SupportsNotFound: true}, kafka.StaleMemberEpoch},
	} {
		tt.request.Topics = offset(1, 0, 5)
		wantCode(t, fmt.Sprint(tt.request), b.CommitPending(t.Context(), time.Now(), "g", kafka.Producer{}, &tt.request, func() error { return nil }), tt.want)
	}
}

// joinClassic makes a stable classic group whose member owns both partitions of "b".
func (b *testBed) joinClassic() (memberID string) {
	r := classicJoin("")
	r.Protocols[0].Metadata[1] = 0 // the version without owned partitions
	id := b.Join(time.Now(), "g", r).await().MemberID
	assignment := []byte{0, 0, 0, 0, 0, 1, 0, 1, 'b', 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 1, 0xff, 0xff, 0xff, 0xff}
	b.must(b.Sync(time.Now(), "g", &classic.SyncRequest{MemberID: id, Generation: 1, Assignments: map[string][]byte{id: assignment}}).await().Err)
	return id
}

func TestMigrationPolicy(t *testing.T) {
	for _, policy := range []string{"bidirectional", "UPGRADE", "downgrade", "disabled"} {
		synctest.Test(t, func(t *testing.T) {
			b, m := newTestBed(t, "group.consumer.migration.policy", policy), subscriber("m")
			b.PauseSession(time.Now(), "g", b.joinClassic(), time.Minute)
			if policy == "downgrade" || policy == "disabled" {
				b.wantRejected(m, kafka.GroupIDNotFound)
				b.wantGroup(classic.Type, epoch.Stable, 1)
				return
			}
			b.beat(m)
			time.Sleep(30 * time.Second) // the classic member is still muted
			b.restart()
			b.beat(m)
			b.wantAssigned(m, 0)
			m.epoch = epoch.LeaveEpoch
			if b.beat(m); policy == "bidirectional" {
				b.wantGroup(classic.Type, "PreparingRebalance", 1)
			} else {
				b.wantGroup(consumer.Type, epoch.Assigning, 1)
			}
		})
	}
}

func TestEmptyGroupChangesTypeAndKeepsOffsets(t *testing.T) {
	for _, m := range []*testMember{subscriber("consumer"), {id: "streams", process: "p"}} {
		b := newStreamsBed(t, 1)
		mustCommit(t, b.Coordinator, "g", offset(1, 0, 7))
		b.beat(m)
		b.wantGroup(m.id, epoch.Stable, 1)
		m.epoch = epoch.LeaveEpoch
		b.beat(m)
		b.joinClassic()
		b.restart()
		b.wantGroup(classic.Type, epoch.Stable, 1)
		if got := fetchOffset(t, b.Coordinator, "g", 1, 0); got != 7 {
			t.Errorf("offset: got %d, want 7", got)
		}
	}
}
