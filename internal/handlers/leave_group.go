package handlers

import (
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/classic"
)

// LeaveGroup (key 13, KIP-345, KIP-800): v0-5, flexible from v4. From v3, a request can
// remove several members, each with its own error code, and the instance ID alone
// identifies a static member.
func (h *Handlers) leaveGroup(c *call, req *message.LeaveGroupRequest) (*message.LeaveGroupResponse, error) {
	leaving := []classic.LeavingMember{{MemberID: req.MemberID}}
	if c.header.Version >= 3 {
		leaving = leaving[:0]
		for _, m := range req.Members {
			leaving = append(leaving, classic.LeavingMember{MemberID: m.MemberID, InstanceID: orEmpty(m.GroupInstanceID)})
		}
	}
	err := c.authorizeGroupRead(req.GroupID)
	var results []error
	if err == nil {
		start := time.Now()
		results, err = h.Groups.For(req.GroupID).Leave(c.ctx, c.now, req.GroupID, leaving)
		c.addCommitWait(start)
	}
	switch {
	case err != nil:
		return &message.LeaveGroupResponse{ErrorCode: c.code(err)}, nil
	case c.header.Version < 3:
		return &message.LeaveGroupResponse{ErrorCode: c.code(results[0])}, nil
	}
	resp := &message.LeaveGroupResponse{Members: make([]message.LeaveGroupResponseMember, len(leaving))}
	for i, m := range req.Members {
		resp.Members[i] = message.LeaveGroupResponseMember{MemberID: m.MemberID, GroupInstanceID: m.GroupInstanceID, ErrorCode: c.code(results[i])}
	}
	return resp, nil
}
