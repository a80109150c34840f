package handlers

import (
	"context"
	"time"

	"kaasd/internal/group"
	"kaasd/internal/kafka"
)

// errStopping makes a waiting client look for its coordinator again.
var errStopping = kafka.Errorf(kafka.CoordinatorNotAvailable, "the group coordinator is not available")

// awaitGroup waits for the result of a JoinGroup or SyncGroup. It returns
// unavailable if the server stops or the group log fails first, and an error if
// the client disconnects. Membership is not affected.
func awaitGroup[T any](c *call, sender membership, p *group.Pending[T], unavailable T) (T, error) {
	if c.parkUntil(p.Done()) {
		defer c.addCommitWait(time.Now())
		defer c.h.holdSessions(c.members, sender).end()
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
	start := time.Now()
	parked, resume := c.request.Park(c.ctx)
	defer resume()
	defer c.addWait(start)
	select {
	case <-done:
		return true
	case <-parked.Done():
		return false
	}
}

// authorizeGroupRead checks the permission that group members need.
func (c *call) authorizeGroupRead(name string) error {
	return c.authorize(kafka.OpRead, kafka.GroupResource(name))
}

// clientHost returns the client's address in Kafka's format.
func (s *session) clientHost() string { return "/" + s.host }

// orEmpty converts null to the empty string.
func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// orNull converts the empty string to null.
func orNull(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
