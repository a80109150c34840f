package txn

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/tenant"
)

func TestCommitOrder(t *testing.T) {
	// A durable decision is written to its segment, and then to the write-ahead log.
	for durable, want := range map[bool]string{true: "prepare sync log-write log-write log-sync markers", false: "prepare log-write markers"} {
		inBothProtocols(t, func(t *testing.T, f *fixture) {
			f.options.Sync = durable
			f.restart()
			f.must(f.write())
			f.fs.Fail(func(call string) error {
				f.fake.locked(func() { f.fake.calls = append(f.fake.calls, "log-"+strings.Fields(call)[0]) })
				return nil
			})
			f.must(f.end(true))
			if got := strings.Join(f.fake.calls, " "); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestRepeatedEndGetsTheFirstResponse(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		for _, commit := range []bool{true, false} {
			sent := f.producer
			f.must(f.write())
			f.must(f.end(commit))
			want := f.producer
			f.restart()
			if f.must(f.endAs(sent, commit)); f.producer != want {
				t.Errorf("got %v, want %v", f.producer, want)
			}
		}
		f.wantOutcomes("ca", "ca")
	})
}

// KAFKA-17754.
func TestDelayedEndIsRejectedByEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, true)
		old := f.producer
		f.must(f.write())
		f.must(f.end(true))
		f.must(f.write())
		f.want(f.endAs(old, true), kafka.ProducerFenced)
		f.want(f.endAs(old, false), kafka.ProducerFenced)
		f.wantOutcomes("co", "co")
	})
}

// KAFKA-20734.
func TestMarkersWaitForAnUnavailableParticipant(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		f.must(f.write())
		f.failMarkers(first)
		f.must(f.end(true))
		f.must(f.shard.Load().snapshot())
		f.restart()
		f.awaitTimeout()
		f.wantOutcomes("o", "c")
		f.want(f.write(), kafka.ConcurrentTransactions)
		f.want(f.init(kafka.NoProducer), kafka.ConcurrentTransactions)
		if d, _, _ := f.Describe("tx"); d.Status != PrepareCommit {
			t.Errorf("got state %s, want PrepareCommit", d.Status)
		}
		f.failMarkers()
		time.Sleep(2 * settleInterval)
		f.wantOutcomes("c", "c")
	})
}

// KAFKA-19999.
func TestRepeatedMarkersSpareTheOpenTransaction(t *testing.T) {
	inBothProtocols(t, func(_ *testing.T, f *fixture) {
		f.must(f.write())
		f.must(f.end(true))
		f.must(f.write())
		f.restart()
		f.wantOutcomes("co", "co")
		f.must(f.end(false))
		f.wantOutcomes("ca", "ca")
	})
}

// The error code is that of KAFKA-20785.
func TestTimeoutAbortsWithoutPreparing(t *testing.T) {
	inBothProtocols(t, func(_ *testing.T, f *fixture) {
		f.must(f.write())
		f.fake.prepareFails = true
		f.want(f.end(true), kafka.CoordinatorNotAvailable)
		f.awaitTimeout()
		f.wantOutcomes("a", "a")
		f.want(f.end(true), kafka.ProducerFenced)
		f.must(f.init(f.producer))
		f.must(f.write())
	})
}

// KAFKA-19367, KAFKA-20090.
func TestExhaustedEpochGetsANewProducerID(t *testing.T) {
	for name, bump := range map[string]func(*fixture, kafka.Producer){
		"fencing": func(f *fixture, _ kafka.Producer) { f.must(f.init(kafka.NoProducer)) },
		"timeout": func(f *fixture, old kafka.Producer) { f.awaitTimeout(); f.must(f.init(old)) },
		"abort":   func(f *fixture, old kafka.Producer) { f.must(f.end(false)); f.must(f.endAs(old, false)) },
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, true)
			f.producer.Epoch = maxEpoch
			f.shard.Load().find("tx", false).state.Producer = f.producer
			f.must(f.write())
			want := kafka.Producer{ID: f.producer.ID + 1}
			if bump(f, f.producer); f.producer != want {
				t.Errorf("%s: got %v, want %v", name, f.producer, want)
			}
			f.wantOutcomes("a", "a")
		})
	}
}

// KAFKA-9666.
func TestFailedInitUsesNoEpoch(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		f.must(f.write())
		f.fs.Fail(func(string) error { return errDown })
		for range 5 {
			f.want(f.init(kafka.NoProducer), kafka.CoordinatorNotAvailable)
		}
		f.fs.Fail(nil)
		if f.must(f.init(kafka.NoProducer)); f.producer.Epoch != 1 {
			t.Errorf("got epoch %d, want 1", f.producer.Epoch)
		}
	})
}

