package model

import (
	"math"
	"slices"
	"time"

	"kaasd/internal/kafka"
)

// Expiring is one value of an override that ends by itself. It lies over the entity's other values,
// and leaves them unchanged.
type Expiring struct {
	Key        string
	Value      float64
	By         string // the user who set it
	Start, End int64  // Unix milliseconds
}

// CutLifetime takes the operation kafka.QuotaLifetime out of ops. lifetime is 0 if there is none.
func CutLifetime(ops []Op) (rest []Op, lifetime time.Duration, err *kafka.Error) {
	isLifetime := func(op Op) bool { return op.Key == kafka.QuotaLifetime && !op.Remove }
	i := slices.IndexFunc(ops, isLifetime)
	if i < 0 {
		return ops, 0, nil
	}
	rest = slices.Concat(ops[:i], ops[i+1:])
	seconds := ops[i].Value
	switch {
	case !(seconds >= kafka.MinQuotaLifetime.Seconds() && seconds <= kafka.MaxQuotaLifetime.Seconds()):
		return nil, 0, kafka.Errorf(kafka.InvalidRequest, "invalid %s=%g: it must be from %.0f to %.0f",
			kafka.QuotaLifetime, seconds, kafka.MinQuotaLifetime.Seconds(), kafka.MaxQuotaLifetime.Seconds())
	case len(rest) == 0 || slices.ContainsFunc(rest, func(op Op) bool { return op.Remove || isLifetime(op) }):
		return nil, 0, kafka.Errorf(kafka.InvalidRequest, "an entry with %s must set a quota, remove none, and name each key once", kafka.QuotaLifetime)
	}
	return rest, time.Duration(math.Round(seconds*1000)) * time.Millisecond, nil
}
