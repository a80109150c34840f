package request

import (
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/limit"
)

// Options configure request handling. They are fixed at startup.
type Options struct {
	// LogDir is the log directory that is reported to clients.
	LogDir string
	// Mechanisms are the SASL mechanisms offered, in order
	// (sasl.enabled.mechanisms).
	Mechanisms []string
	// ListenerMechanisms replaces Mechanisms on the named listeners.
	ListenerMechanisms map[string][]string
	// PlainUsers holds each listener's users and passwords (sasl.jaas.config).
	PlainUsers map[string]map[string]string
	SASL       auth.Options
	// BearerValidators holds the OAUTHBEARER token check of each listener.
	BearerValidators map[string]func(token string) (auth.Token, error)
	// SASLListeners names the listeners that require SASL.
	SASLListeners []string
	// CertificateListeners names the listeners that authenticate clients by certificate.
	CertificateListeners []string
	// CertificateNames maps certificate subjects to principals
	// (ssl.principal.mapping.rules).
	CertificateNames *auth.MappingRules
	// CertificateMatch is one of CertificateMatches (tls.client.match). Empty means MatchSubject.
	CertificateMatch string
	// AuthorizerRemedy tells the sender of an ALLOW rule which settings a broker without a named authorizer lacks.
	AuthorizerRemedy string
	// EntryRequiredFor lists the ExternalLogins whose user must be in the credentials
	// file (credentials.required.for).
	EntryRequiredFor []string
	// FailedLoginDelay delays the response to a failed login
	// (connection.failed.authentication.delay.ms).
	FailedLoginDelay time.Duration
	// FailedLoginsPerIP limits the failed logins per address and minute
	// (max.failed.logins.per.ip). 0 means unlimited.
	FailedLoginsPerIP int
	// SessionLifetime is the time after which a SASL client must re-authenticate
	// (connections.max.reauth.ms). 0 means never.
	SessionLifetime time.Duration
	// SessionLifetimes replaces it for some listeners or their mechanisms.
	SessionLifetimes map[auth.SessionScope]time.Duration
	// MaxRequest is the largest frame, in bytes (socket.request.max.bytes).
	// Only Produce may use all of it.
	MaxRequest int
	// DecompressionBytes is limit.Budgets.Decompression; 0 means 128 MiB.
	DecompressionBytes int64
	// FetchSessionMemory is the memory budget of all fetch sessions, in bytes.
	FetchSessionMemory int64
}

// DefaultOptions returns the default options.
func DefaultOptions() Options {
	return Options{
		Mechanisms:         []string{auth.ScramSHA512},
		CertificateNames:   auth.DefaultMapping(),
		FailedLoginDelay:   100 * time.Millisecond,
		FailedLoginsPerIP:  auth.DefaultFailuresPerIP,
		MaxRequest:         100 << 20,
		FetchSessionMemory: limit.NewBudgets(0).FetchSessions,
	}
}
