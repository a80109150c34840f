package request

import (
	"context"
	"time"

	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
)

// request_percentage and a pool's request limit the time that the broker spends on a
// client's requests. Long polls, mutes and waits for commits or shared slots do not count.
//
//	read, decode, handle      | encode, write
//	charged with this request | charged with the next one
//
// The response carries the throttle, so the charge precedes encoding. The remaining
// time, and the time spent on authentication, is deferred to the session's next request
// or to its end.

// handlingTime returns the time spent on the request so far, excluding waits.
func (c *Call) handlingTime(now time.Time) time.Duration {
	return max(now.Sub(c.Now)-c.parked-c.committing, 0) + c.Request.Read
}

// paysForTime reports whether a quota can apply to the connection's request time.
func (s *Session) paysForTime() bool {
	return s.Broker.Quotas.HasRequestQuotas() && !s.holding.Load().IsStatus()
}

// chargeTime charges the handling time and any deferred time. Before authentication the
// principal is unknown, so the charge is deferred.
func (c *Call) chargeTime() {
	if !c.paysForTime() {
		return
	}
	now := time.Now()
	c.charged = c.handlingTime(now)
	switch {
	case c.preAuth:
		c.deferred.Add(int64(c.charged))
	case c.exempt:
		c.throttle = bucket.Larger(c.throttle, c.Quotas().UnacknowledgedWork(c.charged, now))
	case keepsMemberAlive(c.Header.Key):
		own, other := c.charged, time.Duration(c.deferred.Swap(0))
		if c.keptAlive {
			own, other = own+other, 0
		}
		c.throttle = bucket.Larger(c.throttle, c.Quotas().KeepAliveWork(own, other, now))
	default:
		owed := time.Duration(c.deferred.Swap(0))
		c.throttle = bucket.Larger(c.throttle, c.Quotas().Work(c.charged+owed, now))
	}
	c.keptAlive = keepsMemberAlive(c.Header.Key)
}

// keepsMemberAlive reports whether a group removes a member that is late with a request.
func keepsMemberAlive(key kafka.APIKey) bool {
	switch key {
	case kafka.KeyHeartbeat, kafka.KeyJoinGroup, kafka.KeySyncGroup,
		kafka.KeyConsumerGroupHeartbeat, kafka.KeyShareGroupHeartbeat, kafka.KeyStreamsGroupHeartbeat:
		return true
	}
	return false
}

// deferRemainingTime defers the handling time since chargeTime.
func (c *Call) deferRemainingTime(now time.Time) {
	if !c.exempt {
		c.deferTime(c.handlingTime(now) - c.charged)
	}
}

// deferTime adds to the next request's charge. It is safe for concurrent use.
func (s *Session) deferTime(work time.Duration) {
	if s.paysForTime() {
		s.deferred.Add(int64(work))
	}
}

// Sent defers the time spent writing a response.
func (s *Session) Sent(work time.Duration) {
	s.deferTime(work)
	s.holding.Load().CountRequestTime(work)
}

// AddWait records the time since start as spent waiting for something other than a commit. Neither
// quotas nor the metric of request duration count that time.
func (c *Call) AddWait(start time.Time) { c.parked += time.Since(start) }

// AddCommitWait records the time since start as spent waiting for a commit. Quotas do not count
// that time, but the metric of request duration does.
func (c *Call) AddCommitWait(start time.Time) { c.committing += time.Since(start) }

// GroupContext returns a context that excludes waits for the group log from the
// request's handling time. Matching topics and computing assignments still count.
func (c *Call) GroupContext() context.Context { return group.WithWaitTime(c.Ctx, &c.committing) }

// AwaitGroup is like AwaitCommit, for a call to a group that both waits and computes. f must pass
// its context to the group. Only the waits are excluded from the handling time.
func (c *Call) AwaitGroup(f func(context.Context)) {
	var waited, took time.Duration
	c.AwaitCommit(func() {
		start := time.Now()
		f(group.WithWaitTime(c.Ctx, &waited))
		took = time.Since(start)
	})
	c.committing -= took - waited
}

// ExemptTime exempts the request from request_percentage, as Kafka does for Produce with acks=0. A
// pool's limit on request time still applies.
func (c *Call) ExemptTime() { c.exempt = true }
