package txn

import (
	"encoding/hex"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/tenant"
)

func (f *fixture) joinCluster() {
	f.options.Remote = clusterOfOne{}
	f.options.Sync = false
	f.restart()
}

// becomeRegular commits two transactions, and returns the producer that asked for the second.
func (f *fixture) becomeRegular() (committer kafka.Producer) {
	for range 2 {
		committer = f.producer
		f.must(f.write())
		f.must(f.end(true))
	}
	return committer
}

// withRegularProducer runs test in a cluster whose log presumes the next transaction.
func withRegularProducer(t *testing.T, test func(t *testing.T, f *fixture, committer kafka.Producer)) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, true)
		f.joinCluster()
		test(t, f, f.becomeRegular())
	})
}

func (f *fixture) add(participants ...Participant) error {
	return f.Add(f.t.Context(), time.Now(), "tx", f.producer, participants, tenant.Owner{})
}

// serialCommits returns how many commits of the transaction log a transaction waits for.
func (f *fixture) serialCommits(participants ...Participant) int {
	const delay = 100 * time.Millisecond
	f.faulty.Set(storagetest.Fault{Delay: delay})
	start := time.Now()
	for _, p := range participants {
		f.must(f.add(p))
		f.must(f.Verify(f.t.Context(), time.Now(), "tx", f.producer, []Participant{p})[0])
	}
	f.must(f.end(true))
	return int(time.Since(start) / delay)
}

// failOver loses what the coordinator has not committed. Release 0.2.0 skips state.Presumed.
func (f *fixture) failOver(toOldRelease bool) {
	f.restart()
	synctest.Wait() // for the background delivery of markers
	if e := f.shard.Load().find("tx", false); toOldRelease {
		e.inspect(func() { e.state.Presumed = false })
	}
}

func TestSerialCommitsOfATransaction(t *testing.T) {
	other := Participant{Group: "other"}
	for name, tt := range map[string]struct {
		singleNode   bool
		pause        time.Duration
		participants []Participant
		v1, v2       int
	}{
		"at once":         {participants: both, v1: 2, v2: 1},
		"after a pause":   {pause: aheadWindow - time.Second, participants: both, v1: 2, v2: 1},
		"new participant": {participants: []Participant{first, other, second}, v1: 3, v2: 2},
		"after a break":   {pause: aheadWindow + 2*settleInterval, participants: both, v1: 3, v2: 3},
		"single node":     {singleNode: true, participants: both, v1: 3, v2: 3},
	} {
		inBothProtocols(t, func(t *testing.T, f *fixture) {
			if !tt.singleNode {
				f.joinCluster()
			}
			f.becomeRegular()
			time.Sleep(tt.pause)
			want := map[bool]int{false: tt.v1, true: tt.v2}[f.v2]
			if got := f.serialCommits(tt.participants...); got != want {
				t.Errorf("%s: got %d commits in a row, want %d", name, got, want)
			}
		})
	}
}

func TestSuccessorSeesThatACoveredTransactionHasBegun(t *testing.T) {
	withRegularProducer(t, func(t *testing.T, f *fixture, _ kafka.Producer) {
		f.must(f.write())
		f.failOver(false)
		f.awaitTimeout() // a presumed one has aheadWindow more
		f.wantOutcomes("cca", "cca")
	})
}

func TestWritesOutliveTheirLostRegistration(t *testing.T) {
	for name, tt := range map[string]struct {
		finish func(*fixture)
		want   string
	}{
		"commit":       {func(f *fixture) { f.must(f.end(true)) }, "ccc"},
		"more writes":  {func(f *fixture) { f.must(f.write()); f.must(f.end(true)) }, "cccc"},
		"abort":        {func(f *fixture) { f.must(f.end(false)) }, "cca"},
		"new producer": {func(f *fixture) { f.must(f.init(kafka.NoProducer)) }, "cca"},
		"timeout": {func(f *fixture) {
			time.Sleep(aheadWindow)
			f.awaitTimeout()
			f.want(f.end(true), kafka.ProducerFenced)
		}, "cca"},
	} {
		t.Run(name, func(t *testing.T) {
			for variant := range 4 {
				withRegularProducer(t, func(_ *testing.T, f *fixture, _ kafka.Producer) {
					if variant&1 != 0 {
						f.must(f.shard.Load().snapshot())
					}
					f.faulty.Set(slowLoss)
					f.must(f.write())
					f.failOver(variant&2 != 0)
					tt.finish(f)
					f.wantOutcomes(tt.want, tt.want)
				})
			}
		})
	}
}

