//go:build !nocluster

package provision

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/group"
	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/remote"
)

// groupMember sends the requests of a classic group's only member, or of an operator.
type groupMember struct {
	groups     *group.Coordinator
	group, id  string
	generation int32
}

func operatorOf(groups *group.Coordinator, name string) groupMember {
	return groupMember{groups: groups, group: name, generation: -1}
}

func eventsOffset(partition int32, offset int64) []group.Topic {
	committed := group.Committed{Offset: offset, LeaderEpoch: -1, At: time.Now().UnixMilli(), Expires: -1}
	return []group.Topic{{ID: events[0].ID, Name: "events", Partitions: []group.Partition{{Partition: partition, Committed: committed}}}}
}

func (m groupMember) commit(ctx context.Context, partition int32, offset int64) error {
	r := &group.CommitRequest{MemberID: m.id, Generation: m.generation, Topics: eventsOffset(partition, offset)}
	return m.groups.Commit(ctx, time.Now(), m.group, r)
}

func (m groupMember) fetch(ctx context.Context, partition int32) (int64, error) {
	topics := eventsOffset(partition, 0)
	err := m.groups.FetchOffsets(ctx, m.group, topics)
	return topics[0].Partitions[0].Offset, err
}

// joinGroup replaces the member that an earlier call has left in the group.
func joinGroup(ctx context.Context, groups *group.Coordinator, name string) (groupMember, error) {
	const instance = "only"
	join := &classic.JoinRequest{
		InstanceID: instance, SessionTimeout: time.Minute, RebalanceTimeout: time.Minute,
		ProtocolType: "test", Protocols: []classic.Protocol{{Name: "all"}},
	}
	joined, err := resultOf(ctx, groups.Join(time.Now(), name, join))
	if err := errors.Join(err, joined.Err); err != nil {
		return groupMember{}, err
	}
	sync := &classic.SyncRequest{MemberID: joined.MemberID, InstanceID: instance, Generation: joined.Generation}
	synced, err := resultOf(ctx, groups.Sync(time.Now(), name, sync))
	return groupMember{groups, name, joined.MemberID, joined.Generation}, errors.Join(err, synced.Err)
}

func resultOf[T any](ctx context.Context, p *group.Pending[T]) (result T, err error) {
	select {
	case <-p.Done():
		return p.Result(ctx)
	case <-ctx.Done():
		return result, ctx.Err()
	}
}

func (m groupMember) leave(ctx context.Context) error {
	results, err := m.groups.Leave(ctx, time.Now(), m.group, []classic.LeavingMember{{MemberID: m.id}})
	return errors.Join(append(results, err)...)
}

// fastGroups is a broker with the first partition of events and the group shard.
type fastGroups struct {
	*fastOwner
	groups *group.Coordinator
	ctx    context.Context
}

func (f *fastOwners) nextWithGroups() *fastGroups {
	o := &fastGroups{fastOwner: f.next(), ctx: f.t.Context()}
	log, err := o.store.Acquire(o.ctx, remote.Ownership{
		Partition: groupShard, Epoch: f.epoch, Fence: kv.ValueEqual("owner", []byte(string('z'-f.epoch))), Config: group.LogConfig(storage.FlushAlways),
	})
	must(f.t, err)
	options := group.DefaultOptions()
	options.Classic.InitialDelay = 0
	options.Remote = struct{ group.Remote }{} // only makes it behave as in a cluster
	o.groups, err = group.Open(o.ctx, log, options, zap.NewNop())
	must(f.t, err)
	return o
}

// newFastGroups returns a broker with 100 records, and a member of the group g whose offset 10 is in
// the bucket. Only etcd has its offset 20.
func newFastGroups(t *testing.T) (*fastOwners, *fastGroups, groupMember) {
	f := newFastOwners(t)
	o := f.nextWithGroups()
	for range 100 {
		o.send("record")
	}
	must(t, o.Sync(o.ctx))
	m := o.join("g")
	must(t, m.commit(o.ctx, 0, 10), m.commit(o.ctx, 0, 20))
	return f, o, m
}

func (o *fastGroups) join(name string) groupMember {
	m, err := joinGroup(o.ctx, o.groups, name)
	must(o.t, err)
	return m
}

func (o *fastGroups) offset(name string) int64 {
	offset, err := operatorOf(o.groups, name).fetch(o.ctx, 0)
	must(o.t, err)
	return offset
}

// recoverGroups loses etcd, and starts a broker after the recovery.
func (f *fastOwners) recoverGroups(fastOffsets bool) (*fastGroups, Recovery) {
	f.kv = kvtest.NewMemory()
	report, err := Recover(f.t.Context(), Options{KV: f.kv, Bucket: f.bucket, FastOffsets: fastOffsets})
	must(f.t, err)
	f.epoch = 20
	return f.nextWithGroups(), report
}

