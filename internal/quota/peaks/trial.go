package peaks

import (
	"cmp"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// TrialKey identifies the token bucket of an observed quota.
type TrialKey struct {
	Owner kafka.Entity
	Kind  model.Kind
}

// Trial is what an observed quota has counted since it got its present rate and burst. Its times are Unix seconds.
// The fields are stored in this order.
type Trial struct {
	Level int8 // on which the quota is set
	Rate  float64
	Burst time.Duration

	Since, ActiveAt uint32 // its first and last traffic
	Excess          int64  // bytes
	ExcessAt        uint32
}

// IsOf reports whether t belongs to the same value as other.
func (t Trial) IsOf(other Trial) bool {
	return t.Level == other.Level && t.Rate == other.Rate && t.Burst == other.Burst
}

// Plus combines the trials of one value on several brokers or token buckets. t may be the zero value.
func (t Trial) Plus(other Trial) Trial {
	other.Since = min(cmp.Or(t.Since, other.Since), other.Since)
	other.ActiveAt = max(t.ActiveAt, other.ActiveAt)
	other.Excess += t.Excess
	other.ExcessAt = max(t.ExcessAt, other.ExcessAt)
	return other
}

// Trials holds the trials of one broker.
type Trials struct {
	ByKey     map[TrialKey]Trial
	DroppedAt int64 // Unix seconds: when one under a default last did not fit into memory
}

// IsIdle reports whether a trial has had no traffic on the days that are kept.
func (t Trial) IsIdle(now time.Time) bool { return int64(t.ActiveAt) < oldest(now.Unix()) }
