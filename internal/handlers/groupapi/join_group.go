package groupapi

import (
	"context"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/classic"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/namespace"
)

// fullGroupDelay paces the joins that get GROUP_MAX_SIZE_REACHED. Java's poll throws that error without
// a backoff, and frameworks such as Spring poll again at once.
const fullGroupDelay = time.Second

// JoinGroup (key 11, KIP-62, KIP-345, KIP-394, KIP-559, KIP-800, KIP-814): v0-9,
// flexible from v6. The connection is parked until the join phase completes. A client
// that disconnects stays a member until its session times out.
//
// Differs from Kafka: if a member joins again while its first request is pending, the
// first gets REBALANCE_IN_PROGRESS (Kafka never responds to it). An empty group instance
// ID is treated as null. GROUP_MAX_SIZE_REACHED is sent after a second.
func JoinGroup(c *request.Call, req *message.JoinGroupRequest) (*message.JoinGroupResponse, error) {
	if err := c.AuthorizeGroupRead(req.GroupID); err != nil {
		return joinResponse(c, classic.JoinResult{Err: err, MemberID: req.MemberID}), nil
	}
	join, err := join(c, req)
	if err != nil {
		return joinResponse(c, classic.JoinResult{Err: err, MemberID: req.MemberID}), nil
	}
	req.Protocols = nil // points into the frame
	c.Request.DropFrame()
	joined := c.Broker.Groups.For(req.GroupID).Join(c.Now, req.GroupID, join)
	result, err := awaitRebalance(c, req.GroupID, req.MemberID, joined, classic.JoinResult{Err: errStopping, MemberID: req.MemberID})
	if err != nil {
		return nil, err
	}
	if kafka.CodeOf(result.Err) == kafka.GroupMaxSizeReached {
		delay, cancel := context.WithTimeout(c.Ctx, fullGroupDelay)
		defer cancel()
		c.ParkUntil(delay.Done())
	}
	if result.Err == nil {
		c.TrackMember(req.GroupID, result.MemberID)
	}
	return joinResponse(c, result), nil
}

// join converts the request for the coordinator, copying all bytes out of the frame.
func join(c *request.Call, req *message.JoinGroupRequest) (*classic.JoinRequest, error) {
	rebalance := req.RebalanceTimeoutMs
	if c.Header.Version == 0 {
		rebalance = req.SessionTimeoutMs
	}
	j := &classic.JoinRequest{
		MemberID: req.MemberID, InstanceID: request.OrEmpty(req.GroupInstanceID), ClientID: c.Header.ClientID, ClientHost: clientHost(c.Session),
		SessionTimeout:   time.Duration(req.SessionTimeoutMs) * time.Millisecond,
		RebalanceTimeout: time.Duration(max(rebalance, 0)) * time.Millisecond,
		ProtocolType:     req.ProtocolType, RequireMemberID: c.Header.Version >= 4, CanSkipAssignment: c.Header.Version >= 9,
		Client: c.Owner(),
	}
	names, allowance := embeddedNames(c, req.ProtocolType), c.PrefixAllowance()
	for _, p := range req.Protocols {
		metadata, err := names.StoredEmbedded(namespace.Subscription, p.Metadata, &allowance)
		if err != nil {
			return nil, err
		}
		j.Protocols = append(j.Protocols, classic.Protocol{Name: p.Name, Metadata: metadata})
	}
	return j, nil
}

func joinResponse(c *request.Call, a classic.JoinResult) *message.JoinGroupResponse {
	if a.Err != nil {
		return &message.JoinGroupResponse{ErrorCode: c.Code(a.Err), GenerationID: -1, MemberID: a.MemberID}
	}
	resp := &message.JoinGroupResponse{
		GenerationID: a.Generation, ProtocolType: &a.ProtocolType, ProtocolName: &a.Protocol, Leader: a.Leader,
		SkipAssignment: a.SkipAssignment, MemberID: a.MemberID, Members: make([]message.JoinGroupResponseMember, len(a.Members)),
	}
	for i, m := range a.Members {
		metadata := embeddedNames(c, a.ProtocolType).LocalEmbedded(namespace.Subscription, m.Metadata)
		resp.Members[i] = message.JoinGroupResponseMember{MemberID: m.ID, GroupInstanceID: request.OrNull(m.InstanceID), Metadata: metadata}
	}
	return resp
}

// clientHost returns the client's address in Kafka's format.
func clientHost(s *request.Session) string { return "/" + s.Host }
