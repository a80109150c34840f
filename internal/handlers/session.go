package handlers

import (
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/quota"
	"kaasd/internal/server"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/namespace"
)

// session is the state of one connection. The server calls its methods sequentially,
// except for Sent, which may overlap a later request. Other goroutines may read only
// conn, login, identity and activity, and use moveWaits.
type session struct {
	h               *Handlers
	conn            server.Conn
	host            string                // the client's IP address
	addr            netip.Addr            // host, parsed
	login           atomic.Pointer[login] // nil until authenticated
	sasl            saslExchange
	lastReauth      time.Time     // start of the last re-authentication
	identity        *certIdentity // nil unless a certificate determines the principal
	identityChecked bool          // recheckIdentity has run
	call            call          // the current request
	activity        sessionActivity

	holding atomic.Pointer[tenant.Holding] // nil until the connection is counted
	heldBy  tenant.Owner                   // of holding
	holdErr error                          // why it could not be counted when it left the status allowance

	wantsAllowance bool // it has asked for the status allowance, and has not tried to enter yet

	client    *quota.Client // cached for clientID
	clientID  string
	admission admission
	keptAlive bool         // the last request that was charged keeps a member alive
	members   []membership // least recently active first
	deferred  atomic.Int64 // nanoseconds to charge with the next request

	lastNames *namespace.Namespace // of the last request; see enterNamespace
	hasNames  bool

	sawCluster bool // a request has asked for brokers or leaders
	moveWaits  moveWaits
	lastWait   tenant.WaitCause // what most recently delayed a request
	joinMute   *quota.Mute      // has held the current Produce request; see holdProduce
	heldSince  time.Time        // when backpressure began to delay the next request, if it did

	flow        turns.Flow // for Backlog.AdmitProduce
	backlogDone func()     // from Backlog.AdmitProduce, until it is called

	shareSessions []boundShareSession // least recently used first
	states        []any               // see state
}

// login is the result of authentication by SASL or client certificate.
type login struct {
	principal kafka.Principal
	sasl      bool
	static    bool          // the credential is from the broker configuration and cannot be revoked
	at        time.Time     // when SASL completed
	lifetime  time.Duration // of the SASL session; 0 means unlimited
	token     *auth.Token   // nil unless a bearer or delegation token was used

	scram *kafka.ScramCredential // nil unless a SCRAM password was used
}

var _ server.Session = (*session)(nil)

func newSession(h *Handlers, c server.Conn) (*session, error) {
	host, _, err := net.SplitHostPort(c.Remote.String())
	if err != nil {
		host = c.Remote.String()
	}
	s := &session{h: h, conn: c, host: auth.Host(host), addr: auth.ClientAddr(host)}
	s.lastWait = tenant.ForMemory // every other wait names itself, however short
	s.activity.Since = time.Now()
	s.conn.TLS = nil // frees several KiB per connection
	if s.identity, err = h.identify(c); err != nil {
		s.noteFailedLogin("", "", err)
		return nil, err
	}
	if s.identity != nil {
		s.login.Store(&login{principal: s.identity.principal(h.Credentials())})
	}
	return s, nil
}

// Established reports whether the client has authenticated or does not need to.
func (s *session) Established() bool {
	return !s.conn.Listener.Protocol.SASL() || s.login.Load() != nil
}

// Name returns the principal's name, or "" for an anonymous client.
func (s *session) Name() string {
	if l := s.login.Load(); l != nil && l.principal != kafka.Anonymous {
		return l.principal.Name
	}
	return ""
}

func (s *session) principal() kafka.Principal {
	if l := s.login.Load(); l != nil {
		return l.principal
	}
	return kafka.Anonymous
}

// caller identifies the client to the authorizer.
func (s *session) caller() auth.Caller {
	return auth.Caller{Principal: s.principal(), Addr: s.addr, Delegated: s.login.Load().delegationTokenID() != ""}
}

// LoggedIn returns the SASL user of a session, so that the sessions of revoked users can
// be closed. It reports false for static users and tokens, which need no stored password.
func LoggedIn(s server.Session) (user string, ok bool) {
	own, ok := s.(*session)
	if !ok {
		return "", false
	}
	l := own.login.Load()
	if l == nil || !l.sasl || l.static || l.token != nil {
		return "", false
	}
	return l.principal.Name, true
}

// quotaClient returns the quota client for a client ID. It caches the last one, because
// a connection rarely changes its ID.
func (s *session) quotaClient(clientID string) *quota.Client {
	if s.client == nil || s.clientID != clientID {
		s.closeQuotaClient()
		s.clientID = clientID
		if s.holding.Load().IsStatus() {
			s.client = s.h.Quotas.StatusClient(s.principal().Name, clientID)
		} else {
			s.client = s.h.Quotas.Client(s.principal().Name, clientID)
		}
	}
	return s.client
}

func (s *session) closeQuotaClient() {
	if s.client != nil {
		s.client.Close()
		s.client = nil
	}
}

// logFields returns the fields that identify the client in a log line.
func (s *session) logFields() []zap.Field {
	fields := []zap.Field{
		zap.Stringer("principal", s.principal()),
		zap.Stringer("peer", s.conn.Remote),
		zap.String("listener", s.conn.Listener.Name),
		zap.String("client_id", kafka.TruncateName(s.call.header.ClientID)), // up to 32 KiB
	}
	if t := auth.TenantOf(s.h.Metadata.Image(), s.principal()); t != nil && s.Established() {
		fields = append(fields, zap.String("tenant", t.Name))
	}
	return fields
}
