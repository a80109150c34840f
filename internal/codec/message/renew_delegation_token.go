package message

import (
	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// RenewDelegationTokenRequest extends the validity of a token (key 39, KIP-48).
type RenewDelegationTokenRequest struct {
	Hmac          []byte
	RenewPeriodMs int64
}

// Fields implements codec.Message.
func (m *RenewDelegationTokenRequest) Fields(c *codec.Cursor) {
	c.Bytes("Hmac", &m.Hmac, "secret of the token")
	c.Int64("RenewPeriodMs", &m.RenewPeriodMs, "validity from now in ms; -1: the broker's default")
}

// RenewDelegationTokenResponse holds the new expiry time.
type RenewDelegationTokenResponse struct {
	ErrorCode         kafka.Code
	ExpiryTimestampMs int64
	ThrottleTimeMs    int32
}

// Fields implements codec.Message.
func (m *RenewDelegationTokenResponse) Fields(c *codec.Cursor) {
	c.ErrorCode("ErrorCode", &m.ErrorCode, "top-level error code")
	c.Int64("ExpiryTimestampMs", &m.ExpiryTimestampMs, "new expiry time in Unix ms")
	c.Int32("ThrottleTimeMs", &m.ThrottleTimeMs, "throttle duration in ms")
}

// SetThrottle sets ThrottleTimeMs.
func (m *RenewDelegationTokenResponse) SetThrottle(ms int32) { m.ThrottleTimeMs = ms }
