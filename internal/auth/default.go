package auth

import (
	"cmp"

	"kaasd/internal/kafka"
)

// DefaultSuperUsers is the default of super.users on a broker that has logins, but no authorizer.class.name.
// No operator has chosen these names, so they count only with further proof; see Standard.IsSuper and
// Standard.HasDefaultSuperUsers.
const DefaultSuperUsers = "User:admin;User:ANONYMOUS"

// AnonymousRemedy is the advice for an operator whose client without a login is no super user.
const AnonymousRemedy = "log in as admin, or set super.users=" + DefaultSuperUsers + " to let every client without a login administer"

// NewDefault returns the authorizer of a broker that has logins, but no authorizer.class.name. Its topics, groups
// and transactional IDs are open to everyone whom no DENY rule names. superUsers may be empty.
func NewDefault(superUsers string, metadata func() Metadata) (*Standard, error) {
	s, err := NewStandard(cmp.Or(superUsers, DefaultSuperUsers), false, metadata)
	if err != nil {
		return nil, err
	}
	s.isDefault = true
	s.defaultSupers = superUsers == ""
	return s, nil
}

// IsDefault reports whether a is from NewDefault.
func IsDefault(a Authorizer) bool {
	s, ok := a.(*Standard)
	return ok && s.isDefault
}

// IsNamed reports whether a is that of authorizer.class.name. No other keeps tenants apart.
func IsNamed(a Authorizer) bool {
	s, ok := a.(*Standard)
	return ok && !s.isDefault
}

// HasDefaultSuperUsers reports whether DefaultSuperUsers applies.
func (s *Standard) HasDefaultSuperUsers() bool { return s.defaultSupers }

// NamesSuperUser reports whether p is in super.users, or in its default.
func (s *Standard) NamesSuperUser(p kafka.Principal) bool { return s.super[p] }

// IsSuper reports whether the caller bypasses all ACLs. By default, ANONYMOUS does so only without a login, and
// only on a local connection. Otherwise every container that reaches a PLAINTEXT listener would.
func (s *Standard) IsSuper(caller Caller) bool {
	if s.defaultSupers && caller.Principal == kafka.Anonymous {
		return caller.Local && !caller.LoggedIn
	}
	return s.super[caller.Principal]
}

// IsPrivileged reports whether op on r leads to the limits, passwords or rights of other users. Even without
// a named authorizer, that needs an ACL. Create on the cluster would override a DENY rule on a topic.
func IsPrivileged(op kafka.Operation, r kafka.Resource) bool {
	if r.Type == kafka.ResourceCluster {
		return op == kafka.OpAlter || op == kafka.OpAlterConfigs || op == kafka.OpClusterAction || op == kafka.OpCreate
	}
	return r.Type == kafka.ResourceUser || r.Type == kafka.ResourceDelegationToken
}

// IsAnonymousAdmin reports whether a client without a login, on the broker's host, may change quotas and ACLs.
// isLocal is its Caller.Local.
func IsAnonymousAdmin(a Authorizer, isLocal bool) bool {
	caller := Caller{Principal: kafka.Anonymous, Addr: ClientAddr("127.0.0.1"), Local: isLocal}
	return a.Authorize(caller, kafka.OpAlterConfigs, kafka.Cluster) && a.Authorize(caller, kafka.OpAlter, kafka.Cluster)
}
