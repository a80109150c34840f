package auth

import (
	"crypto/rand"

	"kaasd/internal/kafka"
)

// The supported SASL mechanisms.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
)

// Secrets looks up credentials. Implementations must be safe for concurrent use and must
// not modify a value after returning it.
type Secrets interface {
	// Scram returns the user's credential for the mechanism.
	Scram(user string, m kafka.ScramMechanism) (kafka.ScramCredential, bool)

	// Plain returns a constant-time password check if the user may log in with PLAIN.
	Plain(user string) (check func(password string) bool, ok bool)
}

// Options configures an Exchange.
type Options struct {
	// SaltKey is a broker secret of at least 16 random bytes. Decoy salts are derived
	// from it, so an unknown name gets the same salt on every attempt.
	SaltKey []byte

	// Profiles, if set, returns the profiles that decoy credentials imitate.
	Profiles func(kafka.ScramMechanism) *ScramProfiles

	// Admit, if set, is called before the password or proof is verified. An error
	// rejects the login.
	Admit func(user string) *kafka.Error
	// Static holds the users from the configuration that this listener accepts.
	Static StaticUsers

	// Delegation is nil if delegation tokens are disabled.
	Delegation DelegationTokens
	// ValidateBearer checks an OAUTHBEARER token. Its errors must not quote the token.
	ValidateBearer func(token string) (Token, error)
}

func (o Options) admit(user string) *kafka.Error {
	if o.Admit == nil {
		return nil
	}
	return o.Admit(user)
}

func (o Options) profiles(m kafka.ScramMechanism) *ScramProfiles {
	if o.Profiles == nil {
		return nil
	}
	return o.Profiles(m)
}

// machine is the mechanism-specific state of an Exchange.
type machine interface {
	// step consumes the client's next token. done means that the login succeeded.
	step(token []byte) (reply []byte, done bool, err *kafka.Error)
	// user returns the claimed username, or "" before it is known.
	user() string
	// isStatic reports whether the credential came from Options.Static.
	isStatic() bool
	// token returns the verified token, or nil for a login with a password.
	token() *Token
}

// Exchange is one SASL login. It is not safe for concurrent use.
type Exchange struct {
	machine   machine
	ended     bool
	principal kafka.Principal
}

// NewExchange starts a login, or fails with UnsupportedSASLMechanism.
func NewExchange(mechanism string, s Secrets, o Options) (*Exchange, error) {
	switch mechanism {
	case Plain:
		return &Exchange{machine: &plainLogin{secrets: s, options: o}}, nil
	case ScramSHA256:
		return &Exchange{machine: newScramLogin(kafka.ScramSHA256, s, o, rand.Text())}, nil
	case ScramSHA512:
		return &Exchange{machine: newScramLogin(kafka.ScramSHA512, s, o, rand.Text())}, nil
	case OAuthBearer:
		if o.ValidateBearer != nil {
			return &Exchange{machine: &bearerLogin{validate: o.ValidateBearer}}, nil
		}
	}
	return nil, kafka.Errorf(kafka.UnsupportedSASLMechanism, "SASL mechanism %.64q is not supported", mechanism)
}

// Step consumes the client's next token, which it does not retain. Unless there is an
// error, the reply is non-nil but may be empty. The exchange ends with done or an error.
func (e *Exchange) Step(token []byte) (reply []byte, done bool, err error) {
	if e.ended {
		return nil, false, kafka.Errorf(kafka.IllegalSASLState, "the SASL exchange has ended; send a new handshake")
	}
	reply, done, failure := e.machine.step(token)
	e.ended = done || failure != nil
	if failure != nil {
		return nil, false, failure
	}
	if done {
		e.principal = kafka.User(e.machine.user())
		if t := e.Token(); t != nil {
			e.principal = kafka.User(t.Subject)
		}
	}
	return reply, done, nil
}

// User returns the claimed username, even after a failure, or "" before it is known. Do
// not log an unknown name: it may be a password entered in the wrong field.
func (e *Exchange) User() string { return e.machine.user() }

// Principal returns the authenticated principal once Step has reported done.
func (e *Exchange) Principal() kafka.Principal { return e.principal }

// Static reports whether the login used a credential from Options.Static, which
// cannot be revoked.
func (e *Exchange) Static() bool { return e.machine.isStatic() }

// Token returns the token that authenticated the client, or nil if a password did.
func (e *Exchange) Token() *Token { return e.machine.token() }

// ScramCredential returns the credential that a SCRAM password was verified against, or nil after
// another kind of login.
func (e *Exchange) ScramCredential() *kafka.ScramCredential {
	if s, ok := e.machine.(*scramLogin); ok && s.delegated == nil {
		return new(s.credential)
	}
	return nil
}

// Rejection returns why a bearer token is invalid, or nil. It is set one step before
// Step fails, and some clients disconnect instead of taking that step.
func (e *Exchange) Rejection() error {
	if b, ok := e.machine.(*bearerLogin); ok {
		return b.rejection
	}
	return nil
}

// InvalidCredentials returns the error for both an unknown user and a wrong password,
// which clients must not be able to distinguish.
func InvalidCredentials() *kafka.Error {
	return kafka.Errorf(kafka.SASLAuthenticationFailed, "authentication failed: unknown user or wrong password")
}

// malformed returns the error for an invalid token. reason must not quote the token.
func malformed(mechanism, reason string) *kafka.Error {
	return kafka.Errorf(kafka.SASLAuthenticationFailed, "authentication failed: malformed %s message: %s", mechanism, reason)
}
