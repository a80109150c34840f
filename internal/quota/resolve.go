package quota

import (
	"net/netip"
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// Resolve returns a Resolution for each user and client ID quota key.
func (e *Enforcer) Resolve(user, clientID string) []report.Resolution {
	e.mu.RLock()
	defer e.mu.RUnlock()
	resolutions := make([]report.Resolution, 0, len(e.model.Keys))
	for i := range e.model.Keys {
		if k := &e.model.Keys[i]; !k.ForIP {
			resolutions = append(resolutions, e.resolve(k, user, clientID))
		}
	}
	return resolutions
}

func (e *Enforcer) resolve(k *model.Key, user, clientID string) report.Resolution {
	r := report.Resolution{Quota: k.Kind.String(), Unit: k.Unit, Level: model.LevelNone, Enforced: k.Enforced, Hidden: []report.Hidden{}}
	for i := range e.model.Levels {
		l := &e.model.Levels[i]
		if l.IsForIP() {
			continue
		}
		if e.addValues(&r, k, l.Stored(user, clientID)) {
			r.SharedBy = model.SharedBy(l.Owner.Of(user, clientID))
		}
	}
	return r
}

// ResolveAddress returns the quotas for connections from an IP address. Host names are
// rejected. The result is empty if the model has no ip quotas.
func (e *Enforcer) ResolveAddress(ip string) ([]report.Resolution, error) {
	address, ok := model.ParseAddress(ip)
	if !ok {
		return nil, kafka.Errorf(kafka.InvalidRequest, "%q is not an IP address", ip)
	}
	e.mu.RLock()
	defer e.mu.RUnlock()
	resolutions := []report.Resolution{}
	for i := range e.model.Keys {
		if k := &e.model.Keys[i]; k.ForIP {
			resolutions = append(resolutions, e.resolveAddress(k, address))
		}
	}
	return resolutions, nil
}

func (e *Enforcer) resolveAddress(k *model.Key, address netip.Addr) report.Resolution {
	r := report.Resolution{Quota: k.Kind.String(), Unit: k.Unit, Level: model.LevelNone, Enforced: k.Enforced, Hidden: []report.Hidden{}}
	by := e.matchAddress(address)
	if by == nil {
		return r
	}
	e.addValues(&r, k, by.owner)
	r.SharedBy = model.SharedBy(model.AddressEntity(address))
	for _, entity := range append(slices.Clone(e.aliases[address]), model.IPDefault) {
		if entity != by.owner {
			e.addValues(&r, k, entity)
		}
	}
	return r
}

// addValues adds an entity's values for k to r. The first value becomes the limit and
// later ones are hidden. It reports whether it set the limit.
func (e *Enforcer) addValues(r *report.Resolution, k *model.Key, entity kafka.Entity) (decides bool) {
	level := e.model.LevelName(e.model.LevelOf(entity))
	source := e.source(entity, k)
	if v, ok := e.value(entity, k); ok {
		if decides = r.Limit == nil; decides {
			r.Limit, r.Level, r.Source = &v, level, source
		} else {
			r.Hidden = append(r.Hidden, report.Hidden{Limit: v, Level: level, Source: source})
		}
	}
	if h, ok := e.base.credentials(entity)[k.Name]; ok && source != report.SourceBase {
		r.Hidden = append(r.Hidden, report.Hidden{Limit: h, Level: level, Source: report.SourceBase})
	}
	if h, ok := e.policyQuotas[entity][k.Name]; ok && source != report.SourcePolicy {
		r.Hidden = append(r.Hidden, report.Hidden{Limit: h, Level: level, Source: report.SourcePolicy})
	}
	return decides
}
