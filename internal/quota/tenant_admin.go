package quota

import (
	"context"
	"slices"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
)

// StoredTenant is the stored tenant whose admin changes quotas.
type StoredTenant struct {
	Name     string
	IsMember func(user string) bool
}

// AlterAsAdmin is Alter for a tenant's admin. It may change only the byte rates of entities whose
// user is a member, up to the default quota and within the tenant's part of the memory budget.
//
// tenantOf returns the caller's tenant, or why the caller is not its admin. It is called inside
// each attempt to commit, so that a change of the tenant cannot come between check and commit.
func (e *Enforcer) AlterAsAdmin(
	ctx context.Context, now time.Time, entries []Alteration, validateOnly bool, tenantOf func() (StoredTenant, error),
) []Result {
	return e.alter(ctx, now, entries, validateOnly, tenantOf)
}

var errNotMember = kafka.Errorf(kafka.ClusterAuthorizationFailed,
	"a tenant's admin can set quotas only for entities that name one of its members as their user")

// adminPlan applies the rules for a tenant's admin in one attempt to commit. A nil adminPlan
// stands for the operator, and allows everything.
type adminPlan struct {
	enforcer *Enforcer
	tenant   StoredTenant
	err      error // from tenantOf
	before   int   // bytes of all overrides before the request
	others   int   // those that are not the tenant's; -1 until counted
}

func (e *Enforcer) newAdminPlan(tenantOf func() (StoredTenant, error), used int) *adminPlan {
	if tenantOf == nil {
		return nil
	}
	p := &adminPlan{enforcer: e, before: used, others: -1}
	p.tenant, p.err = tenantOf()
	return p
}

// check returns an error unless the admin may make a valid change.
func (p *adminPlan) check(c *change, l layers) *kafka.Error {
	switch {
	case p == nil:
		return nil
	case p.err != nil:
		return kafka.Errorf(kafka.CodeOf(p.err), "%s", kafka.MessageOf(p.err))
	case !p.tenant.IsMember(c.entity.User.Name):
		return errNotMember
	}
	m := &p.enforcer.model
	lasting, current := l.lasting().effective(), l.effective()
	for _, op := range c.ops {
		// Strimzi's User Operator names every key of the kafka model, and removes those that it does not set.
		_, isSet := current[op.Key]
		if op.Remove && !isSet && !m.OverridesAllKeys {
			continue
		}
		if op.Key != kafka.ProducerByteRate && op.Key != kafka.ConsumerByteRate {
			return kafka.Errorf(kafka.ClusterAuthorizationFailed, "a tenant's admin can change only %s and %s, not %.64q",
				kafka.ProducerByteRate, kafka.ConsumerByteRate, op.Key)
		}
		ceiling := p.defaultQuota(c.entity, op.Key)
		if !op.Remove && op.Value > ceiling {
			return kafka.Errorf(kafka.PolicyViolation,
				"%s=%.0f exceeds the default quota of %.0f, which a tenant's admin cannot raise (ask the operator)", op.Key, op.Value, ceiling)
		}
		setByOther := slices.ContainsFunc(c.expiring, func(x model.Expiring) bool { return x.Key == op.Key && !p.tenant.IsMember(x.By) })
		uncovers := setByOther && (op.Remove || c.lifetime > 0)
		if uncovers && lasting[op.Key] > ceiling {
			return kafka.Errorf(kafka.PolicyViolation,
				"ending the operator's expiring %s early would raise it to %.0f, above the default quota of %.0f (ask the operator)",
				op.Key, lasting[op.Key], ceiling)
		}
	}
	return nil
}

// defaultQuota returns the value that an entity's clients would get if no quota named their user. If that
// value expires, it returns the lowest of it and those that follow it. Otherwise an admin could keep a raise
// that was meant to end.
func (p *adminPlan) defaultQuota(entity kafka.Entity, key string) float64 {
	e := p.enforcer
	e.mu.RLock()
	defer e.mu.RUnlock()
	k, _ := e.model.Key(key)
	lowest, v := model.Unlimited, e.present()
	for x := range v.values(v.entities(kafka.Entity{ClientID: entity.ClientID}), k) {
		if !x.canApply() {
			continue
		}
		lowest = min(lowest, x.limit)
		if x.end == nil {
			break
		}
	}
	return lowest
}

// checkPart returns an error unless the tenant may add growth to the used bytes of all overrides.
func (p *adminPlan) checkPart(used, growth int) *kafka.Error {
	if p == nil || growth <= 0 {
		return nil
	}
	budget := p.enforcer.options.OverrideMemory
	if allWouldFit := int64(used+growth) <= limit.TenantPart(budget, int64(used)); allWouldFit {
		return nil
	}
	if p.others < 0 {
		p.others = p.before - p.enforcer.overrideBytesOf(p.tenant)
	}
	held, allowed := used-p.others, limit.TenantPart(budget, int64(p.others))
	if int64(held+growth) <= allowed {
		return nil
	}
	return kafka.Errorf(kafka.PolicyViolation,
		"the quotas of tenant %q take %d bytes and need %d more, but a tenant may store %d (%d per entity, %d per value, plus names): "+
			"remove some, or ask the operator", p.tenant.Name, held, growth, allowed, entityOverhead, valueOverhead)
}

// overrideBytesOf returns the bytes of the overrides that name a member of t.
func (e *Enforcer) overrideBytesOf(t StoredTenant) (bytes int) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	for _, a := range e.accounts.all {
		if len(a.override) > 0 && model.IsNamed(a.owner.User) && t.IsMember(a.owner.User.Name) {
			bytes += overrideSize(a.owner, len(a.override))
		}
	}
	for entity, values := range e.expiring {
		if model.IsNamed(entity.User) && t.IsMember(entity.User.Name) {
			bytes += expiringSize(entity, len(values))
		}
	}
	return bytes
}

// NamedInPolicy returns a function that reports whether the policy file gives a user a quota,
// or exempts it by a pattern that does not match admin as well.
func (e *Enforcer) NamedInPolicy(admin string) func(user string) bool {
	e.shared.mu.Lock()
	exempt := e.shared.policy.Exempt.Users
	e.shared.mu.Unlock()
	e.mu.RLock()
	quotas := e.base.policy.Quotas // replaced, never modified
	e.mu.RUnlock()
	named := map[kafka.EntityName]bool{}
	for entity := range quotas {
		named[entity.User] = true
	}
	return func(user string) bool {
		singlesOut := func(p policy.Pattern) bool { return p.Matches(user) && !p.Matches(admin) }
		return named[kafka.Named(user)] || slices.ContainsFunc(exempt, singlesOut)
	}
}
