package quota

import (
	"time"
)

const (
	// A tenant has stopped if it was in debt for saturatedAfter and now uses less than
	// quietFraction of its share. Refilling its bucket at the full share would leave
	// that capacity idle for a second, so it claims only slowRefill of the burst per
	// second, in addition to what no one else wants.
	saturatedAfter = 500 * time.Millisecond
	quietFraction  = 0.1
	slowRefill     = 0.01

	// shareSmoothing is the time constant of the reported share.
	shareSmoothing = 500 * time.Millisecond
)

// share is a tenant's part of one direction of the broker total. The fields are as
// of the last rebalance, and guarded by sharedState.mu.
type share struct {
	*sharedLimit
	tenant *tenantShares

	active         bool
	balance, burst float64 // bytes
	settled        int64   // the part of charged that balance includes
	usedAt         int64   // ticks
	current        float64 // smoothed rate, for reports

	quiet       bool
	debtSeconds float64 // time in debt since the tenant last resumed
}

// charged returns all bytes taken from the bucket. Observed excess is not taken.
func (s *share) charged() int64 {
	return s.sharedLimit.Charged() + s.reserved.Load()
}

func (s *share) isUnused() bool   { return !s.active && s.charged() == s.settled }
func (s *share) missing() float64 { return max(s.burst-s.balance, 0) }

// reset drops the debt, ends the mutes and makes the share inactive.
func (s *share) reset(total *brokerTotal, now int64) {
	s.idle.Store(true) // before charged is read, so that no later charge goes unnoticed
	s.active, s.settled, s.current, s.debtSeconds = false, s.charged(), 0, 0
	s.configure(0, 0, total.observe, now)
	if total.rate > 0 {
		s.fill(total, now)
	}
}

// fill gives an inactive share the rate and the full bucket that it starts with.
func (s *share) fill(total *brokerTotal, now int64) {
	fraction := total.entryFraction(s.tenant.weight)
	s.current, s.burst = total.rate*fraction, total.burst(fraction)
	s.balance = s.burst
	s.publish(s.current, now)
}

// settle deducts the charges of the last elapsed seconds from the balance, and
// returns the bytes that the tenant claims.
func (s *share) settle(burst, elapsed float64, now int64) (demand float64) {
	charged := s.charged()
	used := float64(charged - s.settled)
	if used != 0 {
		s.usedAt = now
	}
	s.active, s.settled, s.burst = true, charged, burst
	s.balance = min(s.balance, burst) - used

	wasQuiet := s.quiet
	s.quiet = s.balance >= 0 && used < quietFraction*s.current*elapsed
	switch {
	case s.quiet && s.debtSeconds >= saturatedAfter.Seconds():
		return min(s.missing(), max(used, 0)+slowRefill*burst*elapsed)
	case wasQuiet:
		s.debtSeconds = 0
	case s.balance < 0:
		s.debtSeconds += elapsed
	}
	return s.missing()
}

// publish writes the rate and the balance to the bucket, and reports whether the
// rate rose. A concurrent charge may be missing from the bucket until the next call.
func (s *share) publish(rate float64, now int64) (raised bool) {
	return s.bucket.Assign(rate, s.burst, s.balance-float64(s.charged()-s.settled), now)
}
