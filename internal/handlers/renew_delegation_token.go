package handlers

import "kaasd/internal/codec/message"

// RenewDelegationToken (key 39, KIP-48): v1-2, flexible from v2.
// The period is capped at delegation.token.expiry.time.ms.
func (h *Handlers) renewDelegationToken(c *call, req *message.RenewDelegationTokenRequest) (*message.RenewDelegationTokenResponse, error) {
	if err := c.checkTokenRequest(); err != nil {
		return &message.RenewDelegationTokenResponse{ErrorCode: c.code(err), ExpiryTimestampMs: -1}, nil
	}
	expiry, err := c.setTokenExpiry(req.Hmac, h.Tokens.RenewPeriod(req.RenewPeriodMs))
	return &message.RenewDelegationTokenResponse{ErrorCode: c.code(err), ExpiryTimestampMs: expiry}, nil
}
