package handlers

import (
	"context"
	"time"

	"kaasd/internal/group"
	"kaasd/internal/kafka"
)

// errStopping makes a waiting client look for its coordinator again.
var errStopping = kafka.Errorf(kafka.CoordinatorNotAvailable, "the group coordinator is not available")

// answered waits for the result of a JoinGroup or SyncGroup. It returns
// unavailable if the server stops or the group log fails first, and an error if
// the client disconnects. Membership is not affected.
func answered[T any](c *call, p *group.Pending[T], unavailable T) (T, error) {
	if c.parkUntil(p.Done()) {
		defer c.addCommitWait(time.Now())
		if result, err := p.Result(c.ctx); err == nil {
			return result, nil
		}
	}
	return unavailable, context.Cause(c.ctx)
}

// parkUntil parks the request until done is closed. It reports false if the
// server stops or the client disconnects first.
func (c *call) parkUntil(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
	}
	began := time.Now()
	parked, resume := c.request.Park(c.ctx)
	defer resume()
	defer func() { c.parked += time.Since(began) }()
	select {
	case <-done:
		return true
	case <-parked.Done():
		return false
	}
}

// mayRead says whether the caller may be a member of a group.
func (c *call) mayRead(name string) error { return c.allow(kafka.OpRead, kafka.GroupResource(name)) }

// clientHost is where a member comes from, as Kafka writes it.
func (s *session) clientHost() string { return "/" + s.host }

// orEmpty makes one of the two ways to say that a name is not there.
func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// orNull makes the other.
func orNull(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
