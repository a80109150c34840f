package handlerstest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// Salt and SaltedPassword are those of the credentials that ScramOps sets.
var Salt, SaltedPassword = []byte("salt of the test"), bytes.Repeat([]byte("salted password."), 4)

// ScramOps builds a request. "alice:1" sets a credential for mechanism 1, "alice:1:5000"
// also sets the iterations, and "-alice:1" deletes it.
func ScramOps(ops ...string) *message.AlterUserScramCredentialsRequest {
	req := &message.AlterUserScramCredentialsRequest{}
	for _, op := range ops {
		op, deletion := strings.CutPrefix(op, "-")
		name, rest, _ := strings.Cut(op, ":")
		mechanism, iterations := int8(0), int32(4096)
		_, _ = fmt.Sscanf(rest, "%d:%d", &mechanism, &iterations)
		if deletion {
			req.Deletions = append(req.Deletions, message.AlterUserScramCredentialsDeletion{Name: name, Mechanism: mechanism})
			continue
		}
		req.Upsertions = append(req.Upsertions, message.AlterUserScramCredentialsUpsertion{
			Name: name, Mechanism: mechanism, Iterations: iterations, Salt: Salt, SaltedPassword: SaltedPassword,
		})
	}
	return req
}

// AlterScram sends a request and returns the user and error code of each result.
func AlterScram(c *Peer, req *message.AlterUserScramCredentialsRequest) []string {
	c.T.Helper()
	var resp message.AlterUserScramCredentialsResponse
	c.Get(kafka.KeyAlterUserScramCredentials, 0, req, &resp)
	lines := []string{}
	for _, r := range resp.Results {
		lines = append(lines, fmt.Sprintf("%s %d", r.User, r.ErrorCode))
		if (r.ErrorMessage == nil) != (r.ErrorCode == 0) {
			c.T.Errorf("%s has the message %s", r.User, Deref(r.ErrorMessage))
		}
	}
	return lines
}

// Principal returns the name of the connection's user.
func (p *Peer) Principal() string { return p.Session.(*request.Session).Principal().Name }

// testSecrets combines the metadata and the credentials file, as the broker does.
type testSecrets struct {
	fixture *Fixture
	meta    *metadata.Store
}

func (s testSecrets) Scram(user string, m kafka.ScramMechanism) (kafka.ScramCredential, bool) {
	if c, ok := s.meta.Image().Scram(user, m); ok {
		return c, true
	}
	return s.fixture.Users.Scram(user, m)
}

func (s testSecrets) Plain(user string) (func(string) bool, bool) { return s.fixture.Users.Plain(user) }

// twoUsers defines alice with a PLAIN password and carol with a certificate.
const twoUsers = `{"users":[{"username":"alice","authType":"plain","plainPassword":"alice-secret"},{"username":"carol","authType":"tls","tlsCN":"carol"}]}`

// WithUsers gives the fixture a credentials file with two users.
func WithUsers(s *Setup) { s.Credentials = twoUsers }

// Handshake sends SaslHandshake.
func Handshake(c *Peer, version int16, mechanism string) *message.SaslHandshakeResponse {
	c.T.Helper()
	var resp message.SaslHandshakeResponse
	c.Get(kafka.KeySASLHandshake, version, &message.SaslHandshakeRequest{Mechanism: mechanism}, &resp)
	return &resp
}

// Authenticate sends SaslAuthenticate.
func Authenticate(c *Peer, version int16, token string) *message.SaslAuthenticateResponse {
	c.T.Helper()
	var resp message.SaslAuthenticateResponse
	c.Get(kafka.KeySASLAuthenticate, version, &message.SaslAuthenticateRequest{AuthBytes: []byte(token)}, &resp)
	return &resp
}

// VersionsFrame returns an ApiVersions request with an undecodable body.
func VersionsFrame(version int16, correlation int32) []byte {
	frame := []byte{0, 18}
	frame = binary.BigEndian.AppendUint16(frame, uint16(version))
	frame = binary.BigEndian.AppendUint32(frame, uint32(correlation))
	frame = append(frame, 0, 1, 'c', 0) // client id, no tags
	return append(frame, "\xff\xfe\xfd unknown layout"...)
}

// SessionOf returns a connection of a user, without a SASL exchange.
func (r *Fixture) SessionOf(user string, opts ...func(*request.Login)) *Peer {
	p := r.Connect(SASLListener)
	l := &request.Login{Principal: kafka.User(user), SASL: true}
	for _, opt := range opts {
		opt(l)
	}
	s := p.Session.(*request.Session)
	s.SetLogin(l)
	return p
}

// CreateToken creates a delegation token for the client itself.
func CreateToken(c *Peer, renewers ...string) kafka.Code {
	req := &message.CreateDelegationTokenRequest{MaxLifetimeMs: -1}
	for _, name := range renewers {
		req.Renewers = append(req.Renewers, message.DelegationTokenPrincipal{PrincipalType: "User", PrincipalName: name})
	}
	return c.Send(kafka.KeyCreateDelegationToken, 3, req).Message.(*message.CreateDelegationTokenResponse).ErrorCode
}

// WithDelegationToken is an option of SessionOf for a login by delegation token.
func WithDelegationToken(l *request.Login) {
	l.Token = &auth.Token{ID: "id", Expires: time.Now().Add(time.Hour)}
}
