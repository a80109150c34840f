package groupapi

import (
	"context"
	"time"

	"kaasd/internal/group"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

// errStopping makes a waiting client look for its coordinator again.
var errStopping = kafka.Errorf(kafka.CoordinatorNotAvailable, "the group coordinator is not available")

// awaitRebalance waits for the result of a member's JoinGroup or SyncGroup. It returns unavailable
// if the server stops or the group log fails first, and an error if the client disconnects.
// Membership is not affected.
func awaitRebalance[T any](c *request.Call, groupID, memberID string, p *group.Pending[T], unavailable T) (T, error) {
	if c.ParkUntil(p.Done()) {
		defer c.AddCommitWait(time.Now())
		defer c.HoldMembersAndSender(groupID, memberID).End()
		if result, err := p.Result(c.Ctx); err == nil {
			return result, nil
		}
	}
	return unavailable, context.Cause(c.Ctx)
}
