package server

import "encoding/binary"

// wrongProtocol returns a hint if head starts an HTTP request, a PROXY protocol header or a TLS handshake.
// maxFrame is the size of the largest frame that could start there instead.
func wrongProtocol(head [sizeBytes]byte, maxFrame int) string {
	const proxyHint = "PROXY protocol header, which kaasd does not support (turn it off in the proxy or load balancer)"
	switch string(head[:]) {
	case "GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC", "CONN", "PRI ":
		return "HTTP request on a Kafka listener (use the http.listen address)"
	case "PROX":
		return proxyHint
	case "\r\n\r\n": // version 2, or a frame of 219 MB
		if int(binary.BigEndian.Uint32(head[:])) > maxFrame {
			return proxyHint
		}
	}
	if head[0] == handshakeRecord && head[1] == 3 {
		return "TLS client on a plaintext listener (check the client's security.protocol)"
	}
	return ""
}
