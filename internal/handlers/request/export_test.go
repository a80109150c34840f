package request

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/codec"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/quota"
	"kaasd/internal/server"
)

const (
	BearerTokenLogin     = bearerTokenLogin
	CertificateLogin     = certificateLogin
	ClusterWide          = clusterWide
	DelegationTokenLogin = delegationTokenLogin
	MaxFrame             = maxFrame
	MaxHold              = maxHold
	MaxMemberBytes       = maxMemberBytes
	MaxMemberships       = maxMemberships
	MaxOverlap           = maxOverlap
	MaxStatusFrame       = maxStatusFrame
	MovePeriod           = movePeriod
	NoRule               = noRule
)

type (
	MemberMute = memberMute
	Throttled  = throttled
)

var (
	ErrNotServing      = errNotServing
	ErrTooManyFailures = errTooManyFailures
	PeekAcks           = peekAcks
	PeekFirstTopic     = peekFirstTopic
)

// Handler is the function of a Route.
type Handler = func(c *Call, body []byte) (codec.Message, error)

func (b *Broker) Routes() []*Route                           { return b.routes.inOrder }
func (b *Broker) Route(key kafka.APIKey) *Route              { return b.routes.find(key) }
func (b *Broker) SetCrash(crash func(cause any))             { b.crash = crash }
func (b *Broker) ResponseSlots() limit.Semaphore             { return b.responseSlots }
func (b *Broker) SetResponseSlots(s limit.Semaphore)         { b.responseSlots = s }
func (b *Broker) ErrorCounter() *prometheus.CounterVec       { return b.metrics.errors }
func (b *Broker) LoginCounter() *prometheus.CounterVec       { return b.metrics.logins }
func (b *Broker) UnsupportedCounter() *prometheus.CounterVec { return b.metrics.unsupported }

func (b *Broker) CheckEntry(l *Login, users *credstore.Snapshot) error { return b.checkEntry(l, users) }

func (r *Route) Handler() Handler                    { return r.handle }
func (r *Route) SetHandler(handle Handler)           { r.handle = handle }
func (r *Route) NamespaceRule() namespaceRule        { return r.inNamespace }
func (r *Route) SetNamespaceRule(rule namespaceRule) { r.inNamespace = rule }

func (s *Session) QuotaClient(clientID string) *quota.Client { return s.quotaClient(clientID) }

func (s *Session) NewCall(ctx context.Context, header codec.RequestHeader, r *server.Request, route *Route) *Call {
	return s.newCall(ctx, header, r, route)
}

func (c *Call) DecodeBudget() int         { return c.decodeBudget() }
func (c *Call) CommitWait() time.Duration { return c.committing }
func (c *Call) HasGrant() bool            { return c.granted }
