package tenantplan

import (
	"fmt"
	"slices"
	"strings"

	"kaasd/internal/input/bytesize"
	"kaasd/internal/quota/policy"
	"kaasd/internal/tenant"
)

// compareLimits finds the users and topics that leave a pool, or a tenant with limits.
func (p *planner) compareLimits(users []*user) {
	old := p.Policy.WithStored(p.Old)
	before, after := old.Tenants(), p.Policy.WithStored(p.Next).Tenants()
	pools := map[string]*policy.Pool{}
	clientIDs := []string{""}
	for i, pool := range old.Pools {
		pools[pool.Name] = &old.Pools[i]
		if len(pool.ClientIDs) > 0 {
			clientIDs = append(clientIDs, string(pool.ClientIDs[0])) // as a name, a pattern matches itself
		}
	}
	slices.Sort(clientIDs)
	clientIDs = slices.Compact(clientIDs)
	compare := func(e Effect, name, topic string, owner tenant.Owner) {
		pool := pools[before.TenantOf(topic, owner).Pool]
		if pool == nil || pool.Name == after.TenantOf(topic, owner).Pool {
			return
		}
		e.Kind = LimitEnd
		e.From = tenant.DescribePool(pool.Name, pool.Stored != nil)
		e.Limits = describeLimits(pool.Limits, topic != "")
		if e.Limits != "" || pool.Stored == nil {
			p.effect(e).Names.add(name)
		}
	}
	for _, u := range users {
		from, to := p.Old.OfUser(u.name), p.Next.OfUser(u.name)
		if !leaves(from, to) && !leaves(to, from) {
			continue
		}
		for _, id := range clientIDs {
			compare(Effect{Tenant: p.cause(from, to), Of: OfUser}, u.name, "", tenant.Owner{User: u.name, ClientID: id})
		}
	}
	for _, t := range p.Image.Topics() {
		if p.RemovesData(t.Name) {
			continue
		}
		from, to := p.Old.OfName(t.Name), p.Next.OfName(t.Name)
		creator := t.Origin.RecordOwner()
		compare(Effect{Tenant: p.cause(from, to), Of: OfTopic}, t.Name, t.Name, creator)
		payer := after.TenantOf(t.Name, creator)
		isNew := from != nil || payer != before.TenantOf(t.Name, creator)
		if to == nil && isNew && p.Next.Get(payer.Pool) != nil {
			p.effect(Effect{Kind: Charge, Tenant: payer.Pool, Of: OfTopic}).Names.add(t.Name)
		}
	}
}

// describeLimits lists the limits that apply to a pool's users, or to its topics.
func describeLimits(l tenant.Limits, ofTopic bool) string {
	var parts []string
	if l.Produce > 0 && !ofTopic {
		parts = append(parts, "produce "+bytesize.Approx(l.Produce)+"/s")
	}
	if l.Fetch > 0 && !ofTopic {
		parts = append(parts, "fetch "+bytesize.Approx(l.Fetch)+"/s")
	}
	if l.Request > 0 && !ofTopic {
		parts = append(parts, fmt.Sprintf("request %g%%", l.Request))
	}
	for i, n := range l.Max {
		switch r := tenant.Resource(i); {
		case n == 0:
		case ofTopic && r != tenant.Storage && r != tenant.Partitions:
		case r.IsBytes():
			parts = append(parts, r.Key()+" "+bytesize.Approx(float64(n)))
		default:
			parts = append(parts, fmt.Sprint(r.Key(), " ", n))
		}
	}
	return strings.Join(parts, ", ")
}

// HasLimits reports whether l bounds anything.
func HasLimits(l tenant.Limits) bool { return describeLimits(l, false) != "" }
