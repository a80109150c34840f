package group

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

type fakeLease struct{ inDoubt, revoked atomic.Bool }

func (l *fakeLease) Serving() bool { return !l.inDoubt.Load() }

func (l *fakeLease) Confirm(context.Context) error {
	if l.revoked.Load() {
		return errors.New("revoked")
	}
	return nil
}

type fakeRemote struct {
	Remote
	catchUp func() error
}

func (r fakeRemote) CatchUp(context.Context) error { return r.catchUp() }

func TestLoadDropsOffsetsOnlyAfterCatchingUp(t *testing.T) {
	b := newTestBed(t)
	image := b.meta.Image()
	b.createTopic("c", 1)
	mustCommit(t, b.Coordinator, "g", append(offset(1, 0, 5), offset(2, 0, 7)...))
	b.stop()
	b.deleteTopic("b")

	o, failure := b.options, errors.New("etcd is down")
	o.Metadata = func() *metadata.Image { return image }
	o.Remote = fakeRemote{catchUp: func() error {
		if failure == nil {
			image = b.meta.Image()
		}
		return failure
	}}
	s := NewShards(1, o, zap.NewNop())
	if err := s.Load(t.Context(), 0, b.log); !errors.Is(err, failure) {
		t.Fatalf("got %v, want %v", err, failure)
	}
	failure = nil
	b.must(s.Load(t.Context(), 0, b.log))
	c := s.For("g")
	if got := allOffsets(t, c, "g"); len(got) != 1 || got[0].Name != "c" {
		t.Errorf("got offsets %v, want those of the topic c", got)
	}
	if s.Unload(0); usage(c) != [numAccounts]int64{} {
		t.Errorf("got memory use %v after Unload", usage(c))
	}
}

func TestMembersOutlastADoubtfulLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, lease := newTestBed(t), new(fakeLease)
		b.options.Lease = lease
		b.restart()
		joined, err := b.ShareHeartbeat(t.Context(), time.Now(), "g", &share.Heartbeat{MemberID: "m", Topics: []string{"b"}})
		b.must(err)
		lease.inDoubt.Store(true)
		time.Sleep(5 * time.Minute)
		lease.inDoubt.Store(false)
		time.Sleep(time.Second)
		_, err = b.ShareHeartbeat(t.Context(), time.Now(), "g", &share.Heartbeat{MemberID: "m", Epoch: joined.Epoch})
		wantCode(t, "heartbeat", err, kafka.NoError)
	})
}

func TestFormerCoordinatorReturnsNoOffsets(t *testing.T) {
	lease := new(fakeLease)
	c := open(t, func(o *Options) { o.Lease = lease })
	lease.revoked.Store(true)
	wantCode(t, "FetchOffsets", c.FetchOffsets(t.Context(), "g", offset(1, 0, 0)), kafka.CoordinatorNotAvailable)
	_, err := c.FetchAllOffsets(t.Context(), "g")
	wantCode(t, "FetchAllOffsets", err, kafka.CoordinatorNotAvailable)
}

func TestWaitForRejectsPositionOfAnotherOwner(t *testing.T) {
	c := open(t, nil)
	mustCommit(t, c, "g", offset(1, 0, 1))
	o := c.log.Offsets()
	wantCode(t, "same epoch", c.WaitFor(t.Context(), LogPosition{o.Epoch, o.End}), kafka.NoError)
	wantCode(t, "earlier epoch", c.WaitFor(t.Context(), LogPosition{o.Epoch - 1, o.End}), kafka.CoordinatorNotAvailable)
}
