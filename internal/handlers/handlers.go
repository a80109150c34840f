package handlers

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"golang.org/x/sync/semaphore"

	"kaasd/internal/auth"
	"kaasd/internal/credstore"
	"kaasd/internal/group"
	"kaasd/internal/handlers/fetchsession"
	"kaasd/internal/limit"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/quota"
	"kaasd/internal/server"
	"kaasd/internal/txn"
)

// Options are what requests are answered with.
type Options struct {
	// LogDir is the folder that holds the logs, as clients are told.
	LogDir string
	// Mechanisms are the SASL mechanisms offered, in order
	// (sasl.enabled.mechanisms).
	Mechanisms []string
	// ListenerMechanisms replaces Mechanisms on the named listeners.
	ListenerMechanisms map[string][]string
	// PlainUsers holds each listener's users and passwords (sasl.jaas.config).
	PlainUsers map[string]map[string]string
	SASL       auth.Options
	// SASLListeners are the names of the listeners that ask for a log-in.
	SASLListeners []string
	// CertificateListeners are the names of those that know clients by their
	// certificates.
	CertificateListeners []string
	// CertificateNames make the principal of a client's certificate
	// (ssl.principal.mapping.rules).
	CertificateNames *auth.MappingRules
	// FailedLoginDelay holds back the answer to a failed log-in
	// (connection.failed.authentication.delay.ms).
	FailedLoginDelay time.Duration
	// FailedLoginsPerIP is how many log-ins from one address may fail in a minute;
	// 0: no limit (max.failed.logins.per.ip).
	FailedLoginsPerIP int
	// SessionLifetime is how long a SASL log-in lasts until the client must log
	// in again, on the same connection (connections.max.reauth.ms); 0: for ever.
	SessionLifetime time.Duration
	// MaxRequest is the largest frame, in bytes (socket.request.max.bytes).
	// Only Produce may use all of it.
	MaxRequest int
	// DecompressionBytes is limit.Budgets.Decompression; 0 means 128 MiB.
	DecompressionBytes int64
	// FetchSessionMemory is the memory budget of all fetch sessions, in bytes.
	FetchSessionMemory int64
}

// DefaultOptions are Kafka's.
func DefaultOptions() Options {
	return Options{
		Mechanisms:         []string{auth.ScramSHA512},
		CertificateNames:   auth.DefaultMapping(),
		FailedLoginDelay:   100 * time.Millisecond,
		FailedLoginsPerIP:  auth.AddressTries,
		MaxRequest:         100 << 20,
		FetchSessionMemory: limit.NewBudgets(0).FetchSessions,
	}
}

// Collaborators are the rooms that the handlers speak with.
type Collaborators struct {
	Metadata    *metadata.Store
	Cluster     Cluster
	Partitions  *partition.Manager
	ProducerIDs *txn.ProducerIDs
	Groups      *group.Coordinator
	Quotas      *quota.Enforcer
	Authorizer  auth.Authorizer
	Secrets     auth.Secrets
	// Credentials is the credentials file's content as it is now.
	Credentials func() *credstore.Snapshot
	// DiskSpace returns the total and free bytes of the volume that holds LogDir.
	DiskSpace func() (total, free int64, err error)
	// LogLevel is that of the log; nil when it cannot change.
	LogLevel *zap.AtomicLevel
	// CloseSessions ends the connections whose session matches.
	CloseSessions func(match func(server.Session) bool)
}

// Handlers answers every request of a broker.
type Handlers struct {
	Options
	Collaborators
	sessions  *fetchsession.Cache
	tries     *auth.Tries
	failures  limit.LogLimiter
	denials   limit.LogLimiter
	refusals  limit.LogLimiter
	answering *semaphore.Weighted // of long answers
	fetching  *semaphore.Weighted // of fetches of many partitions, which do not wait for those
	log       *zap.Logger
	audit     *zap.Logger
	metrics   *metrics
	routes    routes
	// crash ends the process with a panic that must not be survived.
	crash func(cause any)
}

var _ server.Handler = (*Handlers)(nil)

// New makes the handlers, which follow the metadata from then on: logs of
// topics are deleted and configured as topics are.
func New(o Options, with Collaborators, log *zap.Logger, reg prometheus.Registerer) *Handlers {
	h := &Handlers{Options: o, Collaborators: with, log: log.Named("handlers"), audit: log.Named("audit"), crash: crash}
	h.routes = index(h.table())
	h.metrics = newMetrics(reg, h.routes, o)
	h.sessions = fetchsession.NewCache(o.FetchSessionMemory)
	h.tries = auth.NewTries(o.FailedLoginsPerIP)
	h.answering, h.fetching = limit.NewCPUSemaphore(), limit.NewCPUSemaphore()
	return h
}

// crash panics where nobody recovers.
func crash(cause any) {
	go func() { panic(cause) }()
	select {}
}

// Connect begins the session of a connection, or refuses a client whose
// certificate is nobody's.
func (h *Handlers) Connect(c server.Conn) (server.Session, error) {
	s, err := newSession(h, c)
	if err != nil {
		return nil, err
	}
	return s, nil
}
