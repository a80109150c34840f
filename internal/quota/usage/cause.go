package usage

import (
	"slices"
	"sync"
	"time"

	"kaasd/internal/metric/series"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// maxCauses bounds the limits that are compared for one client. Further ones are ignored
// until one of these has not throttled for bucket.RateWindow.
const maxCauses = 8

// Cause is a limit that throttles a client.
type Cause struct {
	Kind  model.Kind
	Limit Limit
}

// Limit identifies a limit, so it must be comparable.
type Limit interface {
	// Scope returns the kind of the limit and its name, as reports show them.
	Scope() (scope, name string)
}

// Throttle is when a client was last muted, and the cause that had then muted it longest.
type Throttle struct {
	Cause
	At time.Time // zero if there is none
}

// Causes measures how long each limit has muted a client within bucket.RateWindow. It is
// safe for concurrent use, and holds nothing for a client that was not throttled lately.
type Causes struct {
	mu     sync.Mutex
	recent []*causeTime
	last   *Throttle // outlasts recent by series.Hold, so that a scrape finds a short job
}

type causeTime struct {
	Cause
	counter Counter
	sampled [bucket.RateWindow / time.Second]int64 // total muted nanoseconds, oldest first
}

func (t *causeTime) withinWindow(now int64) int64 {
	return t.counter.current(now)[mutedNanosCount] - t.sampled[0]
}

// BeginMute counts muted time for a cause until EndMute is called on the result.
func (c *Causes) BeginMute(cause Cause, clock bucket.Clock) *Counter {
	c.mu.Lock()
	defer c.mu.Unlock()
	var t *causeTime
	if i := slices.IndexFunc(c.recent, func(t *causeTime) bool { return t.Cause == cause }); i >= 0 {
		t = c.recent[i]
	} else {
		t = &causeTime{Cause: cause}
		if len(c.recent) < maxCauses {
			c.recent = append(c.recent, t)
		}
	}
	t.counter.BeginMute(clock)
	return &t.counter
}

// Longest returns the cause that muted the client longest, among those of the given kinds
// or, without any, among all.
func (c *Causes) Longest(now int64, kinds ...model.Kind) (cause Cause, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.longest(now, kinds...)
}

func (c *Causes) longest(now int64, kinds ...model.Kind) (cause Cause, found bool) {
	longest := int64(-1)
	for _, t := range c.recent {
		if len(kinds) > 0 && !slices.Contains(kinds, t.Kind) {
			continue
		}
		if muted := t.withinWindow(now); muted > longest {
			cause, longest = t.Cause, muted
		}
	}
	return cause, longest >= 0
}

// lastThrottle returns the zero value unless the client was muted within series.Hold.
func (c *Causes) lastThrottle(now int64) Throttle {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.updateLast(now)
	if c.last == nil {
		return Throttle{}
	}
	return *c.last
}

func (c *Causes) updateLast(now int64) {
	mutedSinceSample := func(t *causeTime) bool {
		return t.counter.current(now)[mutedNanosCount] > t.sampled[len(t.sampled)-1]
	}
	switch {
	case slices.ContainsFunc(c.recent, mutedSinceSample):
		if c.last == nil {
			c.last = new(Throttle)
		}
		c.last.Cause, _ = c.longest(now)
		c.last.At = time.Now()
	case c.last != nil && time.Since(c.last.At) >= series.Hold:
		c.last = nil
	}
}

// sample advances the window. It is called once per second.
func (c *Causes) sample(now int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.updateLast(now)
	c.recent = slices.DeleteFunc(c.recent, func(t *causeTime) bool {
		last := copy(t.sampled[:], t.sampled[1:])
		t.sampled[last] = t.counter.current(now)[mutedNanosCount]
		return t.withinWindow(now) == 0 && !t.counter.ThrottledWithin(bucket.RateWindow, now)
	})
}
