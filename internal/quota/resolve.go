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
		if e.model.Levels[i].IsForIP() {
			continue
		}
		e.visitLevel(i, user, clientID, func(a *account) {
			if e.addValues(&r, k, a.owner) {
				r.SharedBy = model.SharedBy(e.model.OwnerFor(a.owner, user, clientID))
				r.BurstSeconds = e.burst(a.owner, k.Kind).Seconds()
			}
		})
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
	var prefix string
	if entity.ClientID.Prefix {
		prefix = entity.ClientID.Name
	}
	hide := func(limit float64, source string) {
		r.Hidden = append(r.Hidden, report.Hidden{Limit: limit, Level: level, Source: source, ClientIDPrefix: prefix})
	}
	if v, ok := e.value(entity, k); ok {
		if decides = r.Limit == nil; decides {
			r.Limit, r.Level, r.Source = &v, level, source
			r.ClientIDPrefix = prefix
			r.Expiry = e.expiry(entity, k)
		} else {
			hide(v, source)
		}
	}
	if h, ok := e.override(entity).Get(k.Name); ok && e.expiringValueOf(entity, k.Name) != nil {
		hide(h, report.SourceOverride)
	}
	if h, ok := e.base.credentials(entity)[k.Name]; ok && source != report.SourceBase {
		hide(h, report.SourceBase)
	}
	if h, ok := e.base.file.Quotas[entity][k.Name]; ok && source != report.SourcePolicy {
		hide(h, report.SourcePolicy)
	}
	return decides
}
