package quota

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
)

// draft holds changes that are not made. A view with it shows what they would do.
type draft struct {
	overrides   map[kafka.Entity]Setting
	users       map[string]fileQuotas // of the credentials file
	hasAllUsers bool                  // so that the file has no others
	levels      [model.MaxLevels]bool
	named       []kafka.Entity // each once
}

// apply returns l as it would be after the changes.
func (d *draft) apply(l layers) layers {
	if s, found := d.overrides[l.entity]; found {
		l = l.with(s.Limits, s.Expiring)
	}
	if q, found := d.users[l.entity.User.Name]; (found || d.hasAllUsers) && isUser(l.entity) {
		l.files[0] = q
	}
	return l
}

// Effects returns the limits of each entity that a draft names, before and after it, and the forecasts of its own byte
// rates. It changes nothing.
func (e *Enforcer) Effects(month *peaks.Month, d report.Draft) ([]report.Effect, error) {
	e.mu.RLock()
	before := e.present()
	after, err := e.drafted(month.Now, d)
	e.mu.RUnlock()
	if err != nil {
		return nil, err
	}
	fc := &forecaster{view: after, month: month}
	return report.Each(after.draft.named, func(entity kafka.Entity) report.Effect { return fc.effect(before, entity) }), nil
}

func (fc *forecaster) effect(before view, entity kafka.Entity) report.Effect {
	e := fc.enforcer
	effect := report.Effect{Entity: report.NameOf(entity), Level: e.model.LevelName(e.model.LevelOf(entity))}
	e.mu.RLock()
	was, is := before.resolve(entity, before.entities(entity)), fc.resolve(entity, fc.entities(entity))
	rates := [...]limits{fc.limits(entity, &e.model.Keys[model.Produce]), fc.limits(entity, &e.model.Keys[model.Fetch])}
	e.mu.RUnlock()
	for k := range is {
		q := report.QuotaEffect{Before: was[k], After: is[k]}
		// After a removal, a user's clients get the forecast of its default.
		forecast := func(x value) *peaks.Forecast {
			if !x.isSet() || x.entity != entity && !isUser(entity) {
				return nil
			}
			return fc.forecast(entity, x, model.Kind(k), nil)
		}
		if k < model.Directions {
			q.Forecast, q.ObservedForecast = forecast(rates[k].enforced), forecast(rates[k].observed)
		}
		if q.Before.HasValue() || q.After.HasValue() {
			effect.Quotas = append(effect.Quotas, q)
		}
	}
	return effect
}

// drafted returns the view after a draft, by the rules of Alter and SetCredentials. It leaves out the changes
// that Alter would reject. The caller holds mu.
func (e *Enforcer) drafted(now time.Time, changes report.Draft) (view, error) {
	d := &draft{overrides: map[kafka.Entity]Setting{}, users: make(map[string]fileQuotas, len(changes.Users))}
	d.hasAllUsers = changes.AllUsers
	v := view{enforcer: e, base: e.base, draft: d}
	for _, user := range slices.Sorted(maps.Keys(changes.Users)) {
		q, err := e.draftedUser(changes.Users[user])
		if err != nil {
			return v, fmt.Errorf("user %.64q: %w", user, err)
		}
		d.users[user] = q
		d.named = append(d.named, kafka.UserEntity(user))
	}
	for _, o := range changes.Overrides {
		c := change{ops: o.Ops()}
		if c.entity, c.result.Err = e.model.ParseEntity(model.ComponentsOf(o.Entity.Entity())); c.result.Err != nil {
			continue
		}
		if e.checkOps(&c); c.result.Err != nil {
			continue
		}
		l := v.layers(c.entity)
		c.stored, c.expiring = l.override.Limits(), l.activeExpiring()
		if e.merge(&c, l, now); c.result.Err != nil {
			continue
		}
		if _, isNamed := d.overrides[c.entity]; !isNamed {
			d.named = append(d.named, c.entity)
		}
		d.overrides[c.entity] = Setting{Limits: c.next, Expiring: c.nextExpiring}
	}
	for _, entity := range d.named {
		d.levels[e.model.LevelOf(entity)] = true
	}
	return v, nil
}

func (e *Enforcer) draftedUser(u report.DraftUser) (fileQuotas, error) {
	if !(u.BurstSeconds >= 0 && u.BurstSeconds <= time.Hour.Seconds()) {
		return fileQuotas{}, fmt.Errorf("burst_seconds=%g must be from 0 to 3600", u.BurstSeconds)
	}
	enforced := model.Limits{}
	for name, limit := range u.Quotas {
		if k, known := e.model.Key(name); known && !k.ForIP { // as readBase, it ignores the keys of the other model
			if err := k.Check(limit); err != nil {
				return fileQuotas{}, errors.New(err.Message)
			}
			enforced[name] = limit
		}
	}
	rates := tenant.Rates{
		Produce: enforced[kafka.ProducerByteRate], Fetch: enforced[kafka.ConsumerByteRate],
		Burst: time.Duration(u.BurstSeconds * float64(time.Second)), Observe: u.Observe,
	}
	if u.Observe {
		delete(enforced, kafka.ProducerByteRate)
		delete(enforced, kafka.ConsumerByteRate)
	}
	return credentialQuotas(enforced, &rates), nil
}
