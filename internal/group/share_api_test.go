package group

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/tenant"
)

var sharedPartition = share.Key{Topic: kafka.TopicID{1}}

// acquireOne creates the share group "g", whose member "m" acquires offset 0.
func (b *testBed) acquireOne() {
	log, read := newLog(b.t, LogConfig(storage.FlushOS)), storage.Read{AtLeast1: true}
	_, err := log.Append(record.NewBuilder(record.None).Add(0, nil, nil).Batch(), time.Now())
	b.must(err)
	slice, err := log.Read(b.t.Context(), read)
	b.must(err)
	defer slice.Records.Release()
	scan, err := share.NewScan(read, slice, 1)
	b.must(err)
	b.must(b.AlterShareOffsets(b.t.Context(), time.Now(), "g", map[share.Key]int64{sharedPartition: 0}, tenant.Owner{}))
	s, _, err := b.BeginShare(time.Now(), "g", &share.Request{MemberID: "m"})
	b.must(err)
	_, err = s.Acquire(b.t.Context(), time.Now(), sharedPartition, &scan, share.Limits{Records: 1, AtLeast1: true})
	b.must(err)
}

func (b *testBed) acceptOne() error {
	s, _, err := b.BeginShare(time.Now(), "g", &share.Request{MemberID: "m", Epoch: 1,
		Acks: []share.PartitionAcks{{Key: sharedPartition, Acks: []share.Ack{{Types: []int8{share.Accept}}}}}})
	b.must(err)
	return s.Wait(b.t.Context())
}

func logsEndingAt(end int64) PartitionOffsets {
	return func(kafka.TopicID, int32) (storage.Offsets, bool) {
		return storage.Offsets{HighWatermark: end, End: end}, true
	}
}

func (b *testBed) wantShareLag(want int64) {
	b.t.Helper()
	if got := b.Statuses(logsEndingAt(1))[0].Topics[0].Lag; got != want {
		b.t.Errorf("got lag %d, want %d", got, want)
	}
}

func TestShareAcknowledgementWaitsForCommit(t *testing.T) {
	const delay = 100 * time.Millisecond
	for outcome, want := range map[storagetest.Outcome]struct {
		code kafka.Code
		lag  int64
	}{
		storagetest.Succeed:    {kafka.NoError, 0},
		storagetest.FailStored: {kafka.CoordinatorNotAvailable, 0},
		storagetest.FailLost:   {kafka.CoordinatorNotAvailable, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newTestBed(t)
			faulty := storagetest.NewFaultyLog(b.log)
			b.log = faulty
			b.restart()
			b.acquireOne()
			faulty.Set(storagetest.Fault{Delay: delay, Outcome: outcome})
			start := time.Now()
			wantCode(t, "acknowledge", b.acceptOne(), want.code)
			if got := time.Since(start); got != delay {
				t.Errorf("waited %v, want %v", got, delay)
			}
			b.log = faulty.Log
			b.restart()
			b.wantShareLag(want.lag)
		})
	}
}

func TestShareStateSurvivesSnapshotAndRetention(t *testing.T) {
	b := newTestBed(t)
	b.acquireOne()
	b.must(b.acceptOne())
	b.shard.Load().expireOffsets(time.Now().AddDate(1, 0, 0))
	b.must(b.shard.Load().snapshot(t.Context()))
	b.restart()
	b.wantShareLag(0)
	b.must(b.LowerOffsets(t.Context(), time.Now(), logEndAt(0)))
	b.restart()
	b.wantShareLag(1)
}

func TestShareMemoryIsBoundedAndReleased(t *testing.T) {
	b := newTestBed(t)
	b.options.Tenants = newTestMemory(6000)
	b.restart()
	b.acquireOne()
	err := b.AlterShareOffsets(t.Context(), time.Now(), "other", map[share.Key]int64{sharedPartition: 0}, tenant.Owner{})
	wantCode(t, "a second group", err, kafka.GroupMaxSizeReached)
	b.must(b.Delete(t.Context(), time.Now(), "g"))
	if used, sessions := usage(b.Coordinator), b.options.Tenants.Total(tenant.ShareSessions); used != [numAccounts]int64{} || sessions != 0 {
		t.Errorf("got %v bytes and %d sessions, want none", used, sessions)
	}
}
