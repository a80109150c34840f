package tenant

import (
	"cmp"
	"fmt"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// Owner is the client that created a piece of state. The zero value means unowned.
type Owner struct{ User, ClientID string }

// IsZero reports whether o is nobody.
func (o Owner) IsZero() bool { return o == Owner{} }

// Tagged visits o as tagged field 0 of a stored record, unless it is zero.
func (o *Owner) Tagged(c *codec.Cursor) {
	if c.Tag(0, !o.IsZero()) {
		c.String("OwnerUser", &o.User, "user that first wrote the state")
		c.String("OwnerClientId", &o.ClientID, "client ID that first wrote the state")
		c.EndTag()
	}
}

// Name identifies a tenant. One of its fields is empty, or both for unowned state.
type Name struct{ Pool, User string }

// UnownedLabel stands for the user of unowned state in metrics and the HTTP API.
const UnownedLabel = "_unowned"

// IsZero reports whether n stands for unowned state.
func (n Name) IsZero() bool { return n == Name{} }

// String returns n for messages, such as `pool "analytics"`.
func (n Name) String() string {
	switch {
	case n.IsZero():
		return UnownedLabel
	case n.Pool != "":
		return fmt.Sprintf("pool %q", kafka.TruncateName(n.Pool))
	}
	return fmt.Sprintf("user %q", kafka.TruncateName(n.User))
}

// DescribePool returns a pool's name for clients, who know a stored one as a tenant.
func DescribePool(name string, stored bool) string {
	if stored {
		return fmt.Sprintf("tenant %q", name)
	}
	return Name{Pool: name}.String()
}

// Labels returns the values of the pool and user labels.
func (n Name) Labels() (pool, user string) {
	switch {
	case n.IsZero():
		return "", UnownedLabel
	case n.User == UnownedLabel:
		return "", `\u005f` + n.User[1:] // as kafka.Label escapes "_other"
	}
	return kafka.Label(n.Pool), kafka.Label(n.User)
}

// Compare orders names by pool and then by user.
func (n Name) Compare(other Name) int {
	return cmp.Or(cmp.Compare(n.Pool, other.Pool), cmp.Compare(n.User, other.User))
}

// Policy assigns state to pools. The zero value has no pools and keeps budgets fair.
type Policy struct {
	Pools []Pool
	// OwnerOf returns the position in Pools of the pool that owns a topic, group or
	// transactional ID by its name. It comes before Match.
	OwnerOf func(name string) (pool int, found bool)
	// Match returns the position in Pools of the pool that owns a piece of state, or -1.
	// The topic is empty unless the state is a topic, and the owner may then be zero.
	Match  func(topic string, owner Owner) (pool int, exempt bool)
	Unfair bool // fair_budgets: false
	// Ownership is equal for policies that give all state to the same tenants. It is empty if unknown.
	Ownership string
}

// Pool is a pool's name and limits.
type Pool struct {
	Name    string
	Limits  Amounts // 0 is no limit
	Weight  float64 // of its part of the CPU
	Observe bool    // count what exceeds a limit instead of rejecting it
	Stored  bool    // a stored tenant, not a pool of the policy file
	// IsNamespace is set if members can neither see nor delete names outside the pool's prefix.
	// Those then count for their creator alone.
	IsNamespace       bool
	HasTotalRetention bool
}

// applies reports whether the Ledger checks the pool's limit on r. Package quota enforces
// max_connections, so the Ledger only observes it.
func (p *Pool) applies(r Resource) bool {
	if p == nil || p.Limits[r] == 0 {
		return false
	}
	return r != Connections || p.Observe
}

// TenantOf returns the tenant of a topic, or of a client if topic is empty.
func (p *Policy) TenantOf(topic string, owner Owner) Name {
	name, _ := p.resolve(topic, topic != "", owner)
	return name
}

// resolve returns the tenant of a piece of state, and whether no tenant's rule applies to it.
func (p *Policy) resolve(stateName string, isTopic bool, owner Owner) (name Name, unlimited bool) {
	if p.OwnerOf != nil && stateName != "" {
		if pool, found := p.OwnerOf(stateName); found {
			return Name{Pool: p.Pools[pool].Name}, false
		}
	}
	topic := ""
	if isTopic {
		topic = stateName
	}
	pool, exempt := -1, false
	if p.Match != nil && (topic != "" || !owner.IsZero()) {
		pool, exempt = p.Match(topic, owner)
	}
	isOutOfReach := pool >= 0 && stateName != "" && p.Pools[pool].IsNamespace
	if pool >= 0 && !isOutOfReach {
		return Name{Pool: p.Pools[pool].Name}, exempt
	}
	return Name{User: owner.User}, exempt || owner.User == ""
}
