package handlers

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/server"
)

// The values of tls.client.match. They decide whether a tlsCN matches the common name of
// a subject that has further attributes.
const (
	MatchAndWarn    = "warn"
	MatchCommonName = "common-name"
	MatchSubject    = "subject" // it does not, as in Strimzi
)

// CertificateMatches lists the values of tls.client.match.
var CertificateMatches = []string{MatchAndWarn, MatchCommonName, MatchSubject}

// certIdentity is the identity in a client certificate.
type certIdentity struct {
	name string // the subject after ssl.principal.mapping.rules
	cn   string // the most specific common name, if it may match a tlsCN
}

// identify returns the certificate identity of a connection. It is nil without a client
// certificate, and on SASL listeners, where SASL determines the principal, as in Kafka.
func (h *Handlers) identify(c server.Conn) (*certIdentity, error) {
	if c.TLS == nil || len(c.TLS.PeerCertificates) == 0 || c.Listener.Protocol.SASL() {
		return nil, nil
	}
	if len(c.TLS.VerifiedChains) == 0 {
		return nil, errors.New("the client's certificate was not verified")
	}
	id, err := h.mapCertificate(c.TLS.PeerCertificates[0])
	if err == nil {
		users := h.Credentials()
		err = h.checkEntry(&login{principal: id.principal(users)}, users)
		h.warnAboutLongerSubject(c.TLS.PeerCertificates[0], id, users)
	}
	h.metrics.logins.WithLabelValues(c.Listener.Name, byCertificate, resultOf(err)).Inc()
	return id, err
}

func (h *Handlers) mapCertificate(cert *x509.Certificate) (*certIdentity, error) {
	name, err := h.CertificateNames.Principal(cert)
	cn := cert.Subject.CommonName
	// A common name with "=" could pose as the whole subject in another user's tlsCN.
	isWholeSubject := hasOneAttribute(cert) && !strings.Contains(cn, "=")
	if h.CertificateMatch == MatchSubject && !isWholeSubject {
		cn = ""
	}
	if u, ok := h.Credentials().ByTLSCN(cn); ok && err != nil {
		return nil, fmt.Errorf("%w (its common name is the tlsCN of user %.256q, "+
			"but tlsCN applies only if a rule matches; add DEFAULT as the last rule)", err, u.Username)
	}
	if err != nil {
		return nil, err
	}
	return &certIdentity{name: name, cn: cn}, nil
}

// hasOneAttribute reports whether a subject with a common name consists of nothing else.
func hasOneAttribute(cert *x509.Certificate) bool {
	var subject pkix.RDNSequence
	_, err := asn1.Unmarshal(cert.RawSubject, &subject)
	return err == nil && len(subject) == 1 && len(subject[0]) == 1
}

// warnAboutLongerSubject logs a certificate that belongs to a user only because the rest
// of its subject is ignored. A shared CA may have issued it to another organization.
func (h *Handlers) warnAboutLongerSubject(cert *x509.Certificate, id *certIdentity, users *credstore.Snapshot) {
	_, byMappedName := users.ByTLSCN(id.name)
	u, byCommonName := users.ByTLSCN(id.cn)
	if h.CertificateMatch == MatchCommonName || byMappedName || !byCommonName || hasOneAttribute(cert) {
		return
	}
	subject := kafka.TruncateName(cert.Subject.String())
	if suppressed, ok := h.subjectLog.Allow(u.Username, subject, time.Now()); ok {
		h.log.Warn("a certificate matches a tlsCN by its common name, although its subject is longer "+
			"(set tls.client.match to subject to prevent this, or to common-name to accept it)",
			zap.String("principal", u.Username), zap.String("subject", subject), limit.Suppressed(suppressed))
	}
}

// principal returns the user whose tlsCN equals the mapped name or, failing that, the
// common name. Without such a user, the mapped name is the principal.
func (id *certIdentity) principal(users *credstore.Snapshot) kafka.Principal {
	for _, name := range []string{id.name, id.cn} {
		if u, ok := users.ByTLSCN(name); ok {
			return kafka.User(u.Username)
		}
	}
	return kafka.User(id.name)
}

var errIdentityChanged = errors.New("the credentials file now maps the client certificate to a different user")

// recheckIdentity resolves the certificate again at the first request. A credentials
// reload right after the handshake can miss the session, because the server has not
// registered it yet.
func (s *session) recheckIdentity() error {
	if s.identityChecked {
		return nil
	}
	s.identityChecked = true
	if s.identityChanged(s.h.Credentials()) {
		return errIdentityChanged
	}
	return s.h.checkEntry(s.login.Load(), s.h.Credentials())
}

// identityChanged reports whether users maps the session's certificate to a different
// principal.
func (s *session) identityChanged(users *credstore.Snapshot) bool {
	return s.identity != nil && s.identity.principal(users) != s.principal()
}

// RevokedSessions returns a predicate for the sessions to close after a credentials
// reload:
//   - those of users who were removed or changed authType
//   - those whose certificate or service account now maps to a different user
//   - those that have lost a required entry
func (h *Handlers) RevokedSessions(old, next *credstore.Snapshot) func(server.Session) bool {
	revoked := map[string]bool{}
	for _, name := range credstore.Revoked(old, next) {
		revoked[name] = true
	}
	return func(s server.Session) bool {
		own, ok := s.(*session)
		if !ok {
			return false
		}
		user, ok := LoggedIn(s)
		l := own.login.Load()
		return ok && revoked[user] || own.identityChanged(next) || l.subjectRemapped(next) || h.checkEntry(l, next) != nil
	}
}
