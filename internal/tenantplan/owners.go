package tenantplan

import (
	"slices"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// Claim says who owns a piece of state: the tenants of Users, and the one whose prefix begins Name.
type Claim struct {
	Name  string
	Users []string
}

// ClaimOfACL gives a tenant the rules wholly inside its prefix, and the ALLOW rules for and on its
// members. Other DENY rules are the operator's: one may block a certificate that stays valid.
func ClaimOfACL(a kafka.ACL) (c Claim) {
	switch a.Type {
	case kafka.ResourceTopic, kafka.ResourceGroup, kafka.ResourceTransactionalID:
		c.Name = a.Name
	}
	if a.Permission != kafka.PermissionAllow {
		return c
	}
	if name, ok := userOf(a.Principal); ok {
		c.Users = append(c.Users, name)
	}
	if name, ok := userOf(a.Name); ok && a.Type == kafka.ResourceUser && a.Pattern == kafka.PatternLiteral {
		c.Users = append(c.Users, name)
	}
	return c
}

func claimOfUsers(users ...string) Claim { return Claim{Users: users} }

func (c Claim) owners(set *stored.Set) (owners []*stored.Tenant) {
	if t := set.OfName(c.Name); t != nil {
		owners = append(owners, t)
	}
	for _, user := range c.Users {
		if t := set.OfUser(user); t != nil {
			owners = append(owners, t)
		}
	}
	return owners
}

// compareOwners finds what changes hands.
func (p *planner) compareOwners() {
	p.compareLoginOwners()
	for _, t := range resourceTypes {
		for _, name := range p.touched[t.id] {
			if t.id != kafka.ResourceCluster && !p.RemovesData(name) {
				p.transfer(Effect{Of: t.noun}, name, Claim{Name: name})
			}
		}
	}
	for _, group := range p.Image.ConfiguredGroups() {
		if !p.Cleans(p.Old.OfName(group)) {
			p.transfer(Effect{Of: OfGroupConfig}, group, Claim{Name: group})
		}
	}
	for _, q := range p.Quotas {
		u := q.Entity.User
		remains := q.Declared || !p.RemovesLogins(u.Name)
		if u.Present && !u.Default && remains {
			p.transfer(Effect{Of: OfQuota, Declared: q.Declared}, q.Entity.String(), claimOfUsers(u.Name))
		}
	}
	p.transferACLs(p.after.acls, false)
	p.transferACLs(p.after.fileACLs(), true)
}

func (p *planner) compareLoginOwners() {
	for _, user := range p.Image.ScramUsers() {
		if !p.RemovesLogins(user) {
			p.transfer(Effect{Of: OfCredential}, user, claimOfUsers(user))
		}
	}
	isDeclared := map[string]bool{}
	for _, user := range p.Declared {
		isDeclared[user] = true
		p.transfer(Effect{Of: OfCredential, Declared: true}, user, claimOfUsers(user))
	}
	for _, c := range p.Connections {
		if user := c.Principal.Name; c.External && !isDeclared[user] && c.Principal != kafka.Anonymous {
			p.transfer(Effect{Of: OfUser, Declared: true}, user, claimOfUsers(user))
		}
	}
	for _, t := range p.Image.DelegationTokens() {
		if t.ExpiryTime >= p.Now && !p.RemovesToken(t) {
			p.transfer(Effect{Of: OfToken}, t.ID, claimOfUsers(string(t.Owner), string(t.Requester)))
		}
	}
	for _, c := range p.Changes {
		if c.Old == nil || !p.HasUnlisted {
			continue
		}
		for _, pattern := range c.Old.Users {
			if leaves(p.Old.OfUser(pattern), p.Next.OfUser(pattern)) {
				p.effect(Effect{Kind: Release, Tenant: c.Name, Of: OfUnlisted, Declared: true}).Names.add(pattern)
			}
		}
	}
}

func (p *planner) transferACLs(acls *auth.Index, declared bool) {
	for a := range acls.All() {
		if claim := ClaimOfACL(a); !slices.Equal(claim.owners(p.Old), claim.owners(p.Next)) {
			p.transfer(Effect{Of: OfACL, Declared: declared}, a.Words(), claim)
		}
	}
}

// transfer adds name to an effect like e for each tenant that gains or loses a claim.
func (p *planner) transfer(e Effect, name string, claim Claim) {
	report := func(owners, others []*stored.Tenant) {
		for _, t := range owners {
			if !slices.ContainsFunc(others, func(other *stored.Tenant) bool { return other.Name == t.Name }) {
				e.Tenant = t.Name
				p.effect(e).Names.add(name)
			}
		}
	}
	old, next := claim.owners(p.Old), claim.owners(p.Next)
	e.Kind = Release
	report(old, next)
	e.Kind, e.Flag = Takeover, FlagAdopt
	report(next, old)
}
