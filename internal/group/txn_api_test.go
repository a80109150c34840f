package group

import (
	"math"
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

var testProducer = kafka.Producer{ID: 7, Epoch: 1}

func verified() error { return nil }

func mustCommitPending(t *testing.T, c *Coordinator, p kafka.Producer, value int64) {
	t.Helper()
	r := &CommitRequest{Generation: -1, Topics: offset(1, 0, value)}
	wantCode(t, "CommitPending", c.CommitPending(t.Context(), time.Now(), "g", p, r, verified), kafka.NoError)
}

func mustEndTxn(t *testing.T, c *Coordinator, p kafka.Producer, before int64, commit bool) {
	t.Helper()
	wantCode(t, "EndTxn", c.EndTxn(t.Context(), time.Now(), "g", p, before, commit), kafka.NoError)
}

func wantOffset(t *testing.T, c *Coordinator, want int64, unstable bool) {
	t.Helper()
	topics := offset(1, 0, 0)
	wantCode(t, "FetchOffsets", c.FetchOffsets(t.Context(), "g", topics), kafka.NoError)
	if got := topics[0].Partitions[0]; got.Offset != want || got.Unstable != unstable {
		t.Errorf("got offset %d, unstable %t, want %d, %t", got.Offset, got.Unstable, want, unstable)
	}
}

func TestPendingOffsetsSurviveSnapshotAndRestart(t *testing.T) {
	for commit, want := range map[bool]int64{true: 9, false: 3} {
		log := newLog(t, LogConfig(storage.FlushInterval))
		c, stop := start(t, log, testOptions())
		mustCommit(t, c, "g", offset(1, 0, 3))
		mustCommitPending(t, c, testProducer, 9)
		end, err := c.PrepareTxn(t.Context(), "g", testProducer.ID)
		wantCode(t, "PrepareTxn", err, kafka.NoError)
		wantCode(t, "snapshot", c.shard.Load().snapshot(t.Context()), kafka.NoError)
		stop()
		c, stop = start(t, log, testOptions())
		wantOffset(t, c, 3, true)
		mustEndTxn(t, c, testProducer, end, commit)
		stop()
		c, _ = start(t, log, testOptions())
		wantOffset(t, c, want, false)
	}
}

func TestRepeatedEndTxnSparesTheNextTransaction(t *testing.T) {
	c := open(t, nil)
	mustCommitPending(t, c, testProducer, 1)
	end, _ := c.PrepareTxn(t.Context(), "g", testProducer.ID)
	mustEndTxn(t, c, testProducer, end, true)
	mustCommitPending(t, c, testProducer, 2)
	mustEndTxn(t, c, testProducer, end, true)
	mustEndTxn(t, c, kafka.Producer{ID: testProducer.ID}, math.MaxInt64, true)
	wantOffset(t, c, 1, true)
}

func TestLastWrittenOffsetWins(t *testing.T) {
	c, other := open(t, nil), kafka.Producer{ID: 8}
	mustCommitPending(t, c, testProducer, 1)
	mustCommit(t, c, "g", offset(1, 0, 2))
	mustCommitPending(t, c, other, 3)
	mustEndTxn(t, c, testProducer, math.MaxInt64, true)
	wantOffset(t, c, 2, true)
	mustCommitPending(t, c, testProducer, 4)
	mustEndTxn(t, c, testProducer, math.MaxInt64, true)
	mustEndTxn(t, c, other, math.MaxInt64, true)
	wantOffset(t, c, 4, false)
}

func TestAbortDuringVerificationRejectsOffsets(t *testing.T) {
	c := open(t, nil)
	err := c.CommitPending(t.Context(), time.Now(), "g", testProducer, &CommitRequest{Generation: -1, Topics: offset(1, 0, 1)}, func() error {
		return c.EndTxn(t.Context(), time.Now(), "g", testProducer, math.MaxInt64, false)
	})
	wantCode(t, "CommitPending", err, kafka.ConcurrentTransactions)
	wantOffset(t, c, -1, false)
}

func TestPendingOffsetsRequireTheCurrentGeneration(t *testing.T) {
	c := open(t, nil)
	member := c.Join(time.Now(), "g", classicJoin("")).await()
	for _, tc := range []struct {
		memberID   string
		generation int32
		want       kafka.Code
	}{
		{member.MemberID, 1, kafka.NoError},
		{member.MemberID, 0, kafka.IllegalGeneration},
		{"zombie", 1, kafka.UnknownMemberID},
		{"", -1, kafka.NoError}, // a producer that predates KIP-447
	} {
		r := &CommitRequest{MemberID: tc.memberID, Generation: tc.generation, Topics: offset(1, 0, 1)}
		wantCode(t, "member "+tc.memberID, c.CommitPending(t.Context(), time.Now(), "g", testProducer, r, verified), tc.want)
	}
}

// KAFKA-19163.
func TestExpiryKeepsPendingOffsets(t *testing.T) {
	for _, committed := range []int64{-1, 3} {
		c := open(t, nil)
		if committed >= 0 {
			mustCommit(t, c, "g", offset(1, 0, committed))
		}
		mustCommitPending(t, c, testProducer, 9)
		c.shard.Load().expireOffsets(time.Now().Add(2 * c.opts.Retention))
		wantOffset(t, c, committed, true)
		mustEndTxn(t, c, testProducer, math.MaxInt64, true)
		wantOffset(t, c, 9, false)
	}
}

func TestPendingOffsetsReserveMemoryForTheirCommit(t *testing.T) {
	c := open(t, func(o *Options) { o.Tenants = newTestMemory(3000) })
	mustCommitPending(t, c, testProducer, 9)
	r := &CommitRequest{Generation: -1, Topics: offset(2, 0, 1)}
	wantCode(t, "CommitPending", c.CommitPending(t.Context(), time.Now(), "g", testProducer, r, verified), kafka.InvalidCommitOffsetSize)
	before := usage(c)[offsetAccount]
	mustEndTxn(t, c, testProducer, math.MaxInt64, true)
	if after := usage(c)[offsetAccount]; after > before {
		t.Errorf("the commit grew the account from %d to %d bytes", before, after)
	}
}

func TestTopicDeletionDropsPendingOffsets(t *testing.T) {
	c := open(t, nil)
	mustCommitPending(t, c, testProducer, 9)
	c.DropTopics(time.Now(), kafka.TopicID{1})
	mustEndTxn(t, c, testProducer, math.MaxInt64, true)
	wantOffset(t, c, -1, false)
}