func TestLaterWriteOutlivesItsLostRegistration(t *testing.T) {
	for _, snapshot := range []bool{false, true} {
		inBothProtocols(t, func(_ *testing.T, f *fixture) {
			f.joinCluster()
			f.becomeRegular()
			f.must(f.add(first))
			if snapshot {
				f.must(f.shard.Load().snapshot())
			}
			f.faulty.Set(slowLoss)
			f.must(f.write())
			f.failOver(true)
			f.must(f.end(true))
			f.wantOutcomes("ccc", "ccc")
		})
	}
}

// losingLog commits one more batch, and loses those after it.
type losingLog struct{ *storagetest.FaultyLog }

func (l losingLog) Append(b record.Batch, now time.Time) (storage.Appended, error) {
	defer l.Set(slowLoss)
	return l.FaultyLog.Append(b, now)
}

func TestWriteWaitsForItsRegistrationAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, false)
		f.joinCluster()
		f.becomeRegular()
		f.stop()
		c, err := Open(t.Context(), losingLog{f.faulty}, f.options, zap.NewNop())
		f.must(err)
		defer c.Close()
		f.Coordinator = c
		begun := async(func() error { return f.add(first) }) // its own record is committed
		f.want(f.add(second), kafka.CoordinatorNotAvailable)
		f.want(begun(), kafka.CoordinatorNotAvailable)
	})
}

func TestWithdrawnParticipantsWaitAgain(t *testing.T) {
	withRegularProducer(t, func(t *testing.T, f *fixture, _ kafka.Producer) {
		idle := f.shard.Load().find("tx", false).idSize()
		if got := f.options.Tenants.Total(tenant.Transactions); got < idle+2*participantOverhead+decisionOverhead {
			t.Errorf("got %d bytes charged, which do not cover two participants", got)
		}
		time.Sleep(aheadWindow + 2*settleInterval)
		if got := f.options.Tenants.Total(tenant.Transactions); got != idle {
			t.Errorf("got %d bytes charged, want %d", got, idle)
		}
		f.faulty.Set(slowLoss)
		f.want(f.write(), kafka.CoordinatorNotAvailable)
		f.failOver(true)
		f.awaitTimeout()
		f.must(f.write())
	})
}

func TestParticipantRegisteredAheadIsNotInTheTransaction(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		f.joinCluster()
		f.becomeRegular()
		if got := f.describe().Status; got != CompleteCommit {
			t.Errorf("got state %s, want CompleteCommit", got)
		}
		f.must(f.add(first))
		f.want(f.Verify(t.Context(), time.Now(), "tx", f.producer, both)[1], kafka.TransactionAbortable)
		f.failMarkers(second)
		f.must(f.end(true))
		f.must(f.add(first))
	})
}

func TestIdleProducerOutlivesAPresumedTransaction(t *testing.T) {
	withRegularProducer(t, func(t *testing.T, f *fixture, committer kafka.Producer) {
		f.failOver(false)
		f.failOver(false)
		time.Sleep(aheadWindow)
		f.awaitTimeout()
		if got := f.describe().Status; got != CompleteCommit {
			t.Errorf("got state %s, want CompleteCommit", got)
		}
		f.must(f.endAs(committer, true))
		f.must(f.write())
		f.must(f.end(true))
		f.wantOutcomes("ccc", "ccc")
	})
}

func TestPresumedTransactionTimesOutIfAParticipantIsSilent(t *testing.T) {
	withRegularProducer(t, func(_ *testing.T, f *fixture, _ kafka.Producer) {
		f.faulty.Set(slowLoss)
		f.must(f.write())
		f.fake.locked(func() { f.fake.prepareFails = true })
		f.failOver(false)
		time.Sleep(aheadWindow)
		f.awaitTimeout()
		f.wantOutcomes("cca", "cca")
	})
}

func TestPresumedTransactionGetsItsWholeTimeout(t *testing.T) {
	const almost = testTimeoutMs*time.Millisecond - time.Second
	for oldRelease, pause := range map[bool]time.Duration{false: aheadWindow + almost, true: aheadWindow} {
		withRegularProducer(t, func(_ *testing.T, f *fixture, _ kafka.Producer) {
			f.failOver(oldRelease)
			time.Sleep(pause)
			f.must(f.write())
			time.Sleep(almost)
			f.must(f.end(true))
		})
	}
}

