package group

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/record"
	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// markedLog collects the marks of a log's appends.
type markedLog struct {
	rejectingLog
	marks []storage.Repeatable
}

func (l *markedLog) AppendWith(b record.Batch, now time.Time, o storage.AppendOptions) (storage.Appended, error) {
	if o.Repeatable != nil {
		l.marks = append(l.marks, *o.Repeatable)
	}
	return l.rejectingLog.AppendWith(b, now, o)
}

// markedBed is a cluster's coordinator. The group g has a member, and the offset 5 in both partitions of b.
type markedBed struct {
	*testBed
	marked *markedLog
	member CommitRequest
}

func newMarkedBed(t *testing.T, isClassic bool) *markedBed {
	b := &markedBed{testBed: newTestBed(t)}
	b.marked = &markedLog{Log: b.log}
	b.log = b.marked
	inCluster(&b.options)
	b.restart()
	if isClassic {
		b.member = CommitRequest{MemberID: b.joinClassic(), Generation: 1}
	} else {
		m := subscriber("m")
		b.settle(m)
		b.member = CommitRequest{MemberID: m.id, Generation: m.epoch, SupportsNotFound: true}
	}
	b.member.Client = tenant.Owner{User: "alice"}
	b.commit(offset(1, 0, 5), offset(1, 1, 5))
	return b
}

func (b *markedBed) commit(topics ...[]Topic) {
	b.t.Helper()
	r := b.member
	r.Topics = slices.Concat(topics...)
	b.must(b.Commit(b.t.Context(), time.Now(), "g", &r))
}

func edited(topics []Topic, edit func(*Partition)) []Topic {
	edit(&topics[0].Partitions[0])
	return topics
}

func TestOnlyAMembersAdvanceIsMarked(t *testing.T) {
	withMetadata := func(p *Partition) { p.Metadata = "m" }
	expiring := func(after time.Duration) func(*Partition) {
		return func(p *Partition) {
			p.At += after.Milliseconds()
			p.Expires = p.At + time.Hour.Milliseconds()
		}
	}
	for name, tc := range map[string]struct {
		run   func(*markedBed)
		marks int
	}{
		"first commit":          {func(*markedBed) {}, 0},
		"advance":               {func(b *markedBed) { b.commit(offset(1, 0, 6)) }, 1},
		"advance of one of two": {func(b *markedBed) { b.commit(offset(1, 0, 5), offset(1, 1, 6)) }, 1},
		"advance with metadata": {func(b *markedBed) { b.commit(edited(offset(1, 0, 6), withMetadata)) }, 1},
		"only metadata":         {func(b *markedBed) { b.commit(edited(offset(1, 0, 5), withMetadata)) }, 0},
		"advance and seek":      {func(b *markedBed) { b.commit(offset(1, 0, 6), offset(1, 1, 4)) }, 0},
		"advance and new topic": {func(b *markedBed) { b.commit(offset(1, 0, 6), offset(2, 0, 1)) }, 0},
		"advance from no offset": {func(b *markedBed) {
			b.commit(offset(1, 0, -1))
			b.commit(offset(1, 0, 6))
		}, 0},
		"advance after a takeover": {func(b *markedBed) {
			b.restart()
			b.commit(offset(1, 0, 6))
		}, 1},
		"own retention, extended a little and then a lot": {func(b *markedBed) {
			b.commit(edited(offset(1, 0, 4), expiring(0)))
			b.commit(edited(offset(1, 0, 6), expiring(time.Second)))
			b.commit(edited(offset(1, 0, 7), expiring(time.Hour)))
		}, 1},
		"snapshot": {func(b *markedBed) { b.must(b.shard.Load().snapshot(b.t.Context())) }, 0},
		"beside and after a transaction": {func(b *markedBed) {
			mustCommitPending(b.t, b.Coordinator, testProducer, 9)
			b.commit(offset(1, 1, 6))
			mustEndTxn(b.t, b.Coordinator, testProducer, b.log.Offsets().End, true)
			b.commit(offset(1, 1, 7))
		}, 1},
		"operator": {func(b *markedBed) {
			b.must(b.ResetMembers(b.t.Context(), time.Now()))
			mustCommit(b.t, b.Coordinator, "g", offset(1, 0, 6))
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			for _, isClassic := range []bool{true, false} {
				b := newMarkedBed(t, isClassic)
				tc.run(b)
				if got := len(b.marked.marks); got != tc.marks {
					t.Errorf("classic=%t: got %d marked records, want %d", isClassic, got, tc.marks)
				}
			}
		})
	}
}

func TestMarkNamesTheGroupAndItsTenant(t *testing.T) {
	b := newMarkedBed(t, true)
	b.options.Tenants.SetPolicy(tenant.Policy{
		Pools: []tenant.Pool{{Name: "shop"}},
		Match: func(string, tenant.Owner) (int, bool) { return 0, false },
	})
	b.commit(offset(1, 0, 6))
	if diff := cmp.Diff([]storage.Repeatable{{Group: "g", Tenant: tenant.Name{Pool: "shop"}}}, b.marked.marks); diff != "" {
		t.Errorf("marks (-want +got):\n%s", diff)
	}
}

// The record of the member's leaving would otherwise have taken its commit to the bucket.
func TestOperatorDoesNotRepeatACopyUnwritten(t *testing.T) {
	b := newMarkedBed(t, true)
	b.commit(offset(1, 0, 6))
	b.marked.err = errors.New("the log takes no membership")
	_, err := b.Leave(t.Context(), time.Now(), "g", []classic.LeavingMember{{MemberID: b.member.MemberID}})
	b.must(err)
	end := b.log.Offsets().End
	mustCommit(t, b.Coordinator, "g", offset(1, 0, 6))
	if got := b.log.Offsets().End - end; got != 1 || len(b.marked.marks) != 1 {
		t.Errorf("got %d more records and %d marks in all, want 1 of each", got, len(b.marked.marks))
	}
}

// A successor would let an operator repeat the commit, because it finds no member.
func TestCommitOfAnUnsavedMemberIsNotMarked(t *testing.T) {
	b := newMarkedBed(t, true)
	b.must(b.ResetMembers(t.Context(), time.Now()))
	first := b.Join(time.Now(), "g", classicJoin("")).await()
	b.Join(time.Now(), "g", classicJoin("")) // starts a rebalance before the first member has synced
	b.member.MemberID, b.member.Generation = first.MemberID, first.Generation
	wantCode(t, "Join", first.Err, kafka.NoError)
	b.commit(offset(1, 0, 6))
	if got := len(b.marked.marks); got != 0 {
		t.Errorf("got %d marked records, want none", got)
	}
}

func TestCommitAfterASnapshotOfARebalanceIsNotMarked(t *testing.T) {
	b := newMarkedBed(t, true)
	b.Join(time.Now(), "g", classicJoin(""))
	b.commit(offset(1, 0, 6))
	b.must(b.shard.Load().snapshot(t.Context()))
	b.commit(offset(1, 0, 7))
	if got := len(b.marked.marks); got != 1 {
		t.Errorf("got %d marked records, want only the one before the snapshot", got)
	}
}
