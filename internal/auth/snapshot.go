package auth

import (
	"net/netip"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// This file lets package tenantplan compare two states without trying each user on each resource.
// ClassOf, Reach and Hosts must cover every input of Authorize.

// At returns an authorizer that always decides by m, and by the current ACLs of the file.
func (s *Standard) At(m Metadata) *Standard {
	fixed := &Standard{super: s.super, allowIfNoACL: s.allowIfNoACL, metadata: func() Metadata { return m }}
	fixed.isDefault, fixed.defaultSupers = s.isDefault, s.defaultSupers
	fixed.UseFile(s.File())
	return fixed
}

// Class is equal for callers that get the same decisions.
type Class struct {
	principal   kafka.Principal // zero unless an ACL names it
	addr        netip.Addr
	tenant      *stored.Tenant
	super, full bool
}

// ClassOf returns the class of a caller.
func (s *Standard) ClassOf(caller Caller) Class {
	m, p := s.metadata(), caller.Principal
	c := Class{addr: caller.Addr, tenant: TenantOf(m, p), super: s.IsSuper(caller)}
	c.full = c.tenant != nil && hasFullAccess(c.tenant, caller, kafka.ResourceTopic)
	if len(m.ACLIndex().orEmpty().rulesOf(p))+len(s.File().orEmpty().rulesOf(p)) > 0 {
		c.principal = p
	}
	return c
}

// Reach returns prefixes of names. Authorize denies p each resource of type t that has none of them.
func (s *Standard) Reach(p kafka.Principal, t kafka.ResourceType) (prefixes []string) {
	m := s.metadata()
	own := TenantOf(m, p)
	isOpen := own == nil && s.allowIfNoACL
	if isOpen || s.isDefault || s.super[p] {
		return []string{""}
	}
	if own != nil && own.Prefix != "" {
		prefixes = append(prefixes, own.Prefix)
	}
	for _, list := range rulesFor(Caller{Principal: p}, m, s.File()).lists {
		for a := range eachACL(list) {
			switch {
			case a.Type != t || a.Permission != kafka.PermissionAllow:
			case a.Name == kafka.Wildcard:
				return []string{""}
			default:
				prefixes = append(prefixes, a.Name)
			}
		}
	}
	return prefixes
}

// Hosts returns the ranges of addresses in the ACLs that name p.
func (s *Standard) Hosts(p kafka.Principal) (ranges []netip.Prefix) {
	for _, x := range []*Index{s.metadata().ACLIndex(), s.File()} {
		for a := range x.OfPrincipal(p) {
			if hosts := kafka.HostRange(a.Host); hosts.IsValid() {
				ranges = append(ranges, hosts.Masked())
			}
		}
	}
	return ranges
}
