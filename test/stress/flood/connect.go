package main

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// connects opens and closes connections. Seven of eight workers close with a reset to
// avoid accumulating sockets in TIME_WAIT.
func connects(run *attackRun) {
	run.repeat(64, func(i int) {
		conn := run.dial(run.listenerFor(i))
		switch {
		case conn == nil:
		case i%8 > 0:
			conn.reset()
		default:
			conn.disconnect()
		}
	})
}

// reconnects keeps connections open and redials as soon as one is closed.
func reconnects(run *attackRun) {
	run.repeat(1000, func(i int) {
		if conn := run.dial(run.listenerFor(i)); conn != nil {
			conn.drain()
			conn.reset()
		}
	})
}

// limitIPs sets a default connection rate quota of 1/s.
func limitIPs(t *target) error {
	s, err := t.session()
	if err != nil {
		return err
	}
	defer s.nc.Close()
	frame, err := encode(kafka.KeyAlterClientQuotas, 1, &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasEntry{{
		Entity: []message.AlterClientQuotasEntity{{EntityType: kafka.EntityIP}},
		Ops:    []message.AlterClientQuotasOp{{Key: kafka.ConnectionCreationRate, Value: 1}},
	}}})
	if err != nil {
		return err
	}
	payload, err := s.roundTrip(frame)
	if err != nil {
		return err
	}
	var resp message.AlterClientQuotasResponse
	if err := codec.Decode(payload[5:], 1, true, &resp, len(payload)*16); err != nil {
		return err
	}
	if got := resp.Entries[0]; got.ErrorCode != kafka.NoError {
		return fmt.Errorf("set a quota: %v", got.ErrorCode)
	}
	return nil
}

// hellos sends a ClientHello and disconnects at the first response byte, when the server
// has done the key exchange and signature.
func hellos(run *attackRun) {
	hello := must(clientHello())
	run.repeat(256, func(int) {
		conn := run.dial(run.tls)
		if conn == nil {
			return
		}
		defer conn.reset()
		_ = conn.SetReadDeadline(time.Now().Add(ioTimeout))
		if !conn.send(hello) {
			return
		}
		if _, err := conn.Read(make([]byte, 1)); err == nil {
			run.rounds.Add(1)
		}
	})
}

// clientHello captures a ClientHello from crypto/tls.
func clientHello() ([]byte, error) {
	r := recorder{}
	err := tls.Client(&r, &tls.Config{ServerName: "localhost"}).Handshake()
	if r.Len() == 0 {
		return nil, errors.Join(errors.New("TLS client wrote no ClientHello"), err)
	}
	return r.Bytes(), nil
}

// recorder is a write-only connection.
type recorder struct {
	net.Conn
	bytes.Buffer
}

var errWriteOnly = errors.New("connection is write-only")

func (r *recorder) Read([]byte) (int, error)    { return 0, errWriteOnly }
func (r *recorder) Write(b []byte) (int, error) { return r.Buffer.Write(b) }
func (r *recorder) Close() error                { return nil }

// failedLogins runs SCRAM exchanges that end with an invalid proof.
func failedLogins(run *attackRun) {
	handshake := must(encode(kafka.KeySASLHandshake, 1, &message.SaslHandshakeRequest{Mechanism: mechanism.String()}))
	run.repeat(256, func(i int) {
		conn := run.dial(run.sasl)
		if conn == nil {
			return
		}
		defer conn.reset()
		name := user
		if i%2 == 1 {
			name = fmt.Sprintf("nobody-%d", i)
		}
		if !conn.roundTrip(handshake) {
			return
		}
		reply, ok := conn.authenticate("n,,n=" + name + ",r=" + nonce)
		if !ok {
			return
		}
		fullNonce, _, _ := bytes.Cut(reply, []byte(","))
		conn.authenticate(fmt.Sprintf("c=biws,%s,p=%0128d", fullNonce, 0)) // dummy proof
		run.rounds.Add(1)
	})
}

// roundTrip sends a frame and reports whether a response arrived.
func (conn *attackConn) roundTrip(frame []byte) bool {
	if !conn.send(frame) {
		return false
	}
	_, ok := conn.receive()
	return ok
}

// authenticate sends a SASL token and returns the broker's token, or nil for the sink.
func (conn *attackConn) authenticate(token string) ([]byte, bool) {
	if !conn.send(must(encode(kafka.KeySASLAuthenticate, 1, &message.SaslAuthenticateRequest{AuthBytes: []byte(token)}))) {
		return nil, false
	}
	payload, ok := conn.receive()
	if !ok || len(payload) < 5 {
		return nil, ok
	}
	reply, _ := tokenOf(payload) // nil if the login is rejected
	return reply, true
}

// tokenOf extracts the token from a SaslAuthenticate response.
func tokenOf(payload []byte) ([]byte, error) {
	var resp message.SaslAuthenticateResponse
	if err := codec.Decode(payload[min(4, len(payload)):], 1, false, &resp, 16*len(payload)); err != nil {
		return nil, err
	}
	if resp.ErrorCode != kafka.NoError {
		return nil, fmt.Errorf("authenticate: %v", resp.ErrorCode)
	}
	return resp.AuthBytes, nil
}
