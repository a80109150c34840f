package message

import (
	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// SaslAuthenticateRequest carries one client message of a SASL exchange (key 36, KIP-152).
type SaslAuthenticateRequest struct {
	AuthBytes []byte
}

// Fields implements codec.Message.
func (m *SaslAuthenticateRequest) Fields(c *codec.Cursor) {
	c.Bytes("AuthBytes", &m.AuthBytes, "SASL mechanism payload")
}

// SaslAuthenticateResponse carries one server message of a SASL exchange.
type SaslAuthenticateResponse struct {
	ErrorCode         kafka.Code
	ErrorMessage      *string
	AuthBytes         []byte
	SessionLifetimeMs int64
}

// Fields implements codec.Message.
func (m *SaslAuthenticateResponse) Fields(c *codec.Cursor) {
	c.ErrorCode("ErrorCode", &m.ErrorCode, "authentication error code")
	c.NullString("ErrorMessage", 0, &m.ErrorMessage, "human-readable error detail")
	c.Bytes("AuthBytes", &m.AuthBytes, "SASL mechanism payload")
	if c.Version >= 1 {
		c.Int64("SessionLifetimeMs", &m.SessionLifetimeMs, "time until reauthentication is required, in ms; 0: unlimited")
	}
}
