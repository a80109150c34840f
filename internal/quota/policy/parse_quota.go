package policy

import (
	"strings"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// quota reads one entry of the quotas list.
func (p *parser) quota(n node) {
	type setting struct {
		node
		key string
	}
	var (
		entity   kafka.Entity
		settings []setting
		limits   = map[string]float64{}
		rates    tenant.Rates
	)
	limit := func(key string, read func(node) float64) func(node) {
		return func(v node) { limits[key], settings = read(v), append(settings, setting{v, key}) }
	}
	perSecond := func(v node) float64 { return v.positive("/s") }
	if !n.mapping(fields{
		"user": namedComponent(&entity.User), "user_default": defaultComponent(&entity.User),
		"client_id": namedComponent(&entity.ClientID), "client_default": defaultComponent(&entity.ClientID),
		"client_id_prefix": prefixComponent(&entity.ClientID),
		"ip":               namedComponent(&entity.IP), "ip_default": defaultComponent(&entity.IP),

		"produce":    limit(kafka.ProducerByteRate, node.byteRate),
		"fetch":      limit(kafka.ConsumerByteRate, node.byteRate),
		"request":    limit(kafka.RequestPercentage, func(v node) float64 { return v.positive("%") }),
		"mutation":   limit(kafka.ControllerMutationRate, perSecond),
		"connection": limit(kafka.ConnectionCreationRate, perSecond),

		"mode":  func(v node) { rates.Observe = v.observes() },
		"burst": func(v node) { rates.Burst = v.burst() },
	}) {
		return
	}
	if entity == (kafka.Entity{}) {
		n.fail("user, client_id, ip or one of their defaults is required, or client_id_prefix")
		return
	}
	if len(limits) == 0 {
		n.fail("produce, fetch, request, mutation or connection is required")
	}
	for _, s := range settings {
		if err := p.check(entity, s.key, limits[s.key]); err != nil {
			s.fail("%v", err)
		}
	}
	rates.Produce, rates.Fetch = limits[kafka.ProducerByteRate], limits[kafka.ConsumerByteRate]
	if len(limits) > 0 && rates != (tenant.Rates{}) && rates.Produce == 0 && rates.Fetch == 0 {
		n.fail("mode and burst concern only produce and fetch, and the entry has neither")
	}
	p.addQuota(n, entity, limits, rates)
}

// addQuota divides an entry into its observed byte rates and its enforced values.
func (p *parser) addQuota(n node, entity kafka.Entity, limits map[string]float64, rates tenant.Rates) {
	type observedEntity kafka.Entity
	switch {
	case rates.Observe:
		p.requireUnique(n, observedEntity(entity))
		put(&p.policy.Observed, entity, rates)
		delete(limits, kafka.ProducerByteRate)
		delete(limits, kafka.ConsumerByteRate)
		if len(limits) == 0 {
			return
		}
		n.warn("mode concerns only produce and fetch, so the entry's other quotas are not observed")
	case rates.Burst > 0:
		put(&p.policy.Bursts, entity, rates.Burst)
	}
	p.requireUnique(n, entity)
	put(&p.policy.Quotas, entity, limits)
}

func put[V any](m *map[kafka.Entity]V, entity kafka.Entity, v V) {
	if *m == nil {
		*m = map[kafka.Entity]V{}
	}
	(*m)[entity] = v
}

func namedComponent(component *kafka.EntityName) func(node) {
	return func(v node) {
		name, _ := v.text()
		textfile.CheckName(v.Node, v.warn)
		if strings.HasSuffix(name, "*") {
			v.fail("quotas do not support prefixes written with * (use client_id_prefix, a pool or a default)")
		}
		setComponent(v, component, kafka.Named(name))
	}
}

func prefixComponent(component *kafka.EntityName) func(node) {
	return func(v node) {
		prefix, _ := v.text()
		textfile.CheckName(v.Node, v.warn)
		if strings.HasSuffix(prefix, "*") {
			v.fail("write the prefix without *")
		}
		setComponent(v, component, kafka.Prefixed(prefix))
	}
}

func defaultComponent(component *kafka.EntityName) func(node) {
	return func(v node) {
		if !strings.EqualFold(v.Value, "true") {
			v.fail("expected true")
		}
		setComponent(v, component, kafka.EntityName{Present: true, Default: true})
	}
}

func setComponent(n node, component *kafka.EntityName, value kafka.EntityName) {
	switch {
	case !component.Present:
	case component.Prefix || value.Prefix:
		n.fail("client_id_prefix cannot be combined with client_id or client_default")
	default:
		n.fail("a name and its default are mutually exclusive")
	}
	*component = value
}
