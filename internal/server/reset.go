package server

import (
	"net"
	"sync/atomic"
)

// provenResponses is the number of responses, including ApiVersions, after which a client
// knows that its security settings match the listener.
const provenResponses = 2

// earlyReset implements Options.ResetNewConnections. If a new connection ends with EOF,
// franz-go assumes wrong TLS or SASL settings and fails its buffered records. After a
// reset it tries another broker.
//
// The socket starts with SO_LINGER 0, so it is also reset if the process is killed.
type earlyReset struct {
	socket    *net.TCPConn // nil if the option is off
	responses atomic.Int64
	failed    atomic.Bool // a request of an established session gets no response
}

func (r *earlyReset) enable(socket net.Conn) {
	if r.socket, _ = socket.(*net.TCPConn); r.socket != nil {
		_ = r.socket.SetLinger(0) // fails only if the connection has ended
	}
}

func (r *earlyReset) countResponse() {
	if r.socket != nil && r.responses.Add(1) == provenResponses {
		_ = r.socket.SetLinger(-1)
	}
}

// prepareClose reports whether closing the socket resets the connection.
func (r *earlyReset) prepareClose(stopping bool) bool {
	if r.socket == nil || r.responses.Load() >= provenResponses {
		return false
	}
	if stopping || r.failed.Load() {
		return true
	}
	_ = r.socket.SetLinger(-1)
	return false
}
