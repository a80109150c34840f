package ledger

import (
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/fairshare"
)

const (
	// warmUp is how long a new account only collects reports. Otherwise the first
	// broker to report would get the credit that the others have already spent.
	warmUp = Interval * 3 / 2
	// overdraft is the debt, as time at a broker's rate, that does not throttle. It
	// is part of the burst.
	overdraft = 2 * Interval
)

// account is the state of one budget.
type account struct {
	Budget
	openedAt, paidAt time.Time
	credit           float64 // bytes; after pay, positive only if no broker has a debt
	entries          []entry
}

// entry is one broker's part of an account.
type entry struct {
	broker     kafka.BrokerID
	session    uint64
	charged    int64
	reportedAt time.Time
	debt       float64 // bytes
	recentRate float64 // bytes per second between the last two reports
}

func newAccount(first Report, now time.Time) *account {
	a := &account{Budget: first.Budget, openedAt: now, paidAt: now}
	if first.New {
		a.credit = a.maxCredit()
	}
	return a
}

func (a *account) maxCredit() float64 { return a.Rate * max(a.Burst-overdraft, Interval).Seconds() }

func (a *account) isWarmingUp(now time.Time) bool { return now.Sub(a.openedAt) < warmUp }

// adopt returns the entry for the first report of a session. A broker's credit
// counts only while the account is being rebuilt.
func (a *account) adopt(broker kafka.BrokerID, r Report, now time.Time) entry {
	if r.Balance > 0 && a.isWarmingUp(now) {
		a.credit = min(a.credit+r.Balance, a.maxCredit())
	}
	return entry{broker: broker, session: r.Session, charged: r.Charged, reportedAt: now, debt: max(-r.Balance, 0)}
}

func (e *entry) charge(total int64, now time.Time) {
	if total < e.charged { // overtaken by a later report
		return
	}
	used := float64(total - e.charged)
	e.debt += used
	e.recentRate = used / max(now.Sub(e.reportedAt), Interval).Seconds()
	e.charged = total
	e.reportedAt = now
}

// pay divides the credit and the bytes earned since the last call among the debts.
func (a *account) pay(now time.Time) {
	available := a.credit + a.Rate*now.Sub(a.paidAt).Seconds()
	for i, payment := range a.divide(available, func(e *entry) float64 { return e.debt }) {
		a.entries[i].debt -= payment.Granted
		available -= payment.Granted
	}
	a.credit = min(max(available, 0), a.maxCredit())
	a.paidAt = now
}

func (a *account) share(i int) Share {
	demand := func(e *entry) float64 { return max(e.recentRate, e.debt/Interval.Seconds()) }
	rate := a.divide(a.Rate, demand)[i].Ceiling
	return Share{
		Fraction: rate / a.Rate,
		Balance:  a.credit/float64(len(a.entries)) + rate*overdraft.Seconds() - a.entries[i].debt,
	}
}

func (a *account) divide(capacity float64, demand func(*entry) float64) []fairshare.Share {
	claims := make([]fairshare.Claim, len(a.entries))
	for i := range claims {
		claims[i] = fairshare.Claim{Weight: 1, Demand: demand(&a.entries[i])}
	}
	return fairshare.Allocate(capacity, claims)
}
