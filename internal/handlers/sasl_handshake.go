package handlers

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// SaslHandshake (key 17, KIP-43, KIP-152): v0-1, never flexible. After v0, tokens are
// exchanged as frames without a header.
func (h *Handlers) saslHandshake(c *call, req *message.SaslHandshakeRequest) (*message.SaslHandshakeResponse, error) {
	resp := &message.SaslHandshakeResponse{Mechanisms: h.mechanisms(c.conn.Listener.Name)}
	begin := c.beginSASL
	if c.Established() {
		if !c.canReauthenticate(c.header.Version, c.now) {
			resp.ErrorCode = c.code(errLoggedIn)
			return resp, nil
		}
		begin = c.reauthenticate
	}
	if err := begin(req.Mechanism); err != nil {
		resp.ErrorCode = c.code(err)
		c.reply.Close = true
		c.reportClose(closedMechanism, c.header.ClientID, err)
		return resp, nil
	}
	c.sasl.state = saslTokens
	if c.header.Version == 0 {
		c.sasl.state = saslRaw
	}
	return resp, nil
}

var errLoggedIn = kafka.Errorf(kafka.IllegalSASLState, "the connection is already authenticated")
