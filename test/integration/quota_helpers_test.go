package integration

import (
	"fmt"
	"slices"
	"strings"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// userQuotas holds quota values by username and key.
type userQuotas map[string]map[string]float64

func set(key string, value float64) message.AlterClientQuotasOp {
	return message.AlterClientQuotasOp{Key: key, Value: value}
}

func unset(key string) message.AlterClientQuotasOp {
	return message.AlterClientQuotasOp{Key: key, Remove: true}
}

func entityOf(components ...message.AlterClientQuotasEntity) []message.AlterClientQuotasEntity {
	return components
}

func named(kind, name string) message.AlterClientQuotasEntity {
	return message.AlterClientQuotasEntity{EntityType: kind, EntityName: &name}
}

func defaultOf(kind string) message.AlterClientQuotasEntity {
	return message.AlterClientQuotasEntity{EntityType: kind}
}

func entry(user string, ops ...message.AlterClientQuotasOp) message.AlterClientQuotasEntry {
	return message.AlterClientQuotasEntry{Entity: entityOf(named(kafka.EntityUser, user)), Ops: ops}
}

func (p *rawClient) alterAll(version int16, validateOnly bool, entries ...message.AlterClientQuotasEntry) []message.AlterClientQuotasResponseEntry {
	p.t.Helper()
	return call[message.AlterClientQuotasResponse](p, version, &message.AlterClientQuotasRequest{Entries: entries, ValidateOnly: validateOnly}).Entries
}

// alter changes a user's quotas and fails the test on error.
func (p *rawClient) alter(user string, ops ...message.AlterClientQuotasOp) {
	p.t.Helper()
	for _, e := range p.alterAll(1, false, entry(user, ops...)) {
		if e.ErrorCode != kafka.NoError {
			p.t.Fatalf("alter quotas of %s: %s %s", user, e.ErrorCode, *e.ErrorMessage)
		}
	}
}

func (p *rawClient) describeAll(version int16, strict bool, components ...message.DescribeClientQuotasComponent) *message.DescribeClientQuotasResponse {
	p.t.Helper()
	return call[message.DescribeClientQuotasResponse](p, version, &message.DescribeClientQuotasRequest{Components: components, Strict: strict})
}

// describe returns the user quotas that match the filter.
func (p *rawClient) describe(components ...message.DescribeClientQuotasComponent) userQuotas {
	p.t.Helper()
	resp := p.describeAll(1, false, components...)
	if resp.ErrorCode != kafka.NoError {
		p.t.Fatalf("describe quotas: %s", resp.ErrorCode)
	}
	return p.valuesOf(resp)
}

func (p *rawClient) valuesOf(resp *message.DescribeClientQuotasResponse) userQuotas {
	p.t.Helper()
	all := userQuotas{}
	for _, e := range resp.Entries {
		if len(e.Entity) != 1 || e.Entity[0].EntityType != kafka.EntityUser || e.Entity[0].EntityName == nil {
			p.t.Fatalf("got entity %+v, want a named user", e.Entity)
		}
		user := map[string]float64{}
		for _, v := range e.Values {
			user[v.Key] = v.Value
		}
		all[*e.Entity[0].EntityName] = user
	}
	return all
}

// component is an entity component of a request or response.
type component interface {
	message.AlterClientQuotasEntity | message.DescribeClientQuotasResponseEntity
}

// nameOf formats an entity, with its components sorted.
func nameOf[C component](entity []C) string {
	var parts []string
	for _, c := range entity {
		c := message.AlterClientQuotasEntity(c)
		parts = append(parts, fmt.Sprintf("%s=%q", c.EntityType, deref(c.EntityName)))
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

// allQuotas returns the quotas of all entities, keyed by nameOf.
func (p *rawClient) allQuotas() map[string]map[string]float64 {
	p.t.Helper()
	resp := p.describeAll(1, false)
	if resp.ErrorCode != kafka.NoError {
		p.t.Fatalf("describe quotas: %s", resp.ErrorCode)
	}
	all := map[string]map[string]float64{}
	for _, e := range resp.Entries {
		values := map[string]float64{}
		for _, v := range e.Values {
			values[v.Key] = v.Value
		}
		if _, repeated := all[nameOf(e.Entity)]; repeated {
			p.t.Fatalf("describe quotas: %s is listed twice", nameOf(e.Entity))
		}
		all[nameOf(e.Entity)] = values
	}
	return all
}

const (
	matchExact   = int8(0)
	matchDefault = int8(1)
	matchAny     = int8(2)
)

func match(kind string, matchType int8, name ...string) message.DescribeClientQuotasComponent {
	c := message.DescribeClientQuotasComponent{EntityType: kind, MatchType: matchType}
	if len(name) > 0 {
		c.Match = &name[0]
	}
	return c
}

func ops(ops ...message.AlterClientQuotasOp) []message.AlterClientQuotasOp { return ops }

func responseEntity(entity []message.AlterClientQuotasEntity) []message.AlterClientQuotasResponseEntity {
	out := []message.AlterClientQuotasResponseEntity{}
	for _, c := range entity {
		out = append(out, message.AlterClientQuotasResponseEntity(c))
	}
	return out
}

func deref(s *string) string {
	if s == nil {
		return "<null>"
	}
	return *s
}

func filter(c ...message.DescribeClientQuotasComponent) []message.DescribeClientQuotasComponent {
	return c
}
