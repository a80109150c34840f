package server

// wrongProtocol returns a hint if head starts an HTTP request or a TLS handshake.
func wrongProtocol(head [sizeBytes]byte) string {
	switch string(head[:]) {
	case "GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC", "CONN", "PRI ":
		return "HTTP request on a Kafka listener (use the http.listen address)"
	}
	if head[0] == handshakeRecord && head[1] == 3 {
		return "TLS client on a plaintext listener (check the client's security.protocol)"
	}
	return ""
}
