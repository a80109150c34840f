package message

import (
	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// ExpireDelegationTokenRequest sets the expiry time of a token (key 40, KIP-48).
type ExpireDelegationTokenRequest struct {
	Hmac               []byte
	ExpiryTimePeriodMs int64
}

// Fields implements codec.Message.
func (m *ExpireDelegationTokenRequest) Fields(c *codec.Cursor) {
	c.Bytes("Hmac", &m.Hmac, "secret of the token")
	c.Int64("ExpiryTimePeriodMs", &m.ExpiryTimePeriodMs, "validity from now in ms; negative: delete the token")
}

// ExpireDelegationTokenResponse holds the new expiry time.
type ExpireDelegationTokenResponse struct {
	ErrorCode         kafka.Code
	ExpiryTimestampMs int64
	ThrottleTimeMs    int32
}

// Fields implements codec.Message.
func (m *ExpireDelegationTokenResponse) Fields(c *codec.Cursor) {
	c.ErrorCode("ErrorCode", &m.ErrorCode, "top-level error code")
	c.Int64("ExpiryTimestampMs", &m.ExpiryTimestampMs, "new expiry time in Unix ms")
	c.Int32("ThrottleTimeMs", &m.ThrottleTimeMs, "throttle duration in ms")
}

// SetThrottle sets ThrottleTimeMs.
func (m *ExpireDelegationTokenResponse) SetThrottle(ms int32) { m.ThrottleTimeMs = ms }
