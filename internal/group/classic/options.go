package classic

import (
	"fmt"
	"time"
)

// Options configures classic groups. It must not change while a Group uses it.
type Options struct {
	MinSession   time.Duration // group.min.session.timeout.ms
	MaxSession   time.Duration // group.max.session.timeout.ms
	InitialDelay time.Duration // group.initial.rebalance.delay.ms
	MaxSize      int           // group.max.size
}

// Validate reports a conflict between options.
func (o *Options) Validate() error {
	if o.MaxSession < o.MinSession {
		return fmt.Errorf("group.max.session.timeout.ms: %v must be at least group.min.session.timeout.ms", o.MaxSession)
	}
	return nil
}
