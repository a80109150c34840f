package message

import (
	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// AddOffsetsToTxnRequest adds a group to a transaction (key 25, KIP-98).
type AddOffsetsToTxnRequest struct {
	TransactionalID string
	ProducerID      int64
	ProducerEpoch   int16
	GroupID         string
}

// Fields implements codec.Message.
func (m *AddOffsetsToTxnRequest) Fields(c *codec.Cursor) {
	c.As(codec.ID).String("TransactionalId", &m.TransactionalID, "transactional ID")
	c.Int64("ProducerId", &m.ProducerID, "producer ID")
	c.Int16("ProducerEpoch", &m.ProducerEpoch, "producer epoch")
	c.As(codec.ID).String("GroupId", &m.GroupID, "group ID")
}

// AddOffsetsToTxnResponse reports whether the group was added.
type AddOffsetsToTxnResponse struct {
	ThrottleTimeMs int32
	ErrorCode      kafka.Code
}

// Fields implements codec.Message.
func (m *AddOffsetsToTxnResponse) Fields(c *codec.Cursor) {
	c.Int32("ThrottleTimeMs", &m.ThrottleTimeMs, "throttle duration in ms")
	c.ErrorCode("ErrorCode", &m.ErrorCode, "top-level error code")
}

// SetThrottle sets ThrottleTimeMs.
func (m *AddOffsetsToTxnResponse) SetThrottle(ms int32) { m.ThrottleTimeMs = ms }
