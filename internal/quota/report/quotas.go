package report

import (
	"math"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/tenant"
)

// StatusFilter selects entities for Status and Top.
type StatusFilter struct {
	User      *string
	ClientID  *string
	IP        *string
	Throttled bool // only entities that are muted or were throttled within RateWindow
	Limit     int  // maximum number of entities; 0: all

	// Sort and Search apply only to Top. Each word of Search must occur in a
	// quota's kind, user, client ID or IP address.
	Sort   Order
	Search string

	Owner *tenant.Name // applies only to topics and groups
}

// EntityStatus is an entity's quotas and usage.
type EntityStatus struct {
	Entity           EntityName             `json:"entity"`
	Level            string                 `json:"level"`
	MutedConnections int64                  `json:"muted_connections"`
	Quotas           map[string]QuotaStatus `json:"quotas"` // by produce, fetch, request, mutation, connection
}

// EntityName is the JSON form of an entity. A default component has its flag set and no
// name.
type EntityName struct {
	User           *string `json:"user,omitempty"`
	ClientID       *string `json:"client_id,omitempty"`
	ClientIDPrefix *string `json:"client_id_prefix,omitempty"`
	IP             *string `json:"ip,omitempty"`
	UserDefault    bool    `json:"user_default,omitempty"`
	ClientDefault  bool    `json:"client_default,omitempty"`
	IPDefault      bool    `json:"ip_default,omitempty"`
}

// NameOf converts an entity to its JSON form.
func NameOf(e kafka.Entity) EntityName {
	name := func(n kafka.EntityName) *string {
		if !model.IsNamed(n) {
			return nil
		}
		return &n.Name
	}
	out := EntityName{
		User: name(e.User), ClientID: name(e.ClientID), IP: name(e.IP),
		UserDefault: e.User.Default, ClientDefault: e.ClientID.Default, IPDefault: e.IP.Default,
	}
	if e.ClientID.Prefix {
		out.ClientID, out.ClientIDPrefix = nil, out.ClientID
	}
	return out
}

// Entity is the inverse of NameOf.
func (n EntityName) Entity() kafka.Entity {
	component := func(name *string, isDefault bool) kafka.EntityName {
		if name != nil {
			return kafka.Named(*name)
		}
		return kafka.EntityName{Present: isDefault, Default: isDefault}
	}
	e := kafka.Entity{
		User: component(n.User, n.UserDefault), ClientID: component(n.ClientID, n.ClientDefault), IP: component(n.IP, n.IPDefault),
	}
	if n.ClientIDPrefix != nil {
		e.ClientID = kafka.Prefixed(*n.ClientIDPrefix)
	}
	return e
}

// QuotaStatus is the usage of one quota. The counters are zero if there is no bucket.
type QuotaStatus struct {
	Limit             *float64   `json:"limit"`           // nil: none
	Level             string     `json:"level,omitempty"` // precedence level of the limit
	Source            string     `json:"source,omitempty"`
	Unit              string     `json:"unit"`
	Enforced          bool       `json:"enforced"`
	Rate              float64    `json:"rate"`        // over RateWindow
	Utilisation       float64    `json:"utilisation"` // Rate / Limit
	Debt              float64    `json:"debt"`        // in Unit x seconds
	MutedConnections  int64      `json:"muted_connections"`
	Requests          int64      `json:"requests"` // checked against the limit
	ThrottledRequests int64      `json:"throttled_requests"`
	ThrottleSeconds   float64    `json:"throttle_seconds"`
	LastThrottleMs    int64      `json:"last_throttle_ms"`
	LastThrottledAt   *time.Time `json:"last_throttled_at,omitempty"`
	RequestRate       float64    `json:"requests_per_second,omitempty"`         // over RateWindow
	ThrottleRate      float64    `json:"throttle_seconds_per_second,omitempty"` // over RateWindow
	ThrottledShare    float64    `json:"throttled_share,omitempty"`             // of the samples in RateWindow, those with a muted connection
	PerBroker         bool       `json:"per_broker,omitempty"`                  // in a merged view: each broker has this limit
}

// Order is a way to rank quota usage.
type Order string

// The orders of Top.
const (
	ByUse      Order = "use"      // highest utilization first
	ByRate     Order = "rate"     // by Kind, then highest rate first
	ByThrottle Order = "throttle" // highest throttle rate first, then most muted connections
	ByUser     Order = "user"     // by user, client ID and IP address
)

// Summary counts all entities, regardless of any filter.
type Summary struct {
	Entities          int   `json:"entities"`           // with a quota that Top ranks
	ThrottledEntities int   `json:"throttled_entities"` // muted, or throttled within RateWindow
	MutedConnections  int64 `json:"muted_connections"`
}

// SetUsage copies the counters of a bucket. Set Limit first.
func (q *QuotaStatus) SetUsage(b *bucket.Bucket, k *model.Key, clock bucket.Clock, now time.Time) {
	at, t := clock.Ticks(now), b.Totals()
	r := b.Rates(t, at)
	q.Rate, q.RequestRate, q.ThrottleRate = r.Units/k.Scale, r.Requests, r.ThrottleSeconds
	if q.Limit != nil {
		q.Utilisation = min(q.Rate / *q.Limit, math.MaxFloat64) // there is no infinity in JSON
	}
	q.ThrottledShare = b.ThrottledShare()
	q.Debt = b.Debt(at) / k.Scale
	q.MutedConnections, q.Requests = b.MutedCount(), t.Checks
	q.ThrottledRequests = t.Throttled
	q.ThrottleSeconds = time.Duration(t.Nanos).Seconds()
	if at, millis, ok := b.LastThrottle(); ok {
		q.LastThrottleMs = millis
		q.LastThrottledAt = new(clock.Time(at))
	}
}
