package remote

import (
	"math"
	"time"
)

// Logs whose writes begin together would reach their checkpoints together, and again in every
// period. Their uploads would then crowd out the WAL. The first tail of a run of writes is
// therefore shifted: its limits are lowered by up to half. Later tails have the full limits,
// so the logs stay apart at no further cost.
//
// A run begins when a log is acquired, after a checkpoint that did not come from the default
// limits, and with a large tail after a pause in the writes.
const (
	// A shift costs a quarter of a checkpoint on average, and at most one. A log earns a shift
	// with shiftPeriod checkpoints and can save up savedShifts, so a cause that keeps returning,
	// such as a full spool, costs about 2% more checkpoints.
	shiftPeriod = 16
	savedShifts = 3

	// A pause aligns the logs whose checkpoints fall into it. One that is shorter than this part
	// of the interval aligns too few to matter.
	pausesPerInterval = 12

	// A tail with fewer bytes or batches is not shifted after a pause. It is quickly uploaded,
	// and a log with a record every few minutes would pay for a shift at each checkpoint.
	burstBytes   = 128 << 10
	burstBatches = 4
)

// spread decides which tails of a log are shifted. The zero value is that of a new owner.
type spread struct {
	settled   bool      // a shift has taken effect, and each checkpoint since then was on time
	debt      int       // checkpoints until all shifts are paid for
	lastWrite time.Time // of the previous tail

	// These describe the current tail.
	shifted bool
	shift   shift
	onTime  bool // it has reached a default limit, with its shift
}

// shift is the part by which the limits of a tail are lowered, from 0 to 0.5.
type shift float64

func lower[T ~int64](limit T, by shift) T { return limit - T(float64(limit)*float64(by)) }

// shiftSequence hands out shifts. Consecutive ones cover the range evenly, however many they are.
type shiftSequence struct{ phase float64 }

func (q *shiftSequence) next() shift {
	result := shift(q.phase / 2)
	_, q.phase = math.Modf(q.phase + math.Phi)
	return result
}

// shiftOf returns the shift of a tail that is not empty.
func (s *spread) shiftOf(t *tail, interval time.Duration, shifts *shiftSequence) shift {
	if !s.shifted && s.beginsRun(t, interval) {
		s.shifted = true
		s.shift = shifts.next()
	}
	return s.shift
}

func (s *spread) beginsRun(t *tail, interval time.Duration) bool {
	list := t.unarchived()
	pause := list[0].block.added.Sub(s.lastWrite)
	burst := t.bytes >= burstBytes && len(list) >= burstBatches
	large := burst || t.bytes >= lazyBytes
	if large && pause >= interval { // a periodic job aligns its logs each time, so it cannot wait for savings
		return true
	}
	paused := large && pause >= interval/pausesPerInterval
	affordable := s.debt <= (savedShifts-1)*shiftPeriod
	return affordable && (paused || !s.settled)
}

// checkpointed ends the current tail, whose last batch was committed at lastWrite.
func (s *spread) checkpointed(lastWrite time.Time) {
	debt := s.debt
	if s.shifted && s.onTime {
		debt = min(debt+shiftPeriod, savedShifts*shiftPeriod)
	}
	settled := s.onTime && (s.settled || s.shifted)
	*s = spread{settled: settled, debt: max(debt-1, 0), lastWrite: lastWrite}
}
