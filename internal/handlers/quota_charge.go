package handlers

import (
	"context"
	"time"

	"kaasd/internal/group"
	"kaasd/internal/quota/bucket"
)

// addThrottle throttles the call, unless it already has a longer throttle.
func (c *call) addThrottle(t bucket.Throttle) { c.throttle = bucket.Larger(c.throttle, t) }

// addTopicThrottle is like addThrottle, but an equally long earlier throttle stays.
func (c *call) addTopicThrottle(t bucket.Throttle) { c.throttle = bucket.Larger(t, c.throttle) }

// unthrottled runs f, whose charges do not throttle the call.
func (c *call) unthrottled(f func()) {
	before := c.throttle
	f()
	c.throttle = before
}

// exemptTime exempts the request from request_percentage.
func (c *call) exemptTime() { c.exempt = true }

// grantedBytes returns the size that takeGrant has reserved.
func (c *call) grantedBytes() int { return c.grant.Bytes }

// withhold refunds a fetch that its client must repeat.
func (c *call) withhold() {
	if c.granted {
		c.refundGrant()
		c.grant.ReleaseSlots(c.throttle)
	}
	c.mustRepeat = true
}

// groupContext returns a context that excludes waits for the group log from the
// request's handling time. Matching topics and computing assignments still count.
func (c *call) groupContext() context.Context { return group.WithWaitTime(c.ctx, &c.committing) }

// awaitGroup is awaitCommit for a call to a group that also computes. That part still counts as handling time.
func (c *call) awaitGroup(f func(context.Context)) {
	var waited, took time.Duration
	c.awaitCommit(func() {
		start := time.Now()
		f(group.WithWaitTime(c.ctx, &waited))
		took = time.Since(start)
	})
	c.committing -= took - waited
}
