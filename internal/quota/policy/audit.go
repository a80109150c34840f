package policy

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"go.uber.org/zap"

	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// maxAuditedPatterns bounds a list in an audit line.
const maxAuditedPatterns = 16

// settings are the keys that one part of a policy sets, with their values.
type settings map[string]any

// set omits zero values, as the file does.
func (s settings) set(key string, value any) {
	if !reflect.ValueOf(value).IsZero() {
		s[key] = value
	}
}

func budgetSettings(b tenant.Rates) settings {
	s := settings{"mode": ModeEnforce}
	if b.Observe {
		s["mode"] = ModeObserve
	}
	s.set("produce", b.Produce)
	s.set("fetch", b.Fetch)
	if b.Burst != 0 {
		s["burst"] = b.Burst.String()
	}
	return s
}

func (s settings) setSelector(selector Selector) {
	s.set("users", selector.Users)
	s.set("client_ids", selector.ClientIDs)
}

func (p *Pool) settings() settings {
	s := budgetSettings(p.Rates)
	s.setSelector(p.Selector)
	s.set("topics", p.Topics)
	s.set("weight", p.Weight)
	s.set("request", p.Request)
	for r := range tenant.NumResources {
		s.set(r.Key(), p.Max[r])
	}
	return s
}

// auditChanges logs each difference between two policies.
func auditChanges(a *watch.Audit, old, next *Policy, forecasts func(...kafka.Entity) []zap.Field) {
	defer a.Close()
	fields := map[string]zap.Field{}
	if forecasts != nil {
		entities := slices.AppendSeq(slices.Collect(maps.Keys(next.Quotas)), maps.Keys(next.Observed))
		for i, field := range forecasts(entities...) {
			fields[entities[i].String()] = field
		}
	}
	before, after := old.parts(), next.parts()
	for i, kind := range partKinds {
		auditParts(a, kind.message, kind.field, before[i], after[i], func(name string) zap.Field {
			if field, isQuota := fields[name]; isQuota && kind.field == "entity" {
				return field
			}
			return zap.Skip()
		})
	}
	// A client belongs to the first pool that matches.
	if !slices.Equal(old.poolsAlsoIn(after[poolParts]), next.poolsAlsoIn(before[poolParts])) {
		a.Log("order of pools changed")
	}
}

const (
	brokerParts = iota
	exemptParts
	poolParts
	topicParts
	quotaParts
	observedParts
)

var partKinds = [...]struct{ message, field string }{
	brokerParts:   {"broker total", ""},
	exemptParts:   {"exempt clients", ""},
	poolParts:     {"pool", "pool"},
	topicParts:    {"topic rule", "topic"},
	quotaParts:    {"base quota", "entity"},
	observedParts: {"observed quota", "entity"},
}

// parts returns the settings of p by kind and name.
func (p *Policy) parts() (parts [len(partKinds)]map[string]settings) {
	for i := range parts {
		parts[i] = map[string]settings{}
	}
	parts[brokerParts][""] = budgetSettings(p.Broker)
	parts[brokerParts][""]["fair_budgets"] = !p.UnfairBudgets
	parts[exemptParts][""] = settings{}
	parts[exemptParts][""].setSelector(p.Exempt)
	for i := range p.Pools {
		parts[poolParts][p.Pools[i].Name] = p.Pools[i].settings()
	}
	for _, t := range p.Topics {
		parts[topicParts][string(t.Name)] = budgetSettings(t.Rates)
	}
	for entity, limits := range p.Quotas {
		s := settings{}
		for key, limit := range limits {
			s[key] = limit
		}
		if burst := p.Bursts[entity]; burst > 0 {
			s["burst"] = burst.String()
		}
		parts[quotaParts][entity.String()] = s
	}
	for entity, rates := range p.Observed {
		parts[observedParts][entity.String()] = budgetSettings(rates)
	}
	return parts
}

func (p *Policy) poolsAlsoIn(other map[string]settings) (names []string) {
	for _, pool := range p.Pools {
		if other[pool.Name] != nil {
			names = append(names, pool.Name)
		}
	}
	return names
}

func auditParts(a *watch.Audit, message, field string, before, after map[string]settings, extra func(name string) zap.Field) {
	log := func(verb, name string) {
		nameField := zap.Skip()
		if field != "" {
			nameField = zap.String(field, kafka.TruncateName(name))
		}
		old, next := before[name].without(after[name]), after[name].without(before[name])
		a.Log(message+" "+verb, nameField, zap.Any("old", old), zap.Any("new", next), extra(name))
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if after[name] == nil {
			log("removed", name)
		} else if !reflect.DeepEqual(before[name], after[name]) {
			log("changed", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if before[name] == nil {
			log("added", name)
		}
	}
}

// without returns the settings in which s differs from other.
func (s settings) without(other settings) map[string]any {
	different := map[string]any{}
	for key, value := range s {
		if reflect.DeepEqual(value, other[key]) {
			continue
		}
		if patterns, isList := value.([]Pattern); isList {
			others, _ := other[key].([]Pattern)
			value = abbreviate(patterns, others)
		}
		different[key] = value
	}
	return different
}

// abbreviate returns a short list whole. Of a long one it returns the patterns that others
// lacks, and the number of the rest.
func abbreviate(patterns, others []Pattern) (shown []string) {
	common := map[Pattern]bool{}
	if len(patterns) > maxAuditedPatterns {
		for _, p := range others {
			common[p] = true
		}
	}
	for _, p := range patterns {
		if !common[p] && len(shown) < maxAuditedPatterns {
			shown = append(shown, kafka.TruncateName(string(p)))
		}
	}
	if rest := len(patterns) - len(shown); rest > 0 {
		shown = append(shown, fmt.Sprintf("(%d more)", rest))
	}
	return shown
}
