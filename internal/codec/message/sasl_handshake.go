package message

import (
	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// SaslHandshakeRequest selects a SASL mechanism (key 17, KIP-43).
type SaslHandshakeRequest struct {
	Mechanism string
}

// Fields implements codec.Message.
func (m *SaslHandshakeRequest) Fields(c *codec.Cursor) {
	c.String("Mechanism", &m.Mechanism, "requested SASL mechanism")
}

// SaslHandshakeResponse accepts or rejects the mechanism.
type SaslHandshakeResponse struct {
	ErrorCode  kafka.Code
	Mechanisms []string
}

// Fields implements codec.Message.
func (m *SaslHandshakeResponse) Fields(c *codec.Cursor) {
	c.ErrorCode("ErrorCode", &m.ErrorCode, "top-level error code")
	c.Strings("Mechanisms", &m.Mechanisms, "enabled SASL mechanisms")
}