func TestRecoveryLosesOnlyCommitsThatAdvance(t *testing.T) {
	producer := kafka.Producer{ID: 7}
	pend := func(o *fastGroups, offset int64) error {
		r := &group.CommitRequest{Generation: -1, Topics: eventsOffset(0, offset)}
		return o.groups.CommitPending(o.ctx, time.Now(), "g", producer, r, func() error { return nil })
	}
	end := func(o *fastGroups) error {
		before, err := o.groups.PrepareTxn(o.ctx, "g", producer.ID)
		return errors.Join(err, o.groups.EndTxn(o.ctx, time.Now(), "g", producer, before, true))
	}
	for name, tc := range map[string]struct {
		then  func(*fastGroups, groupMember) error
		group string
		want  int64
	}{
		"nothing": {func(*fastGroups, groupMember) error { return nil }, "g", 10},
		"two seconds": {func(o *fastGroups, m groupMember) error {
			time.Sleep(2 * time.Second)
			return m.commit(o.ctx, 0, 30)
		}, "g", 20},
		"a seek": {func(o *fastGroups, m groupMember) error {
			return errors.Join(m.commit(o.ctx, 0, 5), m.commit(o.ctx, 0, 6))
		}, "g", 5},
		"a first commit": {func(o *fastGroups, _ groupMember) error { return o.join("h").commit(o.ctx, 0, 3) }, "h", 3},
		"a transaction": {func(o *fastGroups, m groupMember) error {
			return errors.Join(pend(o, 40), end(o), m.commit(o.ctx, 0, 50))
		}, "g", 40},
		"a commit beside pending offsets": {func(o *fastGroups, m groupMember) error {
			return errors.Join(pend(o, 40), m.commit(o.ctx, 0, 30))
		}, "g", 30},
		"a reset": {func(o *fastGroups, m groupMember) error {
			return errors.Join(m.leave(o.ctx), operatorOf(o.groups, "g").commit(o.ctx, 0, 90))
		}, "g", 90},
		"a reset to the same offset": {func(o *fastGroups, m groupMember) error {
			go func() { _ = m.leave(o.ctx) }()
			synctest.Wait()
			return operatorOf(o.groups, "g").commit(o.ctx, 0, 20)
		}, "g", 20},
		"a reset of another group": {func(o *fastGroups, m groupMember) error {
			other := operatorOf(o.groups, "h")
			return errors.Join(other.commit(o.ctx, 0, 1), m.commit(o.ctx, 0, 30), other.commit(o.ctx, 0, 2))
		}, "h", 2},
		"the group's deletion": {func(o *fastGroups, m groupMember) error {
			return errors.Join(m.leave(o.ctx), o.groups.Delete(o.ctx, time.Now(), "g"))
		}, "g", -1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, o, m := newFastGroups(t)
				must(t, tc.then(o, m))
				o.crash()
				recovered, _ := f.recoverGroups(true)
				equal(t, "offset", recovered.offset(tc.group), tc.want)
			})
		})
	}
}

func TestSuccessorKeepsACopiedCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, first, _ := newFastGroups(t)
		first.crash()
		second := f.nextWithGroups()
		equal(t, "offset after the takeover", second.offset("g"), 20)
		time.Sleep(100 * time.Millisecond) // for the upload
		second.crash()
		recovered, _ := f.recoverGroups(true)
		equal(t, "offset after the recovery", recovered.offset("g"), 20)
	})
}

// The application deletes the records that it has committed, on a broker other than its coordinator.
func TestLostCommitLeavesNoOffsetBeforeTheLog(t *testing.T) {
	for fastOffsets, want := range map[bool]struct {
		offset  int64
		warning string
	}{true: {20, "raised to the start"}, false: {10, "reset them to the earliest"}} {
		synctest.Test(t, func(t *testing.T) {
			f, o, m := newFastGroups(t)
			idle := operatorOf(o.groups, "idle")
			must(t, m.commit(o.ctx, 0, 10), idle.commit(o.ctx, 0, 10), o.join("ahead").commit(o.ctx, 0, 50))
			_, err := o.DeleteRecords(o.ctx, 20)
			must(t, err, m.commit(o.ctx, 0, 20))
			o.crash()

			recovered, report := f.recoverGroups(fastOffsets)
			got := []int64{recovered.offset("g"), recovered.offset("idle"), recovered.offset("ahead")}
			equal(t, "offsets", got, []int64{want.offset, 10, 50})
			warnings := slices.DeleteFunc(report.Warnings, func(w string) bool { return !strings.HasPrefix(w, "group ") })
			const subject = `group "g" has offsets before the start of topic "events", in partitions [0]`
			if len(warnings) != 1 || !strings.HasPrefix(warnings[0], subject) || !strings.Contains(warnings[0], want.warning) {
				t.Errorf("got the warnings %q, want one with %q and %q", warnings, subject, want.warning)
			}
		})
	}
}
