package quota

import (
	"iter"
	"slices"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// This file alone decides which value of a quota wins. The accounts cache its result for the token buckets,
// and every report, command and log line formats it.

// value is one value of a quota key. The zero value is none.
type value struct {
	entity   kafka.Entity // on which it is set
	limit    float64
	burst    time.Duration // of a byte rate; 0 is the model's
	source   string
	observed bool
	masked   bool           // in the user model, by an override, even if that lacks the key
	end      *expiringValue // nil if it lasts
}

func (x *value) isSet() bool      { return x.limit > 0 }
func (x *value) canApply() bool   { return !x.observed && !x.masked }
func (x *value) isOverride() bool { return x.source == report.SourceOverride }

// layers holds every source of one entity's quotas.
type layers struct {
	model    *model.Model
	entity   kafka.Entity
	expiring []expiringValue
	override model.Packed
	files    [len(fileSources)]fileQuotas
}

// values yields the values of a key, strongest first. The observed ones come last, because they hide nothing.
func (l *layers) values(k *model.Key) iter.Seq[value] {
	return func(yield func(value) bool) {
		for i := range l.expiring {
			x := &l.expiring[i]
			if x.Key == k.Name && !x.ended && !yield(value{entity: l.entity, limit: x.Value, source: report.SourceOverride, end: x}) {
				return
			}
		}
		if v, found := l.override.Get(k.Name); found && !yield(value{entity: l.entity, limit: v, source: report.SourceOverride}) {
			return
		}
		masked := l.model.OverridesAllKeys && len(l.override) > 0
		for _, observed := range [...]bool{false, true} {
			for i := range l.files {
				x := value{entity: l.entity, source: fileSources[i], observed: observed, masked: masked && !observed}
				x.limit, x.burst = l.files[i].get(k, observed)
				if x.isSet() && !yield(x) {
					return
				}
			}
		}
	}
}

// own returns the entity's strongest value that is enforced.
func (l *layers) own(k *model.Key) value {
	for x := range l.values(k) {
		if x.canApply() {
			return x
		}
	}
	return value{}
}

// effective returns own for each key, or nil if there is no value.
func (l layers) effective() (limits model.Limits) {
	for i := range l.model.Keys {
		k := &l.model.Keys[i]
		x := l.own(k)
		if !x.isSet() {
			continue
		}
		if limits == nil {
			limits = model.Limits{}
		}
		limits[k.Name] = x.limit
	}
	return limits
}

// lasting returns l without its expiring values.
func (l layers) lasting() layers {
	l.expiring = nil
	return l
}

// inFiles returns l without anything that the Kafka API has set.
func (l layers) inFiles() layers {
	l.override = nil
	return l.lasting()
}

// with returns l with another override and other expiring values.
func (l layers) with(override model.Limits, expiring []model.Expiring) layers {
	l.override = model.Pack(override)
	l.expiring = report.Each(expiring, func(x model.Expiring) expiringValue { return expiringValue{Expiring: x} })
	return l
}

// view is a state of all quotas: the present one, that before a reload, or a draft. Its user holds Enforcer.mu.
type view struct {
	enforcer *Enforcer
	base     *baseQuotas
	draft    *draft // may be nil
}

func (e *Enforcer) present() view { return view{enforcer: e, base: e.base} }

func (v view) layers(entity kafka.Entity) layers {
	return v.layersOf(entity, v.enforcer.override(entity))
}

// layersOf is layers for a caller that has the entity's account.
func (v view) layersOf(entity kafka.Entity, override model.Packed) layers {
	e := v.enforcer
	l := layers{model: &e.model, entity: entity, expiring: e.expiring[entity], override: override, files: v.base.files(entity)}
	if v.draft != nil {
		return v.draft.apply(l)
	}
	return l
}

// entities yields the entities whose quotas match all clients of one, strongest first. A user with a client ID
// stands for a single client. It skips the levels, and the lengths of a prefix, that have no quota.
func (v view) entities(of kafka.Entity) iter.Seq[kafka.Entity] {
	e := v.enforcer
	return func(yield func(kafka.Entity) bool) {
		if of.IP.Present {
			_ = yield(of) && of != model.IPDefault && yield(model.IPDefault)
			return
		}
		for i := range e.model.Levels {
			level, id := &e.model.Levels[i], of.ClientID.Name
			isInUse := e.countByLevel[i] > 0 || v.base.levels[i] || v.draft != nil && v.draft.levels[i]
			switch {
			case !isInUse || !level.AppliesTo(of):
			case !level.IsForPrefix():
				if !yield(level.Stored(of.User.Name, id)) {
					return
				}
			default:
				for n := min(len(id), model.MaxPrefix); n > 0; n-- {
					isInUse := e.countByPrefix[i][n] > 0 || v.base.prefixLengths[n] || v.draft != nil
					if isInUse && !yield(level.Stored(of.User.Name, id[:n])) {
						return
					}
				}
			}
		}
	}
}

// values yields the values of a key on several entities.
func (v view) values(entities iter.Seq[kafka.Entity], k *model.Key) iter.Seq[value] {
	return func(yield func(value) bool) {
		for entity := range entities {
			l := v.layers(entity)
			for x := range l.values(k) {
				if !yield(x) {
					return
				}
			}
		}
	}
}

// limits is what the quotas of one key mean for a client.
type limits struct {
	enforced value
	then     value // what follows the end of enforced; it is among the hidden ones
	// observed is the one that would apply if it were enforced. A stronger entity's enforced value would
	// hide it. That of its own entity does not, because a lower limit is tried beside today's.
	observed value
	hidden   []value
}

// has reports whether an entity has a value, even a hidden one.
func (l *limits) has(entity kafka.Entity) bool {
	return l.enforced.entity == entity || l.observed.entity == entity ||
		slices.ContainsFunc(l.hidden, func(x value) bool { return x.entity == entity })
}

// limits returns the quotas of one key for all clients of an entity; see entities.
func (v view) limits(of kafka.Entity, k *model.Key) limits {
	return v.limitsAmong(v.entities(of), k)
}

func (v view) limitsAmong(entities iter.Seq[kafka.Entity], k *model.Key) (l limits) {
	for x := range v.values(entities, k) {
		isOutranked := l.enforced.isSet() && l.enforced.entity != x.entity
		switch {
		case x.observed && !l.observed.isSet() && !isOutranked:
			l.observed = x
		case x.canApply() && !l.enforced.isSet():
			l.enforced = x
		default:
			l.hidden = append(l.hidden, x)
			outlasts := l.enforced.end != nil && (x.end == nil || x.end.End > l.enforced.end.End)
			if outlasts && x.canApply() && !l.then.isSet() {
				l.then = x
			}
		}
	}
	l.enforced.burst = v.burstOf(l.enforced, k)
	l.then.burst = v.burstOf(l.then, k)
	return l
}

// burstOf returns the burst of an enforced value. An override that is not below the file's value that it hides gets
// the longer of that one's burst and the model's, or a raise would throttle a client that has not been throttled
// before. A lower one gets the model's, so that it slows a flood at once.
func (v view) burstOf(x value, k *model.Key) time.Duration {
	m := &v.enforcer.model
	if !x.isOverride() || v.base.longestBurst == 0 && v.draft == nil {
		return x.burst
	}
	for other := range v.values(v.entities(x.entity), k) {
		if other.isOverride() || other.observed || m.LevelOf(other.entity) < m.LevelOf(x.entity) {
			continue
		}
		if x.limit >= other.limit && other.burst > m.Rules[k.Kind].Burst {
			return other.burst
		}
		break
	}
	return 0
}

// clientEntity returns the entity that stands for a single client.
func clientEntity(user, clientID string) kafka.Entity {
	return kafka.Entity{User: kafka.Named(user), ClientID: kafka.Named(clientID)}
}
