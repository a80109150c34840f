package request

import (
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// Login is the result of authentication by SASL or client certificate.
type Login struct {
	Principal kafka.Principal
	SASL      bool
	static    bool          // the credential is from the broker configuration and cannot be revoked
	at        time.Time     // when SASL completed
	lifetime  time.Duration // of the SASL session; 0 means unlimited
	identity  *certIdentity // nil unless a certificate was used
	Token     *auth.Token   // nil unless a bearer or delegation token was used

	Scram *kafka.ScramCredential // nil unless a SCRAM password was used
}

// Login returns how the client has authenticated, or nil. The result must not be modified. Any
// goroutine may call it.
func (s *Session) Login() *Login { return s.login.Load() }

// SetLogin replaces the login, as after the client has changed its own password. A connection
// that has a principal must keep it.
func (s *Session) SetLogin(l *Login) { s.login.Store(l) }

// Established reports whether the client has authenticated or does not need to.
func (s *Session) Established() bool {
	return !s.Conn.Listener.Protocol.SASL() || s.login.Load() != nil
}

// Name returns the principal's name, or "" for an anonymous client.
func (s *Session) Name() string {
	if l := s.login.Load(); l != nil && l.Principal != kafka.Anonymous {
		return l.Principal.Name
	}
	return ""
}

// Principal returns the authenticated user, or kafka.Anonymous.
func (s *Session) Principal() kafka.Principal {
	if l := s.login.Load(); l != nil {
		return l.Principal
	}
	return kafka.Anonymous
}

// Caller identifies the client to the authorizer.
func (s *Session) Caller() auth.Caller {
	l := s.login.Load()
	return auth.Caller{
		Principal: s.Principal(), Addr: s.addr, Local: s.isLocal, LoggedIn: l != nil, Delegated: l.DelegationTokenID() != "",
	}
}

// LoggedIn returns the SASL user of a session, so that the sessions of revoked users can
// be closed. It reports false for static users and tokens, which need no stored password.
func LoggedIn(s server.Session) (user string, ok bool) {
	own, ok := s.(*Session)
	if !ok {
		return "", false
	}
	l := own.login.Load()
	if l == nil || !l.SASL || l.static || l.Token != nil {
		return "", false
	}
	return l.Principal.Name, true
}
