package main

import (
	"context"
	"fmt"
	"net"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/test/harness"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const (
	maxResponse = 128 << 20 // bytes
	dialTimeout = 5 * time.Second
)

var mechanisms = map[string]func(user, password string) sasl.Mechanism{
	"PLAIN":         func(u, p string) sasl.Mechanism { return plain.Auth{User: u, Pass: p}.AsMechanism() },
	"SCRAM-SHA-256": func(u, p string) sasl.Mechanism { return scram.Auth{User: u, Pass: p}.AsSha256Mechanism() },
	"SCRAM-SHA-512": func(u, p string) sasl.Mechanism { return scram.Auth{User: u, Pass: p}.AsSha512Mechanism() },
}

// conn is a connection with the identity of a client.
type conn struct {
	*harness.Conn
	client client
}

// dial connects, and logs in when there is a user.
func (o options) dial(c client) (*conn, error) {
	d := net.Dialer{Timeout: dialTimeout}
	if o.from != "" {
		d.LocalAddr = &net.TCPAddr{IP: net.ParseIP(o.from)}
	}
	nc, err := d.Dial("tcp", o.address)
	if err != nil {
		return nil, fmt.Errorf("cannot reach %s: %w", o.address, err)
	}
	p := &conn{Conn: harness.NewConn(nc), client: c}
	if c.user == "" {
		return p, nil
	}
	if err := p.login(mechanisms[o.mechanism](c.user, o.password)); err != nil {
		nc.Close()
		return nil, fmt.Errorf("log in as %s: %w", c.user, err)
	}
	return p, nil
}

// login goes through SaslHandshake and SaslAuthenticate (KIP-43, KIP-152).
func (p *conn) login(m sasl.Mechanism) error {
	var handshake message.SaslHandshakeResponse
	if err := p.call(kafka.KeySASLHandshake, 1, &message.SaslHandshakeRequest{Mechanism: m.Name()}, &handshake); err != nil {
		return err
	}
	if handshake.ErrorCode != kafka.NoError {
		return fmt.Errorf("%s: %v (enabled mechanisms: %q)", m.Name(), handshake.ErrorCode, handshake.Mechanisms)
	}
	session, token, err := m.Authenticate(context.Background(), "")
	for done := false; err == nil && !done; {
		var got message.SaslAuthenticateResponse
		if err := p.call(kafka.KeySASLAuthenticate, 1, &message.SaslAuthenticateRequest{AuthBytes: token}, &got); err != nil {
			return err
		}
		if got.ErrorCode != kafka.NoError {
			return fmt.Errorf("%v", got.ErrorCode)
		}
		done, token, err = session.Challenge(got.AuthBytes)
	}
	return err
}

// call sends a request and decodes the response.
func (p *conn) call(key kafka.APIKey, version int16, request, response codec.Message) error {
	frame, err := p.client.encode(key, version, request)
	if err != nil {
		return err
	}
	if err := p.send(frame); err != nil {
		return err
	}
	payload, err := p.ReceiveFrame()
	if err != nil {
		return err
	}
	return decode(key, version, payload, response)
}

// encode returns a request frame with the client's ID.
func (c client) encode(key kafka.APIKey, version int16, request codec.Message) ([]byte, error) {
	api, _ := message.Lookup(key)
	h := codec.RequestHeader{Key: key, Version: version, CorrelationID: 1, ClientID: c.id, HasClientID: !c.noID}
	return codec.EncodeRequest(h, api.IsFlexible(version), request)
}

// decode parses a response frame without its size prefix.
func decode(key kafka.APIKey, version int16, payload []byte, response codec.Message) error {
	api, _ := message.Lookup(key)
	_, body, err := codec.ParseResponseHeader(payload, api.FlexibleResponseHeader(version))
	if err != nil {
		return err
	}
	return codec.Decode(body, version, api.IsFlexible(version), response, maxResponse)
}

func (p *conn) send(frame []byte) error {
	_, err := p.Write(frame)
	return err
}
