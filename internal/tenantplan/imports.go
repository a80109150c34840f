package tenantplan

import (
	"kaasd/internal/auth"
	"kaasd/internal/codec"
	"kaasd/internal/tenant/stored"
)

// compareImports finds the names that change their meaning for a user because of an import. It
// reads only the tenants' keys, so that its effects do not tell whether a topic exists.
func (p *planner) compareImports(u *user, old, next *stored.Tenant) {
	before, after := old.Namespace(), next.Namespace()
	for _, local := range before.ChangedImports(after) {
		p.budget--
		// Within one namespace, a new import takes a name that no topic had.
		moves := u.exists && before.Prefix() != after.Prefix()
		if before.ImportAs(local) == "" && !moves {
			continue
		}
		p.effect(Effect{
			Kind: Reimport, Tenant: p.cause(old, next), Of: OfImport, Names: ListOf(local),
			From: before.Inward(codec.TopicName, local), To: after.Inward(codec.TopicName, local),
		}).Users.add(u.name)
	}
}

// findImportable lists the ACLs that a tenant's admins become able to use, by importing their topics.
func (p *planner) findImportable() {
	adminsImport := func(t *stored.Tenant) bool { return t.Namespace() != nil && t.SelfService }
	for _, acls := range []*auth.Index{p.after.acls, p.after.fileACLs()} {
		for a := range acls.All() {
			user, isUser := userOf(a.Principal)
			old, next := p.Old.OfUser(user), p.Next.OfUser(user)
			if !isUser || !adminsImport(next) || !auth.ImportCouldUse(p.Next, next, a) {
				continue
			}
			wasUsable := adminsImport(old) && old.Name == next.Name && auth.ImportCouldUse(p.Old, old, a)
			if !wasUsable {
				p.effect(Effect{Kind: Importable, Tenant: next.Name, Of: OfACL}).Names.add(a.Words())
			}
		}
	}
}
