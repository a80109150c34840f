package auth

import "kaasd/internal/kafka"

// NewDefault returns the authorizer of a broker that has logins, but no authorizer.class.name.
// It enforces ACLs as NewStandard does, and differs in what it does where none matches.
func NewDefault(superUsers string, metadata func() Metadata) (*Standard, error) {
	s, err := NewStandard(superUsers, false, metadata)
	if err != nil {
		return nil, err
	}
	s.isDefault = true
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

// isOpenByDefault decides a request that no ACL matches. Only an ALLOW rule closes a resource, so
// that a DENY rule for one user does not lock out the others.
func isOpenByDefault(op kafka.Operation, r kafka.Resource, acls ...*Index) bool {
	if isPrivileged(op, r) {
		return false
	}
	for _, x := range acls {
		if x.hasAllowFor(r) {
			return false
		}
	}
	return true
}

// isPrivileged reports whether op on r leads to the limits, passwords or rights of other users.
// Create on the cluster would override the ACLs of every topic. Create on the topic stays open.
func isPrivileged(op kafka.Operation, r kafka.Resource) bool {
	if r.Type == kafka.ResourceCluster {
		return op == kafka.OpAlter || op == kafka.OpAlterConfigs || op == kafka.OpClusterAction || op == kafka.OpCreate
	}
	return r.Type == kafka.ResourceUser || r.Type == kafka.ResourceDelegationToken
}

func (x *Index) hasAllowFor(r kafka.Resource) (found bool) {
	visitMatches(x.orEmpty().all, r, func(match *rule) bool {
		found = match.Permission == kafka.PermissionAllow
		return !found
	})
	return found
}

// IsAnonymousAdmin reports whether a client without a login, on the broker's host, may change quotas and ACLs.
func IsAnonymousAdmin(a Authorizer) bool {
	caller := Caller{Principal: kafka.Anonymous, Addr: ClientAddr("127.0.0.1")}
	return a.Authorize(caller, kafka.OpAlterConfigs, kafka.Cluster) && a.Authorize(caller, kafka.OpAlter, kafka.Cluster)
}
