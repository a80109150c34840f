package tenantplan

import (
	"maps"
	"slices"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// maxSteps bounds the time and memory of a plan. A step compares one caller's rights on one resource.
const maxSteps = 500_000

// lookupsPerStep is how many list entries can be read in the time of a step.
const lookupsPerStep = 16

// comparison finds the differences of each class of callers once.
type comparison struct {
	*planner
	commonHosts hosts // of the rules for all users
	byClass     map[[2]class][]*Effect
}

func (p *planner) compareRights(users []*user) {
	c := comparison{planner: p, commonHosts: p.hostsOf(AnyUser, hosts{{}}), byClass: map[[2]class][]*Effect{}}
	// The members of the changed tenants go first, in case the budget runs out.
	var others []*user
	for _, u := range users {
		old, next := p.Old.OfUser(u.name), p.Next.OfUser(u.name)
		switch {
		case old == next:
			others = append(others, u)
		case p.budget >= 0:
			p.compareMembership(u)
			p.compareImports(u, old, next)
			c.compareUser(u)
		case len(u.connections) > 0 && !stored.SameView(old, next):
			c.compareUser(u) // a diverted producer must stop the command
		}
	}
	for _, u := range others {
		if p.budget >= 0 {
			c.compareUser(u)
		}
	}
	if p.budget < 0 {
		p.effect(Effect{Kind: Incomplete})
	}
}

// differences returns the plan's effects that hold for a caller. It does not add the user to them.
func (c *comparison) differences(caller auth.Caller) []*Effect {
	before, after := c.before.viewOf(caller), c.after.viewOf(caller)
	key := [2]class{before.class(), after.class()}
	effects, isKnown := c.byClass[key]
	if !isKnown {
		for _, t := range resourceTypes {
			effects = append(effects, c.compareViews(before, after, t)...)
		}
		c.byClass[key] = effects
	}
	return effects
}

func (p *planner) compareViews(before, after view, t resourceType) (effects []*Effect) {
	names := p.all[t.id]
	if before.tenant == after.tenant {
		names = p.touched[t.id]
	}
	if len(names) == 0 {
		return nil
	}
	prefixes := append(before.reach(t.id), after.reach(t.id)...)
	names = withPrefixes(names, prefixes)
	p.budget -= len(names) + len(prefixes)/lookupsPerStep

	found := map[Kind]map[rights][]string{}
	add := func(kind Kind, r rights, name string) {
		if r == 0 {
			return
		}
		if found[kind] == nil {
			found[kind] = map[rights][]string{}
		}
		found[kind][r] = append(found[kind][r], name)
	}
	for _, name := range names {
		old := before.rights(t, name)
		resource := kafka.Resource{Type: t.id, Name: name}
		local, wasImport := before.names.Local(resource), before.names.Imports(resource)
		if old != 0 && t.id != kafka.ResourceCluster && before.names.Prefix() != after.names.Prefix() {
			target := kafka.Resource{Type: t.id, Name: after.names.Inward(t.kind, local)}
			if !wasImport && !after.names.Imports(target) { // compareImports has the others
				add(Redirect, old&p.usable(after, t, target.Name), local)
			}
		}
		if t.id != kafka.ResourceCluster && p.RemovesData(name) {
			if wasImport {
				add(Loss, old, name) // the deletion of one tenant breaks another
			}
			continue
		}
		next := after.rights(t, name)
		add(Gain, next&^old, name)
		add(Loss, old&^next, name)
		if after.authorizer != nil && leaves(before.tenant, after.tenant) && before.tenant.Owns(name) {
			add(Keep, old&next, name)
		}
	}
	for _, kind := range kinds {
		for _, r := range slices.Sorted(maps.Keys(found[kind])) {
			e := Effect{Kind: kind, Tenant: p.cause(before.tenant, after.tenant), Of: t.noun, Operations: t.format(r)}
			e.Names.Names = found[kind][r]
			switch kind {
			case Redirect:
				e.From, e.To = before.names.Prefix(), after.names.Prefix()
			case Keep:
				e.Tenant = before.tenant.Name
			}
			effects = append(effects, p.effect(e))
		}
	}
	return effects
}

// usable returns whether reads and writes of a resource would succeed. A group or a transactional ID
// need not exist for that, and neither need a topic that the broker creates on first use.
func (p *planner) usable(v view, t resourceType, name string) rights {
	r := v.rights(t, name) & (1<<kafka.OpRead | 1<<kafka.OpWrite)
	if t.id != kafka.ResourceTopic || r == 0 {
		return r
	}
	if _, exists := p.Image.Topic(name); exists && !p.RemovesData(name) {
		return r
	}
	if v.tenants.OfName(name).ImportInPlaceOf(name) != "" {
		return 0
	}
	mayCreate := v.allows(kafka.OpCreate, kafka.Cluster) || v.allows(kafka.OpCreate, kafka.TopicResource(name))
	mayAsk := v.allows(kafka.OpDescribe, kafka.TopicResource(name))
	if mayAsk && mayCreate && p.Image.Broker.AutoCreateTopics {
		return r
	}
	return 0
}

// compareMembership finds a change of the admin role, and the ACLs that a leaving user keeps. Those
// also cover names that do not exist yet.
func (p *planner) compareMembership(u *user) {
	old, next := p.Old.OfUser(u.name), p.Next.OfUser(u.name)
	role := func(kind Kind, tenant string) {
		p.effect(Effect{Kind: kind, Tenant: tenant, Operations: "admin", Of: OfTenant, Names: ListOf(tenant)}).Users.add(u.name)
	}
	staysAdmin := old.IsAdmin(u.name) && next.IsAdmin(u.name) && old.Name == next.Name
	if u.exists && next.IsAdmin(u.name) && !staysAdmin {
		role(Gain, next.Name)
	}
	if u.exists && old.IsAdmin(u.name) && !staysAdmin {
		role(Loss, old.Name)
	}
	joinsNamespace := next != nil && next.Names != nil
	if !leaves(old, next) || joinsNamespace {
		return
	}
	kept := Effect{Kind: Keep, Tenant: old.Name, Of: OfACL}
	for _, acls := range []*auth.Index{p.after.acls, p.after.fileACLs()} {
		for _, name := range []string{u.name, AnyUser} {
			for a := range acls.OfPrincipal(kafka.User(name)) {
				p.budget--
				isForMembers := name == AnyUser && p.Next.OfName(a.Name).Namespace() != nil
				if auth.BelongsTo(old, a) && !isForMembers {
					kept.Names.add(a.Words())
				}
			}
		}
	}
	if !kept.Names.IsZero() {
		p.effect(kept).Users.add(u.name)
	}
}
