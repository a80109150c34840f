// Package policy parses and reloads the quota policy file, which docs/policy.md
// describes. quota.Enforcer enforces the result.
package policy

import (
	"slices"
	"strings"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

// Policy is the content of a policy file. The zero value limits nothing.
type Policy struct {
	BaseQuotas
	Broker tenant.Rates
	Pools  []Pool // in the order in which they match
	Topics []Topic
	Exempt Selector

	Stored *stored.Set // nil in the policy of a file; see WithStored

	UnfairBudgets bool // fair_budgets: false

	Doubts []string // values that may not mean what was typed, with their lines; see Warnings
}

// BaseQuotas is the list "quotas". An entity can have an enforced entry and an observed one.
type BaseQuotas struct {
	Quotas   map[kafka.Entity]map[string]float64 // the enforced values by Kafka's key
	Bursts   map[kafka.Entity]time.Duration      // of the byte rates in Quotas, if set
	Observed map[kafka.Entity]tenant.Rates
}

// CountQuotas returns the number of enforced and observed quotas.
func (q *BaseQuotas) CountQuotas() int { return len(q.Quotas) + len(q.Observed) }

// DefaultBurst is the default of the burst key.
const DefaultBurst = time.Second

// The values of the mode key.
const (
	ModeEnforce = tenant.ModeEnforce
	ModeObserve = tenant.ModeObserve
)

// Pool is a group of clients with one budget and one share of the broker total.
type Pool struct {
	Name   string
	Stored *stored.Tenant // nil for a pool of the file
	Selector
	tenant.Limits
	Topics []Pattern // owned, whichever client created them
}

// Topic is one budget for all topics that match Name.
type Topic struct {
	Name Pattern
	tenant.Rates
}

// Selector selects the clients that match each of its non-empty lists. The zero
// value selects none.
type Selector struct{ Users, ClientIDs []Pattern }

// Matches reports whether s selects a client.
func (s *Selector) Matches(user, clientID string) bool {
	return len(s.Users)+len(s.ClientIDs) > 0 && allows(s.Users, user) && allows(s.ClientIDs, clientID)
}

func allows(patterns []Pattern, name string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(p Pattern) bool { return p.Matches(name) })
}

// Pattern is a name, or a prefix followed by "*".
type Pattern string

// MaxName is the maximum length in bytes of a pool name or a client ID pattern.
const MaxName = 256

// Prefix returns p without its "*" and reports whether it has one.
func (p Pattern) Prefix() (string, bool) { return strings.CutSuffix(string(p), "*") }

// Matches reports whether name equals p or starts with its prefix.
func (p Pattern) Matches(name string) bool {
	if prefix, ok := p.Prefix(); ok {
		return strings.HasPrefix(name, prefix)
	}
	return name == string(p)
}
