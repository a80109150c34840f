package quota

import (
	"iter"
	"slices"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
)

// Resolve returns a Resolution for each user and client ID quota key.
func (e *Enforcer) Resolve(user, clientID string) []report.Resolution {
	e.mu.RLock()
	defer e.mu.RUnlock()
	client := clientEntity(user, clientID)
	return e.present().resolve(client, e.present().entities(client))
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
	entities := append(slices.Clone(e.aliases[address]), model.IPDefault)
	if by := e.matchAddress(address); by != nil {
		i := slices.Index(entities, by.owner)
		entities = slices.Insert(slices.Delete(entities, i, i+1), 0, by.owner)
	}
	return e.present().resolve(model.AddressEntity(address), slices.Values(entities)), nil
}

// resolve formats the limits of each key that the clients of an entity can have.
func (v view) resolve(of kafka.Entity, entities iter.Seq[kafka.Entity]) []report.Resolution {
	e := v.enforcer
	resolutions := []report.Resolution{}
	for i := range e.model.Keys {
		k := &e.model.Keys[i]
		if k.ForIP != of.IP.Present {
			continue
		}
		l := v.limitsAmong(entities, k)
		r := report.Resolution{
			Quota: k.Kind.String(), Unit: k.Unit, Level: model.LevelNone, Enforced: k.Enforced,
			Observed: e.describeValue(l.observed), Expiry: e.expiryOf(&l), Hidden: []report.Value{},
		}
		if x := e.describeValue(l.enforced); x != nil {
			r.Limit, r.Level, r.Source = &x.Limit, x.Level, x.Source
			r.ClientIDPrefix, r.BurstSeconds = x.ClientIDPrefix, x.BurstSeconds
			r.SharedBy = e.sharedBy(l.enforced, of)
		}
		for _, x := range l.hidden {
			hidden := e.describeValue(x)
			hidden.HiddenBy = e.hiddenBy(&l, x)
			r.Hidden = append(r.Hidden, *hidden)
		}
		resolutions = append(resolutions, r)
	}
	return resolutions
}

// describeValue returns nil for no value.
func (e *Enforcer) describeValue(x value) *report.Value {
	if !x.isSet() {
		return nil
	}
	v := &report.Value{Limit: x.limit, Level: e.levelOf(x), Source: x.source, BurstSeconds: x.burst.Seconds()}
	if x.observed {
		v.Mode = policy.ModeObserve
	}
	if x.entity.ClientID.Prefix {
		v.ClientIDPrefix = x.entity.ClientID.Name
	}
	return v
}

func (e *Enforcer) levelOf(x value) string { return e.model.LevelName(e.model.LevelOf(x.entity)) }

// expiryOf describes the end of the enforced value, or returns nil if that lasts.
func (e *Enforcer) expiryOf(l *limits) *report.Expiry {
	end := l.enforced.end
	if end == nil {
		return nil
	}
	return &report.Expiry{At: time.UnixMilli(end.End).UTC(), SetBy: end.By, Then: e.describeValue(l.then)}
}

// ownerOf returns the owner of the token bucket that a value gives a client.
func (e *Enforcer) ownerOf(x value, client kafka.Entity) kafka.Entity {
	if client.IP.Present {
		return client
	}
	return e.model.OwnerFor(x.entity, client.User.Name, client.ClientID.Name)
}

// sharedBy is empty unless of is a single client or an address.
func (e *Enforcer) sharedBy(x value, of kafka.Entity) string {
	if typ := model.OwnerTypeOf(of); typ != model.OwnerPair && typ != model.OwnerAddress {
		return ""
	}
	return model.SharedBy(e.ownerOf(x, of))
}

// hiddenBy names what takes the place of a hidden value: another source of its entity, or another level.
func (e *Enforcer) hiddenBy(l *limits, hidden value) string {
	by := l.enforced
	if hidden.observed && l.observed.isSet() {
		by = l.observed
	}
	switch {
	case hidden.masked:
		return report.ByOverride
	case by.entity != hidden.entity && by.entity.ClientID.Prefix:
		return e.levelOf(by) + " " + by.entity.ClientID.Name
	case by.entity != hidden.entity:
		return e.levelOf(by)
	case by.end != nil:
		return report.ByExpiringValue
	case by.isOverride():
		return report.ByOverride
	}
	return "the " + fileName(by.source)
}
