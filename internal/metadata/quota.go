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

// QuotaSet replaces all quota overrides of an entity. One without values removes them. Unknown
// keys are preserved but have no effect. A new entity type needs a new record kind.
type QuotaSet struct {
	User     *quotaPart         `json:"user,omitempty"`
	ClientID *quotaPart         `json:"clientId,omitempty"`
	IP       *quotaPart         `json:"ip,omitempty"`
	Values   map[string]float64 `json:"values,omitempty"` // by quota key, in the key's unit
	// Address is what the name of an ip entity resolved to when it was set.
	Address netip.Addr `json:"address,omitzero"`
	// Expiring needs data directory 8 or cluster version 7.
	Expiring []expiringQuota `json:"expiring,omitempty"`
}

// PrefixQuotaSet is QuotaSet for an entity with a client ID prefix.
type PrefixQuotaSet struct {
	User     *quotaPart         `json:"user,omitempty"`
	Prefix   Name               `json:"clientIdPrefix"`
	Values   map[string]float64 `json:"values,omitempty"`
	Expiring []expiringQuota    `json:"expiring,omitempty"`
}

// expiringQuota is the stored form of a model.Expiring.
type expiringQuota struct {
	Key   string  `json:"key"`
	Value float64 `json:"value"`
	By    Name    `json:"by"`
	Start int64   `json:"start"` // Unix milliseconds
	End   int64   `json:"end"`
}

// quotaPart is a component of an entity: the default, or a name.
type quotaPart struct {
	Default bool `json:"default,omitempty"`
	Name    Name `json:"name,omitempty"`
}

// Quota holds the overrides of one entity.
type Quota struct {
	Entity   kafka.Entity
	Values   map[string]float64
	Address  netip.Addr // valid only for a named ip entity
	Expiring []model.Expiring
}

// packedQuota is the compact form of a Quota in an image: a sorted slice with interned
// keys. Even a small map takes about 256 bytes, and there can be tens of thousands of
// quotas.
type packedQuota struct {
	values   []quotaValue
	address  netip.Addr
	expiring []expiringQuota
}

func (q *packedQuota) equal(o *packedQuota) bool {
	return q.address == o.address && slices.Equal(q.values, o.values) && slices.Equal(q.expiring, o.expiring)
}

type quotaValue struct {
	key   string
	value float64
}

func packQuota(values map[string]float64, address netip.Addr, expiring []expiringQuota) *packedQuota {
	q := &packedQuota{values: make([]quotaValue, 0, len(values)), address: address, expiring: expiring}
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
	unpacked := Quota{Entity: e, Values: values, Address: q.address}
	for _, x := range q.expiring {
		unpacked.Expiring = append(unpacked.Expiring, model.Expiring{Key: x.Key, Value: x.Value, By: string(x.By), Start: x.Start, End: x.End})
	}
	return unpacked
}

func (QuotaSet) kind() string       { return "QuotaSet" }
func (PrefixQuotaSet) kind() string { return "PrefixQuotaSet" }

// NewQuotaSet returns the change that replaces the quotas of e with a copy of values and expiring.
func NewQuotaSet(e kafka.Entity, values map[string]float64, address netip.Addr, expiring ...model.Expiring) Change {
	var stored []expiringQuota
	for _, x := range expiring {
		stored = append(stored, expiringQuota{Key: x.Key, Value: x.Value, By: Name(x.By), Start: x.Start, End: x.End})
	}
	if e.ClientID.Prefix {
		return PrefixQuotaSet{User: partOf(e.User), Prefix: Name(e.ClientID.Name), Values: maps.Clone(values), Expiring: stored}
	}
	return QuotaSet{
		User: partOf(e.User), ClientID: partOf(e.ClientID), IP: partOf(e.IP), Values: maps.Clone(values), Address: address, Expiring: stored,
	}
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
	return d.setQuota(e, c.Values, c.Address, c.Expiring)
}

func (c PrefixQuotaSet) apply(d *Draft) error {
	if len(c.Prefix) > model.MaxPrefix {
		return fmt.Errorf("a client ID prefix of %d bytes exceeds the maximum of %d", len(c.Prefix), model.MaxPrefix)
	}
	e := kafka.Entity{User: c.User.entityName(), ClientID: kafka.Prefixed(string(c.Prefix))}
	return d.setQuota(e, c.Values, netip.Addr{}, c.Expiring)
}

func (d *Draft) setQuota(e kafka.Entity, values map[string]float64, address netip.Addr, expiring []expiringQuota) error {
	if err := checkQuotaEntity(e); err != nil {
		return err
	}
	for key, v := range values {
		if err := checkQuotaValue(e, key, v); err != nil {
			return err
		}
	}
	for _, x := range expiring {
		if err := checkQuotaValue(e, x.Key, x.Value); err != nil {
			return err
		}
		if x.Start < 0 || x.End <= x.Start {
			return fmt.Errorf("invalid expiring quota %s for %s: it lasts from %d to %d", x.Key, e, x.Start, x.End)
		}
	}
	if len(values) == 0 && len(expiring) == 0 {
		d.quotas.remove(e)
		return nil
	}
	d.quotas.put(e, packQuota(values, address, expiring))
	return nil
}

func checkQuotaValue(e kafka.Entity, key string, v float64) error {
	if !(v > 0) || math.IsInf(v, 0) {
		return fmt.Errorf("invalid quota %s=%v for %s: it must be finite and above zero", key, v, e)
	}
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

// QuotaCount returns the number of entities with stored quotas that last.
func (m *Image) QuotaCount() (n int) {
	for _, q := range m.quotas.all() {
		if len(q.values) > 0 {
			n++
		}
	}
	return n
}

func hashEntity(e kafka.Entity) uint8 { return uint8(maphash.Comparable(seed, e)) }
