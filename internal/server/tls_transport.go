package server

import (
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"
)

// Limits on the bytes that TLS may read without yielding application data. crypto/tls
// buffers handshake messages of up to 256 KiB, even after the handshake, and keeps that
// buffer until the connection closes. Clients need one 16 KiB record and a few small
// ones. With mutual TLS they also send a certificate chain (up to 32 KiB in Java) or a
// session ticket that contains it.
const (
	chainBytes  = 64 << 10
	recordBytes = 20 << 10
)

// handshakeBytes returns the read limit for a handshake.
func handshakeBytes(config *tls.Config) int {
	if config.ClientAuth == tls.NoClientCert {
		return recordBytes
	}
	return chainBytes
}

// tlsTransport wraps the socket under a tls.Conn. It retries writes whose deadline fires
// early, because a timeout permanently breaks a tls.Conn. It also limits buffered input
// and the CPU use of handshakes.
type tlsTransport struct {
	net.Conn
	conn     *conn
	received bool  // the peer has sent data
	left     int   // remaining read limit; owned by the reading goroutine
	cpu      Turns // nil after the handshake
	holdsCPU bool
	peer     peerTimer
	wrote    bool        // the server has sent data
	closing  atomic.Bool // only close_notify remains, which gets a short deadline
	writeErr error       // fails all later writes
}

var errTLSReadLimit = frameErrorf("too much TLS data without application data")

// Read enforces the read limit. During the handshake it acquires a CPU slot for
// processing the data and holds it until the next Read or Write.
func (w *tlsTransport) Read(p []byte) (int, error) {
	w.releaseCPU()
	if w.left <= 0 {
		return 0, errTLSReadLimit
	}
	n, err := w.Conn.Read(p[:min(len(p), w.left)])
	w.left -= n
	w.received = w.received || n > 0
	if n > 0 && w.cpu != nil {
		w.peer.pause()
		w.cpu.Take()
		w.holdsCPU = true
	}
	return n, err
}

func (w *tlsTransport) releaseCPU() {
	if w.holdsCPU {
		w.holdsCPU = false
		w.cpu.Pass()
		w.peer.resume()
	}
}

// Write sends all of p unless the peer stalls. It releases the CPU slot first, because
// it may block.
func (w *tlsTransport) Write(p []byte) (int, error) {
	if !w.wrote {
		w.wrote, w.peer.left = true, replyTimeout
	}
	w.releaseCPU()
	if w.writeErr != nil {
		return 0, w.writeErr // a stalled peer gets no close_notify either
	}
	if w.closing.Load() {
		w.Conn.SetWriteDeadline(time.Now().Add(lingerTime))
		return w.Conn.Write(p)
	}
	progress, sent := time.Now(), 0
	for {
		n, err := w.Conn.Write(p[sent:])
		sent += n
		if err == nil {
			return sent, nil
		}
		if w.writeErr = w.conn.retryWrite(err, n > 0, &progress); w.writeErr != nil {
			return sent, w.writeErr
		}
	}
}
