package quota

import (
	"net/netip"
	"slices"

	"kaasd/internal/kafka"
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
}

// Hidden is a value that does not apply because another takes precedence.
type Hidden struct {
	Limit  float64 `json:"limit"`
	Level  string  `json:"level"`
	Source string  `json:"source"`
}

// Resolve returns a Resolution for each user and client ID quota key.
func (e *Enforcer) Resolve(user, clientID string) []Resolution {
	e.mu.RLock()
	defer e.mu.RUnlock()
	resolutions := make([]Resolution, 0, len(e.model.keys))
	for i := range e.model.keys {
		if k := &e.model.keys[i]; !k.forIP {
			resolutions = append(resolutions, e.resolve(k, user, clientID))
		}
	}
	return resolutions
}

func (e *Enforcer) resolve(k *key, user, clientID string) Resolution {
	r := Resolution{Quota: k.kind.String(), Unit: k.unit, Level: levelNone, Enforced: k.enforced, Hidden: []Hidden{}}
	for i := range e.model.levels {
		l := &e.model.levels[i]
		if l.isForIP() {
			continue
		}
		if e.addValues(&r, k, l.stored(user, clientID)) {
			r.SharedBy = sharedBy(l.owner.of(user, clientID))
		}
	}
	return r
}

// ResolveAddress returns the quotas for connections from an IP address. Host names are
// rejected. The result is empty if the model has no ip quotas.
func (e *Enforcer) ResolveAddress(ip string) ([]Resolution, error) {
	address, ok := parseAddress(ip)
	if !ok {
		return nil, kafka.Errorf(kafka.InvalidRequest, "%q is not an IP address", ip)
	}
	e.mu.RLock()
	defer e.mu.RUnlock()
	resolutions := []Resolution{}
	for i := range e.model.keys {
		if k := &e.model.keys[i]; k.forIP {
			resolutions = append(resolutions, e.resolveAddress(k, address))
		}
	}
	return resolutions, nil
}

func (e *Enforcer) resolveAddress(k *key, address netip.Addr) Resolution {
	r := Resolution{Quota: k.kind.String(), Unit: k.unit, Level: levelNone, Enforced: k.enforced, Hidden: []Hidden{}}
	by := e.matchAddress(address)
	if by == nil {
		return r
	}
	e.addValues(&r, k, by.owner)
	r.SharedBy = sharedBy(addressEntity(address))
	for _, entity := range append(slices.Clone(e.aliases[address]), ipDefault) {
		if entity != by.owner {
			e.addValues(&r, k, entity)
		}
	}
	return r
}

// addValues adds an entity's values for k to r. The first value becomes the limit and
// later ones are hidden. It reports whether it set the limit.
func (e *Enforcer) addValues(r *Resolution, k *key, entity kafka.Entity) (decides bool) {
	level := e.model.levelName(e.model.levelOf(entity))
	source := e.source(entity, k)
	if v, ok := e.value(entity, k); ok {
		if decides = r.Limit == nil; decides {
			r.Limit, r.Level, r.Source = &v, level, source
		} else {
			r.Hidden = append(r.Hidden, Hidden{Limit: v, Level: level, Source: source})
		}
	}
	if h, ok := e.base.credentials(entity)[k.name]; ok && source != sourceBase {
		r.Hidden = append(r.Hidden, Hidden{Limit: h, Level: level, Source: sourceBase})
	}
	if h, ok := e.policyQuotas[entity][k.name]; ok && source != sourcePolicy {
		r.Hidden = append(r.Hidden, Hidden{Limit: h, Level: level, Source: sourcePolicy})
	}
	return decides
}
