package metadata

import (
	"errors"
	"fmt"
	"hash/maphash"
	"iter"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"
	"unique"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// QuotaSet replaces all quota overrides of an entity. Empty Values removes them. Unknown
// keys are preserved but have no effect. A new entity type needs a new record kind.
type QuotaSet struct {
	User     *quotaPart         `json:"user,omitempty"`
	ClientID *quotaPart         `json:"clientId,omitempty"`
	IP       *quotaPart         `json:"ip,omitempty"`
	Values   map[string]float64 `json:"values,omitempty"` // by quota key, in the key's unit
	// Address is what the name of an ip entity resolved to when it was set.
	Address netip.Addr `json:"address,omitzero"`
}

// PrefixQuotaSet is QuotaSet for an entity with a client ID prefix.
type PrefixQuotaSet struct {
	User   *quotaPart         `json:"user,omitempty"`
	Prefix Name               `json:"clientIdPrefix"`
	Values map[string]float64 `json:"values,omitempty"`
}

// quotaPart is a component of an entity: the default, or a name.
type quotaPart struct {
	Default bool `json:"default,omitempty"`
	Name    Name `json:"name,omitempty"`
}

// Quota holds the overrides of one entity.
type Quota struct {
	Entity  kafka.Entity
	Values  map[string]float64
	Address netip.Addr // valid only for a named ip entity
}

// packedQuota is the compact form of a Quota in an image: a sorted slice with interned
// keys. Even a small map takes about 256 bytes, and there can be tens of thousands of
// quotas.
type packedQuota struct {
	values  []quotaValue
	address netip.Addr
}

type quotaValue struct {
	key   string
	value float64
}

func packQuota(values map[string]float64, address netip.Addr) *packedQuota {
	q := &packedQuota{values: make([]quotaValue, 0, len(values)), address: address}
	for key, v := range values {
		q.values = append(q.values, quotaValue{unique.Make(key).Value(), v})
	}
	slices.SortFunc(q.values, func(a, b quotaValue) int { return strings.Compare(a.key, b.key) })
	return q
}

func (q *packedQuota) unpack(e kafka.Entity) Quota {
	values := make(map[string]float64, len(q.values))
	for _, v := range q.values {
		values[v.key] = v.value
	}
	return Quota{Entity: e, Values: values, Address: q.address}
}

func (QuotaSet) kind() string       { return "QuotaSet" }
func (PrefixQuotaSet) kind() string { return "PrefixQuotaSet" }

// NewQuotaSet returns the change that replaces the quotas of e with a copy of values.
func NewQuotaSet(e kafka.Entity, values map[string]float64, address netip.Addr) Change {
	if e.ClientID.Prefix {
		return PrefixQuotaSet{User: partOf(e.User), Prefix: Name(e.ClientID.Name), Values: maps.Clone(values)}
	}
	return QuotaSet{User: partOf(e.User), ClientID: partOf(e.ClientID), IP: partOf(e.IP), Values: maps.Clone(values), Address: address}
}

func partOf(n kafka.EntityName) *quotaPart {
	if !n.Present {
		return nil
	}
	return &quotaPart{Default: n.Default, Name: Name(n.Name)}
}

func (p *quotaPart) entityName() kafka.EntityName {
	if p == nil {
		return kafka.EntityName{}
	}
	return kafka.EntityName{Present: true, Default: p.Default, Name: string(p.Name)}
}

func (c QuotaSet) apply(d *Draft) error {
	e := kafka.Entity{User: c.User.entityName(), ClientID: c.ClientID.entityName(), IP: c.IP.entityName()}
	return d.setQuota(e, c.Values, c.Address)
}

func (c PrefixQuotaSet) apply(d *Draft) error {
	if len(c.Prefix) > model.MaxPrefix {
		return fmt.Errorf("a client ID prefix of %d bytes exceeds the maximum of %d", len(c.Prefix), model.MaxPrefix)
	}
	e := kafka.Entity{User: c.User.entityName(), ClientID: kafka.Prefixed(string(c.Prefix))}
	return d.setQuota(e, c.Values, netip.Addr{})
}

func (d *Draft) setQuota(e kafka.Entity, values map[string]float64, address netip.Addr) error {
	if err := checkQuotaEntity(e); err != nil {
		return err
	}
	for key, v := range values {
		if !(v > 0) || math.IsInf(v, 0) {
			return fmt.Errorf("invalid quota %s=%v for %s: it must be finite and above zero", key, v, e)
		}
	}
	if len(values) == 0 {
		d.quotas.remove(e)
		return nil
	}
	d.quotas.put(e, packQuota(values, address))
	return nil
}

func checkQuotaEntity(e kafka.Entity) error {
	if e == (kafka.Entity{}) {
		return errors.New("quota entity has no components")
	}
	if e.IP.Present && (e.User.Present || e.ClientID.Present) {
		return fmt.Errorf("quota entity %s combines an ip with a user or client ID", e)
	}
	for _, part := range []kafka.EntityName{e.User, e.ClientID, e.IP} {
		if part.Present && part.Default != (part.Name == "") {
			return fmt.Errorf("quota entity %s: each component must be either a name or the default", e)
		}
	}
	return nil
}

// Quotas returns all stored quotas, in no particular order.
func (m *Image) Quotas() iter.Seq[Quota] {
	return func(yield func(Quota) bool) {
		for e, q := range m.quotas.all() {
			if !yield(q.unpack(e)) {
				return
			}
		}
	}
}

// Quota returns the quotas of e. Values is nil if it has none.
func (m *Image) Quota(e kafka.Entity) Quota {
	if q, ok := m.quotas.get(e); ok {
		return q.unpack(e)
	}
	return Quota{Entity: e}
}

// ChangedQuotas returns the quotas that were set or removed between m and next,
// in no particular order. A removed quota has no Values.
func (m *Image) ChangedQuotas(next *Image) iter.Seq[Quota] {
	return func(yield func(Quota) bool) {
		for e, q := range next.quotas.unshared(&m.quotas) {
			if before, _ := m.quotas.get(e); before != q && !yield(q.unpack(e)) {
				return
			}
		}
		for e := range m.quotas.unshared(&next.quotas) {
			if _, kept := next.quotas.get(e); !kept && !yield(Quota{Entity: e}) {
				return
			}
		}
	}
}

// QuotaCount returns the number of entities with stored quotas.
func (m *Image) QuotaCount() int { return m.quotas.size() }

func hashEntity(e kafka.Entity) uint8 { return uint8(maphash.Comparable(seed, e)) }
