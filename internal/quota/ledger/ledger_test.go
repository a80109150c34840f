package ledger

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"kaasd/internal/kafka"
)

var (
	budget = Budget{Name: "b", Rate: 1000, Burst: 10 * time.Second}
	start  = time.Unix(1e9, 0)
)

func TestReportSequence(t *testing.T) {
	l := New(2)
	for _, step := range []struct {
		name   string
		second time.Duration
		broker kafka.BrokerID
		report Report
		want   Share
	}{
		{"warming up", 0, 1, Report{New: true, Balance: -2000}, Share{}},
		{"paid from the burst", 1, 1, Report{Charged: 1000}, Share{1, 8000}},
		{"repeated", 1, 1, Report{Charged: 1000}, Share{1, 8000}},
		{"late", 1, 1, Report{Charged: 500}, Share{1, 8000}},
		{"credit is divided and not adopted", 1, 2, Report{Balance: 9000}, Share{1, 4250}},
		{"ledger is full", 1, 3, Report{}, Share{}},
		{"in debt", 1, 1, Report{Charged: 18_500}, Share{1, -9500}},
		{"small debt is paid first", 2, 2, Report{Charged: 100}, Share{0.5, 250}},
		{"large debt gets the rest", 2, 1, Report{Charged: 18_500}, Share{0.9, -8650}},
		{"restarted", 2, 1, Report{Session: 1, Charged: 7, Balance: -50}, Share{0.9, 400}},
		{"credit accrues", 3, 1, Report{Session: 1, Charged: 7}, Share{0.9, 925}},
		{"the other broker expired", 4, 1, Report{Session: 1, Charged: 7}, Share{1, 2450}},
	} {
		now := start.Add(step.second * time.Second)
		l.Expire(now)
		step.report.Budget = budget
		if got := l.Report(step.broker, step.report, now); got != step.want {
			t.Fatalf("%s: got %+v, want %+v", step.name, got, step.want)
		}
	}
}

// Whatever the brokers report, credit minus debts behaves like a single token bucket.
func TestLedgerMatchesOneBucket(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		l, charged := New(10), make([]int64, 1+random.IntN(10))
		for broker := range charged {
			l.Report(kafka.BrokerID(broker), Report{Budget: budget, New: true}, start)
		}
		a, now := l.accounts[budget], start.Add(warmUp)
		a.pay(now)
		want, load := a.maxCredit(), 1+random.Int64N(600)
		for range 500 {
			broker, used, elapsed := random.IntN(len(charged)), random.Int64N(load), time.Duration(random.Int64N(int64(Interval)))
			charged[broker] += used
			now = now.Add(elapsed)
			want = min(want+budget.Rate*elapsed.Seconds()-float64(used), a.maxCredit())

			share := l.Report(kafka.BrokerID(broker), Report{Budget: budget, Charged: charged[broker]}, now)
			got := a.credit
			for _, e := range a.entries {
				got -= e.debt
			}
			if !(math.Abs(got-want) < 1e-6) {
				t.Fatalf("seed %d: balance = %g, want %g", seed, got, want)
			}
			if least := 1 / float64(len(charged)); share.Fraction < least-1e-9 || share.Fraction > 1+1e-9 {
				t.Fatalf("seed %d: fraction = %g, want %g to 1", seed, share.Fraction, least)
			}
		}
	}
}

func TestBudgetWithoutBrokersIsForgotten(t *testing.T) {
	l := New(2)
	l.Report(1, Report{Budget: budget}, start)
	l.Expire(start.Add(Timeout))
	if len(l.accounts) != 0 {
		t.Errorf("got %d accounts, want 0", len(l.accounts))
	}
}
