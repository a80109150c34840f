package report

import (
	"time"

	"kaasd/internal/quota/policy"
)

// AppliedLimit is a rate limit that applies to a client.
type AppliedLimit struct {
	Quota       string      `json:"quota"` // produce, fetch; for a pool also request, in percent
	Scope       string      `json:"scope"`
	Name        string      `json:"name,omitempty"`  // of the pool or topic rule
	Limit       float64     `json:"limit"`           // for ScopeBroker, the tenant's current share
	Total       float64     `json:"total,omitempty"` // only for ScopeBroker
	Utilisation float64     `json:"utilisation"`     // by all clients that share the limit
	Mode        string      `json:"mode"`
	Source      string      `json:"source"`
	Level       string      `json:"level,omitempty"`  // only for ScopeQuota
	Entity      *EntityName `json:"entity,omitempty"` // only for ScopeQuota: where it is set
	SharedBy    string      `json:"shared_by"`

	// In a row of several clients or brokers: each has its own limit.
	PerClient    bool    `json:"per_client,omitempty"`
	PerUser      bool    `json:"per_user,omitempty"` // a share of the broker total that a member of a pool has for itself
	PerBroker    bool    `json:"per_broker,omitempty"`
	BurstSeconds float64 `json:"burst_seconds,omitempty"` // unless it is the default

	Expiry *Expiry `json:"expiry,omitempty"`
}

// Expiry describes an override that ends by itself.
type Expiry struct {
	At    time.Time `json:"at"`
	SetBy string    `json:"set_by"`         // a user
	Then  *Value    `json:"then,omitempty"` // nil if no limit follows
}

// SharedResolution lists what applies to a client besides its enforced quotas.
type SharedResolution struct {
	Pool           string         `json:"pool,omitempty"`
	Stored         bool           `json:"stored,omitempty"`    // Pool is a stored tenant
	FromFile       []string       `json:"from_file,omitempty"` // its keys that have the value from tenants.file
	Exempt         bool           `json:"exempt,omitempty"`
	MaxConnections int            `json:"max_connections,omitempty"` // if enforced
	Shared         []AppliedLimit `json:"shared,omitempty"`
	PoolMode       string         `json:"pool_mode,omitempty"`
	UnfairBudgets  bool           `json:"unfair_budgets,omitempty"` // fair_budgets: false
	PoolLimits
}

// ModeName returns the value of a Mode field.
func ModeName(observe bool) string {
	if observe {
		return policy.ModeObserve
	}
	return policy.ModeEnforce
}

const (
	SourceBase     = "base" // the credentials file
	SourcePolicy   = "policy"
	SourceOverride = "override"
)

// Resolution is the value of one quota key that applies to a client, and its origin.
type Resolution struct {
	Quota    string   `json:"quota"` // produce, fetch, request, mutation, connection
	Limit    *float64 `json:"limit"` // nil: none
	Unit     string   `json:"unit"`
	Level    string   `json:"level"`
	Source   string   `json:"source,omitempty"` // override, base, policy
	SharedBy string   `json:"shared_by,omitempty"`
	Enforced bool     `json:"enforced"`
	Hidden   []Value  `json:"hidden"`
	Observed *Value   `json:"observed,omitempty"`

	ClientIDPrefix string  `json:"client_id_prefix,omitempty"` // if Level is for a prefix
	BurstSeconds   float64 `json:"burst_seconds,omitempty"`    // if a file sets it
	Expiry         *Expiry `json:"expiry,omitempty"`
}

// Value returns the enforced value, or nil.
func (r Resolution) Value() *Value {
	if r.Limit == nil {
		return nil
	}
	return &Value{Limit: *r.Limit, Level: r.Level, Source: r.Source, ClientIDPrefix: r.ClientIDPrefix, BurstSeconds: r.BurstSeconds}
}

// Values returns the enforced value and the hidden ones, strongest first.
func (r Resolution) Values() []Value {
	if v := r.Value(); v != nil {
		return append([]Value{*v}, r.Hidden...)
	}
	return r.Hidden
}

// HasValue reports whether the key has any value, even one that does not apply.
func (r Resolution) HasValue() bool { return r.Limit != nil || r.Observed != nil || len(r.Hidden) > 0 }

// Value is one value of a quota key.
type Value struct {
	Limit  float64 `json:"limit"`
	Level  string  `json:"level"`
	Source string  `json:"source"`

	ClientIDPrefix string  `json:"client_id_prefix,omitempty"` // if Level is for a prefix
	Mode           string  `json:"mode,omitempty"`             // if it is observed
	BurstSeconds   float64 `json:"burst_seconds,omitempty"`    // unless it is the model's
	HiddenBy       string  `json:"hidden_by,omitempty"`        // a level, a file, or one of the constants below
}

// The values of HiddenBy for what the Kafka API has set.
const (
	ByOverride      = "the override"
	ByExpiringValue = "the expiring value"
)

// The values of AppliedLimit.Scope and of the scope label.
const (
	ScopeQuota  = "quota"
	ScopePool   = "pool"
	ScopeBroker = "broker"
	ScopeTopic  = "topic"
)
