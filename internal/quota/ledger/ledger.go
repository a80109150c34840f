package ledger

import (
	"slices"
	"time"

	"kaasd/internal/kafka"
)

const (
	// Interval is the time between two reports of an active bucket.
	Interval = 250 * time.Millisecond
	// Timeout is how long a share and a report stay valid.
	Timeout = 2 * time.Second
)

// Budget identifies a limit. Brokers share it only if they agree on all fields.
type Budget struct {
	Name  string
	Rate  float64 // bytes per second; positive and finite
	Burst time.Duration
}

// Report is the state of one broker's bucket.
type Report struct {
	Budget Budget
	// Charged counts bytes. It never decreases within a Session.
	Session uint64
	Charged int64
	// Balance is in bytes. The ledger reads it only in the first report of a session.
	Balance float64
	// New is set if the bucket has just become active. Its burst has not come from
	// a ledger, so Balance excludes it.
	New bool
}

// Share is the response to a Report. The zero value leaves the bucket as it is.
type Share struct {
	Fraction float64 // of the budget's rate and burst
	Balance  float64 // bytes, after the reported charges
}

// Ledger holds the budgets that one broker coordinates. It is not safe for
// concurrent use.
type Ledger struct {
	accounts            map[Budget]*account
	entries, maxEntries int
}

// New returns a Ledger for up to maxEntries pairs of a budget and a broker.
// Further pairs get no share.
func New(maxEntries int) *Ledger {
	return &Ledger{accounts: map[Budget]*account{}, maxEntries: maxEntries}
}

// Len returns the number of pairs of a budget and a broker.
func (l *Ledger) Len() int { return l.entries }

// Report records a broker's charges and returns its share. now must not decrease.
func (l *Ledger) Report(broker kafka.BrokerID, r Report, now time.Time) Share {
	a := l.accounts[r.Budget]
	if a == nil {
		a = newAccount(r, now)
	}
	i := slices.IndexFunc(a.entries, func(e entry) bool { return e.broker == broker })
	switch {
	case i < 0 && l.entries >= l.maxEntries:
		return Share{}
	case i < 0:
		i = len(a.entries)
		a.entries = append(a.entries, a.adopt(broker, r, now))
		l.accounts[r.Budget] = a
		l.entries++
	case a.entries[i].session != r.Session:
		a.entries[i] = a.adopt(broker, r, now)
	default:
		a.entries[i].charge(r.Charged, now)
	}
	if a.isWarmingUp(now) {
		return Share{}
	}
	a.pay(now)
	return a.share(i)
}

// Expire removes the brokers that have not reported a budget for Timeout. Their
// debts remain in their own buckets.
func (l *Ledger) Expire(now time.Time) {
	l.entries = 0
	for budget, a := range l.accounts {
		a.entries = slices.DeleteFunc(a.entries, func(e entry) bool { return now.Sub(e.reportedAt) >= Timeout })
		l.entries += len(a.entries)
		if len(a.entries) == 0 {
			delete(l.accounts, budget)
		}
	}
}
