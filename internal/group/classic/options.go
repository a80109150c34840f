package classic

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// Options configures classic groups. It must not change while a Group uses it.
type Options struct {
	MinSession   time.Duration // group.min.session.timeout.ms
	MaxSession   time.Duration // group.max.session.timeout.ms
	InitialDelay time.Duration // group.initial.rebalance.delay.ms
	MaxSize      int           // group.max.size
}

// DefaultOptions returns Kafka's defaults.
func DefaultOptions() Options {
	return Options{MinSession: 6 * time.Second, MaxSession: 30 * time.Minute, InitialDelay: 3 * time.Second, MaxSize: math.MaxInt32}
}

// Validate reports every invalid option.
func (o *Options) Validate() error {
	var errs []error
	check := func(ok bool, name string, value any, rule string) {
		if !ok {
			errs = append(errs, fmt.Errorf("%s: %v must be %s", name, value, rule))
		}
	}
	check(o.MinSession > 0, "group.min.session.timeout.ms", o.MinSession, "positive")
	check(o.MaxSession >= o.MinSession, "group.max.session.timeout.ms", o.MaxSession, "at least group.min.session.timeout.ms")
	check(o.InitialDelay >= 0, "group.initial.rebalance.delay.ms", o.InitialDelay, "at least 0")
	check(o.MaxSize > 0, "group.max.size", o.MaxSize, "positive")
	return errors.Join(errs...)
}
