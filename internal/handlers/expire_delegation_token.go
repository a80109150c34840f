package handlers

import "kaasd/internal/codec/message"

// ExpireDelegationToken (key 40, KIP-48): v1-2, flexible from v2.
// Differs from Kafka: connections that use the token are closed. Alter on the cluster allows
// deleting the tokens of stored tenants.
func (h *Handlers) expireDelegationToken(c *call, req *message.ExpireDelegationTokenRequest) (*message.ExpireDelegationTokenResponse, error) {
	if err := c.checkTokenRequest(); err != nil {
		return &message.ExpireDelegationTokenResponse{ErrorCode: c.code(err), ExpiryTimestampMs: -1}, nil
	}
	expiry, err := c.setTokenExpiry(req.Hmac, req.ExpiryTimePeriodMs)
	return &message.ExpireDelegationTokenResponse{ErrorCode: c.code(err), ExpiryTimestampMs: expiry}, nil
}
