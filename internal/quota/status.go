package quota

import (
	"cmp"
	"math"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/limit/series"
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
	User          *string `json:"user,omitempty"`
	ClientID      *string `json:"client_id,omitempty"`
	IP            *string `json:"ip,omitempty"`
	UserDefault   bool    `json:"user_default,omitempty"`
	ClientDefault bool    `json:"client_default,omitempty"`
	IPDefault     bool    `json:"ip_default,omitempty"`
}

func entityName(e kafka.Entity) EntityName {
	name := func(n kafka.EntityName) *string {
		if !isNamed(n) {
			return nil
		}
		return &n.Name
	}
	return EntityName{
		User: name(e.User), ClientID: name(e.ClientID), IP: name(e.IP),
		UserDefault: e.User.Default, ClientDefault: e.ClientID.Default, IPDefault: e.IP.Default,
	}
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
}

// Status returns the matching entities that have a quota or a bucket, sorted by name.
func (e *Enforcer) Status(now time.Time, f StatusFilter) []EntityStatus {
	e.mu.RLock()
	defer e.mu.RUnlock()
	first := series.NewTop(cmp.Or(f.Limit, len(e.accounts.all)), func(a, b *account) int { return compareEntities(a.owner, b.owner) })
	at := e.ticksOf(now)
	for _, a := range e.accounts.all {
		if f.matches(a, at) {
			first.Add(a)
		}
	}
	entities := []EntityStatus{}
	for _, a := range first.Sorted() {
		entities = append(entities, e.status(a, now))
	}
	return entities
}

// Count returns the number of entities with a base quota or an override.
func (e *Enforcer) Count() int {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.accounts.configured
}

func (f StatusFilter) matches(a *account, now int64) bool {
	return (f.User == nil || a.owner.User == kafka.Named(*f.User)) &&
		(f.ClientID == nil || a.owner.ClientID == kafka.Named(*f.ClientID)) &&
		(f.IP == nil || a.owner.IP == kafka.Named(*f.IP)) &&
		(!f.Throttled || a.isThrottled(now))
}

// isThrottled reports whether the account has a muted connection or was
// throttled within RateWindow.
func (a *account) isThrottled(now int64) bool {
	for _, b := range a.buckets {
		if b != nil && b.isThrottled(now) {
			return true
		}
	}
	return false
}

func (e *Enforcer) status(a *account, now time.Time) EntityStatus {
	s := EntityStatus{Entity: entityName(a.owner), Level: e.model.levelName(a.level), Quotas: map[string]QuotaStatus{}}
	for i := range e.model.keys {
		k := &e.model.keys[i]
		q := QuotaStatus{Unit: k.unit, Enforced: k.enforced}
		limited := e.fillLimit(&q, a, k)
		b := a.buckets[k.kind]
		counted := b != nil && b.hadLimit
		if counted {
			e.fillUsage(&q, b, k, now)
			s.MutedConnections += q.MutedConnections
		}
		if limited || counted {
			s.Quotas[k.kind.String()] = q
		}
	}
	return s
}

// fillLimit sets the entity's own limit in q, or else the one its bucket inherits. It
// reports whether there is a limit.
func (e *Enforcer) fillLimit(q *QuotaStatus, a *account, k *key) bool {
	by := a
	if _, own := e.value(a.owner, k); !own {
		if a.buckets[k.kind] == nil {
			return false
		}
		if by = e.matchOwner(a.owner, k.kind); by == nil {
			return false
		}
	}
	v, _ := e.value(by.owner, k)
	q.Limit, q.Level, q.Source = &v, e.model.levelName(by.level), e.source(by.owner, k)
	return true
}

func (e *Enforcer) fillUsage(q *QuotaStatus, b *bucket, k *key, now time.Time) {
	at, t := e.ticksOf(now), b.totals()
	r := b.rates(t, at)
	q.Rate, q.RequestRate, q.ThrottleRate = r.units/k.scale, r.requests, r.throttleSeconds
	if q.Limit != nil {
		q.Utilisation = min(q.Rate / *q.Limit, math.MaxFloat64) // there is no infinity in JSON
	}
	q.ThrottledShare = b.throttledShare()
	q.Debt = b.debt(at) / k.scale
	q.MutedConnections, q.Requests = b.mutedCount(), t.checks
	q.ThrottledRequests = t.throttled
	q.ThrottleSeconds = time.Duration(t.nanos).Seconds()
	if at, millis, ok := b.lastThrottle(); ok {
		q.LastThrottleMs = millis
		q.LastThrottledAt = new(e.clock.time(at))
	}
}
