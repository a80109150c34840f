package auth

import (
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/namespace"
	"kaasd/internal/tenant/stored"
)

// AuthorizeImport is Authorize for a topic outside the caller's namespace, which must import it.
// Every DENY rule counts, but only the ALLOW rules of stored.Set.IsImportGrant. With a wider one,
// a tenant's admin could read what its owner never meant to share.
func (s *Standard) AuthorizeImport(caller Caller, op kafka.Operation, topic kafka.Resource) bool {
	m := s.metadata()
	return TenantOf(m, caller.Principal).Namespace().Imports(topic) && s.GrantsImport(m, caller, op, topic)
}

// GrantsImport reports whether AuthorizeImport would allow op in m if the topic were imported.
func (s *Standard) GrantsImport(m Metadata, caller Caller, op kafka.Operation, topic kafka.Resource) (granted bool) {
	rules := rulesFor(caller, m, s.file.Load())
	if !slices.Contains(namespace.ImportOperations, op) || rules.evaluate(op, topic) == denied {
		return false
	}
	for _, list := range rules.lists {
		visitMatches(list, topic, func(r *rule) bool {
			if r.evaluate(caller.Addr, op) == allowed && m.Tenants().IsImportGrant(r.ACL) {
				granted = true
			}
			return !granted
		})
	}
	return granted
}

// Importers returns the tenants that import a topic and have a member who may read it, some of
// them twice.
func (s *Standard) Importers(topic string) (tenants []string) {
	m := s.metadata()
	fixed := s.At(m)
	for _, index := range []*Index{m.ACLIndex(), fixed.File()} {
		visitMatches(index.orEmpty().all, kafka.TopicResource(topic), func(r *rule) bool {
			caller := Caller{Principal: principalOf(r.ACL), Addr: r.hosts.Addr()}
			if fixed.AuthorizeImport(caller, kafka.OpRead, kafka.TopicResource(topic)) {
				tenants = append(tenants, TenantOf(m, caller.Principal).Name)
			}
			return true
		})
	}
	return tenants
}

// ImportCouldUse reports whether a rule for a member of t allows something on a topic that t can import.
func ImportCouldUse(tenants *stored.Set, t *stored.Tenant, a kafka.ACL) bool {
	allows := func(op kafka.Operation) bool { return newRule(a).operations&(1<<op) != 0 }
	return tenants.IsImportGrant(a) && !t.Owns(a.Name) && slices.ContainsFunc(namespace.ImportOperations, allows)
}
