package quota

import (
	"slices"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// maxReloadLines bounds what a reloadLog writes.
const maxReloadLines = 20

// reloadLog says where a reload does something else than its file seems to say: it lifts a limit, or a new
// value stays hidden.
type reloadLog struct {
	before, after view
	entities      []kafka.Entity // whose limits may show either
	lines         int
}

// consider notes a changed account, unless it has one source, which no level outranks, and has lost no limit.
// That spares most of a large file the comparison.
func (r *reloadLog) consider(a *account, l *layers, before [model.Kinds]float64) {
	e := r.after.enforcer
	isSuspect := len(l.override)+len(l.expiring) > 0 || l.files[0].enforced != nil && l.files[1].enforced != nil
	for k := range before {
		isSuspect = isSuspect || before[k] > 0 && a.limits[k] == 0
	}
	for i := range a.level {
		isSuspect = isSuspect || (e.countByLevel[i] > 0 || e.base.levels[i]) && e.model.Levels[i].AppliesTo(a.owner)
	}
	if isSuspect {
		r.entities = append(r.entities, a.owner)
	}
}

func (r *reloadLog) log() {
	e := r.after.enforcer
	for entity := range e.base.observedEntities {
		was, is := r.before.base.files(entity), e.base.files(entity)
		if was[0].observed != is[0].observed || was[1].observed != is[1].observed {
			r.entities = append(r.entities, entity)
		}
	}
	slices.SortFunc(r.entities, model.CompareEntities)
	for _, entity := range slices.Compact(r.entities) {
		for i := range e.model.Keys {
			if k := &e.model.Keys[i]; k.Enforced {
				r.compare(entity, k)
			}
		}
	}
	if r.lines > maxReloadLines {
		e.log.Warn("the reload has lifted further limits, or has further hidden values", zap.Int("suppressed", r.lines-maxReloadLines))
	}
}

func (r *reloadLog) compare(entity kafka.Entity, k *model.Key) {
	e := r.after.enforcer
	before, after := r.before.limits(entity, k), r.after.limits(entity, k)
	warn := func(message string, fields ...zap.Field) {
		r.lines++
		if r.lines <= maxReloadLines {
			e.log.Warn(message, append(fields, zap.String("entity", kafka.TruncateName(entity.String())), zap.String("key", k.Name))...)
		}
	}
	old, now := before.enforced, after.enforced
	hasLostOwn := old.entity == entity && now.entity != entity
	if hasLostOwn && !now.isSet() {
		warn("the reload has lifted a limit", zap.Float64("old", old.limit))
	} else if hasLostOwn && now.limit > old.limit {
		warn("the reload has lifted a limit", zap.Float64("old", old.limit), zap.Float64("new", now.limit), zap.Stringer("from", now.entity))
	}

	known := append(before.hidden, old, before.observed)
	for _, x := range after.hidden {
		isNew := x.entity == entity && !x.isOverride() && !slices.Contains(known, x)
		if !isNew || !x.observed && x.limit == now.limit {
			continue
		}
		remedy := zap.Skip()
		if x.masked || now.entity == entity && now.isOverride() {
			remedy = zap.String("remedy", "remove it with kaasd quota unset")
		}
		warn("a new quota in the "+fileName(x.source)+" is hidden",
			zap.Float64("value", x.limit), zap.String("hidden_by", e.hiddenBy(&after, x)), remedy)
	}
}
