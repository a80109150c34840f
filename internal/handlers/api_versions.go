package handlers

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// ApiVersions (key 18, KIP-35, KIP-511): v0-4, flexible from v3 except for the response
// header. The response is generated from the routing table. session.unsupported handles
// unknown versions.
//
// Differs from Kafka: no features are advertised.
func (h *Handlers) apiVersions(c *call, req *message.ApiVersionsRequest) (*message.ApiVersionsResponse, error) {
	if c.header.Version >= 3 {
		if err := checkSoftware(req); err != nil {
			return &message.ApiVersionsResponse{ErrorCode: c.code(err)}, nil
		}
	}
	if !c.Established() {
		c.sasl.state = saslVersionsSent
	}
	resp := &message.ApiVersionsResponse{ApiKeys: make([]message.ApiVersionsResponseKey, 0, len(h.routes.inOrder))}
	for _, r := range h.routes.inOrder {
		resp.ApiKeys = append(resp.ApiKeys, message.ApiVersionsResponseKey{ApiKey: r.Key, MinVersion: r.advertised, MaxVersion: r.high})
	}
	return resp, nil
}

func checkSoftware(req *message.ApiVersionsRequest) error {
	if !validSoftwareName(req.ClientSoftwareName) {
		return kafka.Errorf(kafka.InvalidRequest, "invalid client software name %.64q", req.ClientSoftwareName)
	}
	if !validSoftwareName(req.ClientSoftwareVersion) {
		return kafka.Errorf(kafka.InvalidRequest, "invalid client software version %.64q", req.ClientSoftwareVersion)
	}
	return nil
}

// validSoftwareName reports whether s consists of letters, digits, '-' and '.', and
// starts and ends with a letter or digit.
func validSoftwareName(s string) bool {
	for i := range len(s) {
		edge := i == 0 || i == len(s)-1
		switch b := s[i]; {
		case 'a' <= b && b <= 'z', 'A' <= b && b <= 'Z', '0' <= b && b <= '9':
		case !edge && (b == '-' || b == '.'):
		default:
			return false
		}
	}
	return s != ""
}
