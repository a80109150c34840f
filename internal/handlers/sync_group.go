package handlers

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/namespace"
)

// SyncGroup (key 14, KIP-345, KIP-559): v0-5, flexible from v4. The connection is parked
// until the leader sends the assignment.
func (h *Handlers) syncGroup(c *call, req *message.SyncGroupRequest) (*message.SyncGroupResponse, error) {
	if err := c.checkSync(req); err != nil {
		return c.syncResponse(classic.SyncResult{Err: err}), nil
	}
	s := &classic.SyncRequest{MemberID: req.MemberID, InstanceID: orEmpty(req.GroupInstanceID), Generation: req.GenerationID,
		ProtocolType: orEmpty(req.ProtocolType), Protocol: orEmpty(req.ProtocolName), Assignments: make(map[string][]byte, len(req.Assignments))}
	if err := c.copyAssignments(req, s.Assignments); err != nil {
		return c.syncResponse(classic.SyncResult{Err: err}), nil
	}
	req.Assignments = nil // points into the frame
	c.request.DropFrame()
	sender := membership{req.GroupID, req.MemberID}
	result, err := awaitGroup(c, sender, h.Groups.For(req.GroupID).Sync(c.now, req.GroupID, s), classic.SyncResult{Err: errStopping})
	if err != nil {
		return nil, err
	}
	if result.Err == nil {
		c.trackMember(req.GroupID, req.MemberID)
	}
	return c.syncResponse(result), nil
}

// copyAssignments copies the leader's assignments out of the frame.
func (c *call) copyAssignments(req *message.SyncGroupRequest, byMember map[string][]byte) (err error) {
	var names *namespace.Namespace
	if c.names != nil && len(req.Assignments) > 0 {
		// The request has a protocol type only from v5. The group's changes only with its generation.
		names = c.embeddedNames(c.h.Groups.For(req.GroupID).ProtocolType(req.GroupID))
	}
	allowance := c.prefixAllowance()
	for _, a := range req.Assignments {
		if byMember[a.MemberID], err = names.StoredEmbedded(namespace.Assignment, a.Assignment, &allowance); err != nil {
			return err
		}
	}
	return nil
}

func (c *call) checkSync(req *message.SyncGroupRequest) error {
	if c.header.Version >= 5 && (req.ProtocolType == nil || req.ProtocolName == nil) {
		return kafka.Errorf(kafka.InconsistentGroupProtocol, "SyncGroup v5 requires a protocol type and name")
	}
	return c.authorizeGroupRead(req.GroupID)
}

func (c *call) syncResponse(a classic.SyncResult) *message.SyncGroupResponse {
	if a.Err != nil {
		return &message.SyncGroupResponse{ErrorCode: c.code(a.Err)}
	}
	assignment := c.embeddedNames(a.ProtocolType).LocalEmbedded(namespace.Assignment, a.Assignment)
	return &message.SyncGroupResponse{ProtocolType: &a.ProtocolType, ProtocolName: &a.Protocol, Assignment: assignment}
}
