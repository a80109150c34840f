package quota

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/quota/ledger"
	"kaasd/internal/quota/model"
)

// steppedReporter is a Reporter on one of two brokers, whose scans and responses the
// test runs one at a time. User a has a budget of 1 MB/s and has used the bucket.
type steppedReporter struct {
	*Reporter
	t       *testing.T
	client  *Client
	respond func(context.Context) ([]ledger.Share, error) // for Run
}

var _ Cluster = (*steppedReporter)(nil)

func (*steppedReporter) Brokers() int { return 2 }

func (*steppedReporter) Coordinator(string) (kafka.BrokerID, bool) { return 0, true }

func (r *steppedReporter) Report(ctx context.Context, _ kafka.BrokerID, _ []ledger.Report) ([]ledger.Share, error) {
	return r.respond(ctx)
}

func withSteppedReporter(t *testing.T, test func(*testing.T, *steppedReporter)) {
	synctest.Test(t, func(t *testing.T) {
		r := &steppedReporter{t: t}
		r.Reporter = NewReporter(newKafka(), r, simulatedShares*limit.QuotaShareBytes, nil)
		r.step()
		r.setRate(1e6)
		r.client = r.enforcer.Client("a", "")
		r.charge(1000)
		test(t, r)
	})
}

func (r *steppedReporter) setRate(rate float64) {
	setQuota(r.t, r.enforcer, "user=a", keyOf[model.Produce], rate)
}

func (r *steppedReporter) charge(n int) { r.client.Charge(model.Produce, n, time.Now()) }

// step scans after one interval. It returns nil if the bucket is not reported.
func (r *steppedReporter) step() *reportBatch {
	time.Sleep(ledger.Interval)
	return r.collect()[0]
}

func (r *steppedReporter) grant(batch *reportBatch, share ledger.Share) {
	batch.shares = []ledger.Share{share}
	r.apply(batch)
}

func (r *steppedReporter) debt() float64 {
	return r.client.bucket(model.Produce).Debt(r.enforcer.ticksOf(time.Now()))
}

func (r *steppedReporter) runFor(d time.Duration) {
	ctx, cancel := context.WithTimeout(r.t.Context(), d)
	defer cancel()
	if err := r.Run(ctx); err != nil {
		r.t.Error(err)
	}
}

func TestOutdatedShareIsIgnored(t *testing.T) {
	// Each function returns a call that is still in flight.
	for name, outdate := range map[string]func(*steppedReporter) *reportBatch{
		"rate changed": func(r *steppedReporter) *reportBatch {
			batch := r.step()
			r.setRate(2e6)
			return batch
		},
		"rate changed before the next scan": func(r *steppedReporter) *reportBatch {
			batch := r.step()
			r.setRate(2e6)
			r.step()
			return batch
		},
		"process paused": func(r *steppedReporter) *reportBatch {
			batch := r.step()
			time.Sleep(ledger.Timeout + time.Millisecond)
			return batch
		},
		"bucket deactivated": func(r *steppedReporter) (last *reportBatch) {
			for batch := r.step(); batch != nil; batch = r.step() {
				last = batch
			}
			return last
		},
	} {
		withSteppedReporter(t, func(t *testing.T, r *steppedReporter) {
			r.grant(outdate(r), ledger.Share{Fraction: 0.5, Balance: -50e6})
			if got := r.debt(); got != 0 {
				t.Errorf("%s: debt = %g, want 0", name, got)
			}
		})
	}
}

func TestShareKeepsChargesMadeDuringTheCall(t *testing.T) {
	withSteppedReporter(t, func(t *testing.T, r *steppedReporter) {
		batch := r.step()
		r.charge(3e6)
		r.grant(batch, ledger.Share{Fraction: 0.5, Balance: 1e6})
		if got := r.debt(); got != 2e6 {
			t.Errorf("debt = %g, want 2e6", got)
		}
	})
}

// A ledger that saw the same session would subtract unrelated counts.
func TestRestartAndRateChangeBeginASession(t *testing.T) {
	sessions := map[uint64]bool{}
	for range 2 {
		withSteppedReporter(t, func(t *testing.T, r *steppedReporter) {
			for _, rate := range []float64{1e6, 2e6, 1e6} {
				r.setRate(rate)
				report := r.step().reports[0]
				sessions[report.Session] = true
				if report.Budget.Rate != rate {
					t.Errorf("reported rate = %g, want %g", report.Budget.Rate, rate)
				}
			}
		})
	}
	if len(sessions) != 6 {
		t.Errorf("got %d sessions, want 6", len(sessions))
	}
}

// A new ledger grants a full burst to a report that is new.
func TestBucketAsksForItsBurstOnce(t *testing.T) {
	for name, use := range map[string]func(*steppedReporter, *reportBatch){
		"share":       func(r *steppedReporter, b *reportBatch) { r.grant(b, ledger.Share{Fraction: 0.5}) },
		"fallback":    func(*steppedReporter, *reportBatch) { time.Sleep(ledger.Timeout) },
		"rate change": func(r *steppedReporter, _ *reportBatch) { r.setRate(2e6) },
	} {
		withSteppedReporter(t, func(t *testing.T, r *steppedReporter) {
			first := r.step()
			use(r, first)
			if second := r.step(); !first.reports[0].New || second.reports[0].New {
				t.Errorf("%s: got %+v and %+v, want only the first to be new", name, first.reports, second.reports)
			}
		})
	}
}

func TestSilentClientKeepsItsDebt(t *testing.T) {
	withSteppedReporter(t, func(t *testing.T, r *steppedReporter) {
		r.charge(100e6)
		for range time.Minute / ledger.Interval {
			r.step()
		}
		if got := r.debt(); got < 60e6 {
			t.Errorf("debt after a minute at 0.5 MB/s = %g, want at least 60e6", got)
		}
	})
}

func TestRemovedQuotaFreesItsPlace(t *testing.T) {
	withSteppedReporter(t, func(t *testing.T, r *steppedReporter) {
		r.step()
		r.setRate(0)
		r.step()
		if len(r.active) != 0 {
			t.Errorf("got %d active buckets, want 0", len(r.active))
		}
	})
}

// The bucket has long been full, so an ordinary scan would skip it.
func TestShareExpiresDuringAPause(t *testing.T) {
	withSteppedReporter(t, func(t *testing.T, r *steppedReporter) {
		r.grant(r.step(), ledger.Share{Fraction: 1})
		time.Sleep(time.Minute)
		r.step()
		if got := limitOf(r.client, model.Produce); got != 0.5e6 {
			t.Errorf("rate = %g, want the equal part of 0.5e6", got)
		}
	})
}

// Responses to overlapping calls could be installed in the wrong order.
func TestSlowCoordinatorGetsOneCallAtATime(t *testing.T) {
	withSteppedReporter(t, func(t *testing.T, r *steppedReporter) {
		var calls atomic.Int32
		r.respond = func(ctx context.Context) ([]ledger.Share, error) {
			calls.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		}
		r.runFor(ledger.Timeout / 2)
		if got := calls.Load(); got != 1 {
			t.Errorf("got %d calls, want 1", got)
		}
	})
}

func TestResponseOfAnotherLengthIsIgnored(t *testing.T) {
	withSteppedReporter(t, func(t *testing.T, r *steppedReporter) {
		r.respond = func(context.Context) ([]ledger.Share, error) {
			return []ledger.Share{{Fraction: 1}, {Fraction: 1}}, nil
		}
		r.runFor(time.Second)
		if got := limitOf(r.client, model.Produce); got != 0.5e6 {
			t.Errorf("rate = %g, want the equal part of 0.5e6", got)
		}
	})
}
