package handlers

import (
	"time"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// tokenPrincipal returns a token's subject or, for the bearer token of a service account
// in the credentials file, that entry's user.
func tokenPrincipal(t *auth.Token, users *credstore.Snapshot) kafka.Principal {
	if u, ok := users.ByServiceAccount(t.Subject); ok && t.ID == "" {
		return kafka.User(u.Username)
	}
	return kafka.User(t.Subject)
}

// subjectRemapped reports whether users maps the login's token to a different principal.
// l may be nil.
func (l *login) subjectRemapped(users *credstore.Snapshot) bool {
	return l != nil && l.token != nil && tokenPrincipal(l.token, users) != l.principal
}

// delegationTokenID returns "" unless the login used a delegation token. l may be nil.
func (l *login) delegationTokenID() string {
	if l == nil || l.token == nil {
		return ""
	}
	return l.token.ID
}

// bearerRejected counts a failed login with a bearer token and logs the cause.
func (s *session) bearerRejected(cause error) {
	s.countLogin(loginFailure)
	s.noteFailedLogin("", s.activity.ClientID, cause)
	if suppressed, ok := s.h.rejectionLog.Allow(auth.OAuthBearer, s.host+" "+cause.Error(), time.Now()); ok {
		s.h.log.Warn("authentication failed", append(s.logFields(), zap.String("mechanism", auth.OAuthBearer), zap.Error(cause), limit.Suppressed(suppressed))...)
	}
}
