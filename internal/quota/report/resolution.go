package report

import (
	"time"

	"kaasd/internal/kafka"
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
	PerBroker    bool    `json:"per_broker,omitempty"`
	BurstSeconds float64 `json:"burst_seconds,omitempty"` // unless it is the default

	Expiry *Expiry `json:"expiry,omitempty"`
}

// Expiry describes an override that ends by itself.
type Expiry struct {
	At    time.Time `json:"at"`
	SetBy string    `json:"set_by"` // a user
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
	Hidden   []Hidden `json:"hidden"`

	ClientIDPrefix string  `json:"client_id_prefix,omitempty"` // if Level is for a prefix
	BurstSeconds   float64 `json:"burst_seconds,omitempty"`    // if a file sets it
	Expiry         *Expiry `json:"expiry,omitempty"`
}

// UserOverride returns the value that the Kafka API has set for the user alone, if any.
func (r Resolution) UserOverride() (limit float64, found bool) {
	if r.Limit != nil && r.Level == kafka.EntityUser && r.Source == SourceOverride {
		return *r.Limit, true
	}
	for _, h := range r.Hidden {
		if h.Level == kafka.EntityUser && h.Source == SourceOverride {
			return h.Limit, true
		}
	}
	return 0, false
}

// Hidden is a value that does not apply because another takes precedence.
type Hidden struct {
	Limit  float64 `json:"limit"`
	Level  string  `json:"level"`
	Source string  `json:"source"`

	ClientIDPrefix string `json:"client_id_prefix,omitempty"` // if Level is for a prefix
}

// The values of AppliedLimit.Scope and of the scope label.
const (
	ScopeQuota  = "quota"
	ScopePool   = "pool"
	ScopeBroker = "broker"
	ScopeTopic  = "topic"
)
