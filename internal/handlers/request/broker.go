package request

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/limit"
	"kaasd/internal/server"
)

// Broker holds the options and components that every request can reach. It is safe for concurrent
// use.
type Broker struct {
	Options
	Dependencies

	// Log is the log of the handlers, and Audit that of administrative changes.
	Log, Audit *zap.Logger
	// FailureLog limits the lines about failures that clients can trigger; see Call.AllowLog.
	FailureLog limit.LogLimiter

	loginLimiter   *auth.LoginLimiter
	denialLog      limit.LogLimiter
	unsupportedLog limit.LogLimiter
	beforeLoginLog limit.LogLimiter
	loginLog       limit.LogLimiter
	rejectionLog   limit.LogLimiter
	responseSlots  limit.Semaphore // limits concurrent work on large responses
	spareHolds     sync.Pool       // of *SessionHold
	metrics        *metrics
	routes         routes
	// crash exits the process after a fatal panic. Tests replace it.
	crash func(cause any)
}

// NewBroker returns a broker that has no routes yet; see SetRoutes.
func NewBroker(o Options, deps Dependencies, log *zap.Logger) *Broker {
	b := &Broker{Options: o, Dependencies: deps, Log: log.Named("handlers"), Audit: log.Named("audit"), crash: crash}
	b.loginLimiter = auth.NewLoginLimiter(o.FailedLoginsPerIP)
	b.responseSlots = limit.NewCPUSemaphore()
	b.Metadata.Subscribe(b.closeRevokedSessions)
	b.Metadata.Subscribe(b.closeMovedSessions)
	b.warnAboutStoredOffsetsTopic()
	return b
}

// SetRoutes sets the APIs to serve, and registers their metrics. Call it once, before the first
// connection.
func (b *Broker) SetRoutes(table []Route, reg prometheus.Registerer) {
	b.routes = indexRoutes(table)
	b.metrics = newMetrics(reg, b.routes, b.Options)
}

// crash panics on a new goroutine, where nothing can recover.
func crash(cause any) {
	go func() { panic(cause) }()
	select {}
}

// Connect creates the session of a new connection. It fails if the client certificate
// cannot be mapped to a principal.
func (b *Broker) Connect(c server.Conn) (server.Session, error) {
	s, err := newSession(b, c)
	if err != nil {
		return nil, err
	}
	return s, nil
}
