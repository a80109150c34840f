package client

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// leaveEpoch is the member epoch of a heartbeat that leaves the group.
const leaveEpoch = -1

// EvictMembers removes the members of a group without waiting for their sessions to end.
// A member that is still connected will join again.
func (c *Cluster) EvictMembers(ctx context.Context, g Group) error {
	request := "the removal of the members of group " + g.Name
	members, err := c.members(ctx, g)
	if err != nil {
		return c.RequestError(request, err)
	}
	coordinator := c.admin().FindGroupCoordinators(ctx, g.Name)[g.Name]
	if coordinator.Err != nil {
		return c.RequestError(request, coordinator.Err)
	}
	for _, m := range members {
		err := leave(ctx, c.Broker(int(coordinator.NodeID)), g, m.ID)
		if err != nil && !errors.Is(err, kerr.UnknownMemberID) {
			return c.RequestError(request, err)
		}
	}
	return nil
}

// leave sends the request with which a member leaves a group of that type.
func leave(ctx context.Context, coordinator kmsg.Requestor, g Group, member string) error {
	switch g.Type {
	case "share":
		req := kmsg.ShareGroupHeartbeatRequest{GroupID: g.Name, MemberID: member, MemberEpoch: leaveEpoch}
		resp, err := req.RequestWith(ctx, coordinator)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	case "streams":
		req := kmsg.NewStreamsGroupHeartbeatRequest()
		req.Group = g.Name
		req.MemberID = member
		req.MemberEpoch = leaveEpoch
		resp, err := req.RequestWith(ctx, coordinator)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	req := kmsg.LeaveGroupRequest{Group: g.Name, Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}}}
	resp, err := req.RequestWith(ctx, coordinator)
	if err != nil {
		return err
	}
	code := resp.ErrorCode
	for _, m := range resp.Members {
		code = cmp.Or(code, m.ErrorCode)
	}
	return kerr.ErrorForCode(code)
}
