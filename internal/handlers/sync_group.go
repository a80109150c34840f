package handlers

import (
	"bytes"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/classic"
	"kaasd/internal/kafka"
)

// SyncGroup (key 14, KIP-345, KIP-559): v0-5, flexible from v4. The connection is parked
// until the leader sends the assignment.
func (h *Handlers) syncGroup(c *call, req *message.SyncGroupRequest) (*message.SyncGroupResponse, error) {
	if err := c.checkSync(req); err != nil {
		return c.syncResponse(classic.SyncResult{Err: err}), nil
	}
	s := &classic.SyncRequest{MemberID: req.MemberID, InstanceID: orEmpty(req.GroupInstanceID), Generation: req.GenerationID,
		ProtocolType: orEmpty(req.ProtocolType), Protocol: orEmpty(req.ProtocolName), Assignments: make(map[string][]byte, len(req.Assignments))}
	for _, a := range req.Assignments {
		s.Assignments[a.MemberID] = bytes.Clone(a.Assignment)
	}
	req.Assignments = nil // points into the frame
	c.request.DropFrame()
	result, err := awaitGroup(c, h.Groups.For(req.GroupID).Sync(c.now, req.GroupID, s), classic.SyncResult{Err: errStopping})
	if err != nil {
		return nil, err
	}
	if result.Err == nil {
		c.trackMember(req.GroupID, req.MemberID)
	}
	return c.syncResponse(result), nil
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
	return &message.SyncGroupResponse{ProtocolType: &a.ProtocolType, ProtocolName: &a.Protocol, Assignment: a.Assignment}
}