func TestLostCommitResponseBeforeAPresumedTransaction(t *testing.T) {
	for _, oldRelease := range []bool{false, true} {
		withRegularProducer(t, func(t *testing.T, f *fixture, committer kafka.Producer) {
			want := f.producer
			f.faulty.Set(slowLoss)
			f.must(f.write())
			f.failOver(oldRelease)
			if f.must(f.endAs(committer, true)); f.producer != want {
				t.Errorf("got %v, want %v", f.producer, want)
			}
			f.wantOutcomes("cco", "cco")

			// Either the request fails, or the producer cannot commit the rest of its transaction.
			_, err := f.Init(t.Context(), time.Now(), "tx", committer, testTimeoutMs, tenant.Owner{})
			if oldRelease {
				f.want(err, kafka.ProducerFenced)
				return
			}
			f.must(err)
			f.want(f.write(), kafka.ProducerFenced)
		})
	}
}

// Flink uses each ID for one transaction at a time, and repeats its commit much later.
func TestOnlyRegularV2CommitsPresumeATransaction(t *testing.T) {
	for name, tt := range map[string]struct {
		v2      bool
		prepare func(*fixture)
	}{
		"V1":    {false, func(f *fixture) { f.becomeRegular() }},
		"first": {true, func(f *fixture) { f.must(f.write()); f.must(f.end(true)) }},
		"abort": {true, func(f *fixture) { f.becomeRegular(); f.must(f.write()); f.must(f.end(false)) }},
		"new producer ID": {true, func(f *fixture) {
			f.producer.Epoch = maxEpoch - 1
			e := f.shard.Load().find("tx", false)
			e.inspect(func() { e.state.Producer = f.producer })
			f.becomeRegular()
		}},
		"low memory": {true, func(f *fixture) {
			SetBudget(f.options.Tenants, 1700)
			f.becomeRegular()
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, tt.v2)
			f.joinCluster()
			tt.prepare(f)
			f.failOver(true)
			if f.describe().Status == Ongoing {
				t.Errorf("%s: the log has an open transaction", name)
			}
		})
	}
}

// The bytes are the disk format and must not change.
func TestPresumedIsATaggedField(t *testing.T) {
	u := *sampleUpdate
	plain, _ := u.encode()
	u.State.Presumed = true
	value, err := u.encode()
	want := strings.TrimSuffix(hex.EncodeToString(plain), "00") + "01" + "020101"
	if got := hex.EncodeToString(value); err != nil || got != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}

// Otherwise a successor would count the timeout from before the transaction began.
func TestRegistrationAfterTheWindowWaits(t *testing.T) {
	withRegularProducer(t, func(_ *testing.T, f *fixture, _ kafka.Producer) {
		f.must(f.write())
		f.failMarkers(second) // which delays settling
		f.must(f.end(true))
		time.Sleep(aheadWindow + testTimeoutMs*time.Millisecond + settleInterval/2)
		f.failMarkers()
		f.faulty.Set(slowLoss)
		f.want(f.write(), kafka.CoordinatorNotAvailable)
	})
}

func TestHandoverLeavesNoPresumedTransaction(t *testing.T) {
	for _, oldRelease := range []bool{false, true} {
		withRegularProducer(t, func(_ *testing.T, f *fixture, committer kafka.Producer) {
			f.shard.Load().withdrawAll(time.Now())
			f.fake.locked(func() { f.fake.prepareFails = true }) // a broker of 0.2.0 cannot answer
			f.failOver(oldRelease)
			time.Sleep(aheadWindow)
			f.awaitTimeout()
			f.fake.locked(func() { f.fake.prepareFails = false })
			f.must(f.endAs(committer, true))
			f.must(f.write())
			f.must(f.end(true))
			f.wantOutcomes("ccc", "ccc")
		})
	}
}

func TestHandoverKeepsWhatIsInUse(t *testing.T) {
	withRegularProducer(t, func(t *testing.T, f *fixture, _ kafka.Producer) {
		s := f.shard.Load()
		f.must(s.operate(t.Context(), "tx", false, func(e *entry) error {
			s.withdrawAll(time.Now())
			if len(e.ahead.list) == 0 {
				t.Error("the ID changed during another operation")
			}
			return nil
		}))
		f.faulty.Set(slowLoss)
		f.must(f.write())
		s.withdrawAll(time.Now())
		f.failOver(false)
		f.must(f.end(true))
		f.wantOutcomes("ccc", "ccc")
	})
}
