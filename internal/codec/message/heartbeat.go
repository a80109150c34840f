package message

import (
	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// HeartbeatRequest keeps a member's session alive (key 12).
type HeartbeatRequest struct {
	GroupID         string
	GenerationID    int32
	MemberID        string
	GroupInstanceID *string
}

// Fields implements codec.Message.
func (m *HeartbeatRequest) Fields(c *codec.Cursor) {
	c.As(codec.ID).String("GroupId", &m.GroupID, "group ID")
	c.Int32("GenerationId", &m.GenerationID, "group generation")
	c.String("MemberId", &m.MemberID, "member ID")
	if c.Version >= 3 {
		c.NullString("GroupInstanceId", 3, &m.GroupInstanceID, "static member's instance ID; null: dynamic member")
	}
}

// HeartbeatResponse reports whether the member must rejoin.
type HeartbeatResponse struct {
	ThrottleTimeMs int32
	ErrorCode      kafka.Code
}

// Fields implements codec.Message.
func (m *HeartbeatResponse) Fields(c *codec.Cursor) {
	if c.Version >= 1 {
		c.Int32("ThrottleTimeMs", &m.ThrottleTimeMs, "throttle duration in ms")
	}
	c.ErrorCode("ErrorCode", &m.ErrorCode, "top-level error code; REBALANCE_IN_PROGRESS: rejoin the group")
}

// SetThrottle sets ThrottleTimeMs.
func (m *HeartbeatResponse) SetThrottle(ms int32) { m.ThrottleTimeMs = ms }
