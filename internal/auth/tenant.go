package auth

import (
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// ownedTypes are the types of the resources that a tenant owns by their name, in order.
var ownedTypes = []kafka.ResourceType{kafka.ResourceTopic, kafka.ResourceGroup, kafka.ResourceTransactionalID}

// TenantOf returns the stored tenant that p is a member of, or nil.
func TenantOf(m Metadata, p kafka.Principal) *stored.Tenant {
	if p.Type != kafka.PrincipalUser {
		return nil
	}
	return m.Tenants().OfUser(p.Name)
}

// hasFullAccess reports whether a member of t needs no ACL for t's resources of a type.
func hasFullAccess(t *stored.Tenant, caller Caller, typ kafka.ResourceType) bool {
	user := caller.Principal.Name
	if caller.Delegated && t.NeedsACLsAsMember(user) {
		return false
	}
	return slices.Contains(ownedTypes, typ) && t.HasFullAccess(user)
}

// endangersTenant reports whether allow.everyone.if.no.acl.found must not allow op on r. That
// includes the cluster, users and tokens, because they lead to every tenant's names: by a new
// ACL, by a credential, or by a token for a member.
func endangersTenant(tenants *stored.Set, op kafka.Operation, r kafka.Resource) bool {
	switch {
	case len(tenants.All()) == 0:
		return false
	case !slices.Contains(ownedTypes, r.Type):
		return true
	case op == kafka.OpCreate && r.Type == kafka.ResourceTopic:
		// The topic shop_orders would keep the tenant from creating shop.orders.
		name := kafka.FoldTopicName(r.Name)
		return slices.ContainsFunc(tenants.All(), func(t *stored.Tenant) bool {
			return t.Prefix != "" && strings.HasPrefix(name, kafka.FoldTopicName(t.Prefix))
		})
	}
	return tenants.OfName(r.Name) != nil
}

// BelongsTo reports whether a is an ALLOW rule that lies wholly inside the prefix of t. The
// admins of t manage these rules, whichever principal they name.
func BelongsTo(t *stored.Tenant, a kafka.ACL) bool {
	return a.Permission == kafka.PermissionAllow && slices.Contains(ownedTypes, a.Type) && t.Owns(a.Name)
}

// HasBroadACL reports whether an ACL names p for the cluster, a user, a delegation token or "*".
func (x *Index) HasBroadACL(p kafka.Principal) bool {
	for a := range x.OfPrincipal(p) {
		if a.Name == kafka.Wildcard || !slices.Contains(ownedTypes, a.Type) {
			return true
		}
	}
	return false
}