func TestOnlyIdleIDsExpire(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		f.options.Expiration, f.options.ExpirationInterval = 5*time.Second, time.Second
		f.restart()
		f.must(f.write())
		time.Sleep(10 * time.Second)
		f.must(f.end(true))
		time.Sleep(10 * time.Second)
		f.restart()
		f.want(f.write(), kafka.InvalidProducerIDMapping)
		if used := f.options.Tenants.Total(tenant.Transactions); used != 0 {
			t.Errorf("%d bytes are still charged", used)
		}
	})
}

func TestFullBudgetRejectsOnlyNewState(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		SetBudget(f.options.Tenants, 8<<10)
		f.restart()
		var err error
		for i := range 10 {
			_, err = f.Init(t.Context(), time.Now(), fmt.Sprint(i), kafka.NoProducer, 1, tenant.Owner{})
		}
		f.want(err, kafka.PolicyViolation)
		f.want(f.Add(t.Context(), time.Now(), "tx", f.producer, []Participant{{Group: strings.Repeat("g", 4<<10)}}, tenant.Owner{}), kafka.PolicyViolation)
		for range 100 {
			f.must(f.write())
			f.must(f.end(true))
		}
	})
}

func TestNothingPrecedesASlowCommit(t *testing.T) {
	const delay = 100 * time.Millisecond
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		f.options.Sync = false
		f.restart()
		f.faulty.Set(storagetest.Fault{Delay: delay})
		start := time.Now()
		f.must(f.init(kafka.NoProducer))
		f.must(f.write())
		done := make(chan error)
		go func() { done <- f.end(false) }()
		time.Sleep(delay / 2)
		f.wantOutcomes("o", "o")
		if _, _, err := f.Describe("tx"); err != nil || time.Since(start) != 3*delay {
			t.Errorf("Describe returned %v after %v, want three commits", err, time.Since(start))
		}
		f.must(<-done)
		f.wantOutcomes("a", "a")
	})
}

func TestFailedDecisionIsResolvedByReplay(t *testing.T) {
	for outcome, want := range map[storagetest.Outcome]string{storagetest.FailStored: "c", storagetest.FailLost: "o"} {
		inBothProtocols(t, func(_ *testing.T, f *fixture) {
			f.must(f.write())
			f.faulty.Set(storagetest.Fault{Outcome: outcome})
			f.want(f.end(true), kafka.CoordinatorNotAvailable)
			f.want(f.end(false), kafka.CoordinatorNotAvailable)
			f.wantOutcomes("o", "o")
			f.restart()
			f.wantOutcomes(want, want)
			f.must(f.end(true))
			f.wantOutcomes("c", "c")
		})
	}
}

// A producer that retries every request gets exactly the outcomes it asked for,
// through log failures, marker failures, snapshots and restarts.
func TestRandomFaultsKeepOutcomes(t *testing.T) {
	for seed := range uint64(20) {
		inBothProtocols(t, func(_ *testing.T, f *fixture) {
			if seed >= 10 {
				f.joinCluster()
			}
			r, want := rand.New(rand.NewPCG(seed, 0)), ""
			for range 40 {
				f.retryWithFault(r, f.write)
				commit, fence := r.IntN(2) == 0, r.IntN(4) == 0
				if fence {
					f.retryWithFault(r, func() error { return f.init(f.producer) })
				} else {
					f.retryWithFault(r, func() error { return f.end(commit) })
				}
				want += string(outcomeOf(commit && !fence))
			}
			f.failMarkers()
			f.restart()
			synctest.Wait() // a cluster delivers in the background
			f.wantOutcomes(want, want)
		})
	}
}

func (f *fixture) retryWithFault(r *rand.Rand, request func() error) {
	switch r.IntN(8) {
	case 0, 1:
		f.faulty.Set(storagetest.Fault{Delay: 100 * time.Millisecond, Outcome: storagetest.Outcome(r.IntN(3))})
	case 2:
		f.failMarkers(both[r.IntN(2)])
	case 3:
		_ = f.shard.Load().snapshot() // fails after an injected fault
	case 4:
		f.restart()
	case 5:
		time.Sleep(settleInterval)
	}
	if request() != nil {
		f.failMarkers()
		f.restart()
		f.must(request())
	}
}
