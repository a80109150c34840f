package handlers

import (
	"fmt"
	"iter"
	"slices"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// authorizeACLs is authorizeAdmin, and also checks that an authorizer is configured.
func (c *call) authorizeACLs(op kafka.Operation) (admin *stored.Tenant, err error) {
	if _, none := c.h.Authorizer.(auth.AllowAll); none {
		return nil, kafka.Errorf(kafka.SecurityDisabled, "no authorizer is configured: set authorizer.class.name to use ACLs")
	}
	return c.authorizeAdmin(op)
}

// auditACL logs an applied ACL change.
func (c *call) auditACL(event string, acl kafka.ACL) {
	c.h.audit.Info(event, append(c.logFields(), zap.Stringer("acl", acl))...)
}

// auditACLFilter logs a rejected DeleteAcls filter.
func (c *call) auditACLFilter(f kafka.ACLFilter, err error) {
	c.auditRejected("ACL deletion rejected", "filter", func() string { return fmt.Sprintf("%+v", f) }, err)
}

// listedACL is a stored ACL, and the same ACL with the names that the client knows.
type listedACL struct{ stored, local kafka.ACL }

// fileACLs returns the ACLs of the credentials file.
func (h *Handlers) fileACLs() *auth.Index {
	if a, ok := h.Authorizer.(*auth.Standard); ok {
		return a.File()
	}
	return nil
}

// findACLs returns the distinct ACLs that the client sees and f matches, sorted. A tenant's admin
// sees only those of the tenant.
func (c *call) findACLs(f kafka.ACLFilter, admin *stored.Tenant, sources ...*auth.Index) []listedACL {
	var found []listedACL
	for _, index := range sources {
		for a := range c.candidateACLs(index, f, admin) {
			local, inside := c.names.LocalACL(a)
			visible := inside && (admin == nil || auth.BelongsTo(admin, a))
			if visible && f.Matches(local) {
				found = append(found, listedACL{a, local})
			}
		}
	}
	slices.SortFunc(found, func(a, b listedACL) int { return a.stored.Compare(b.stored) })
	return slices.Compact(found)
}

// candidateACLs yields the ACLs that findACLs must look at.
func (c *call) candidateACLs(index *auth.Index, f kafka.ACLFilter, admin *stored.Tenant) iter.Seq[kafka.ACL] {
	switch {
	case f.Name != nil:
		f.Name = new(c.names.Prefix() + *f.Name) // this also finds a namespace's "*", which is stored as its prefix
	case admin != nil:
		return index.Within(admin.Prefix)
	}
	return index.Candidates(f)
}
