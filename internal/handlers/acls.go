package handlers

import (
	"fmt"
	"slices"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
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

// listACLs returns the ACLs that the client sees, sorted.
func (c *call) listACLs(m *metadata.Image, inFile []kafka.ACL, admin *stored.Tenant) []listedACL {
	var listed []listedACL
	for _, a := range storedACLs(m, inFile, admin) {
		if local, inside := c.names.LocalACL(a); inside {
			listed = append(listed, listedACL{a, local})
		}
	}
	return listed
}

// storedACLs returns the distinct ACLs of the metadata and the credentials file, sorted. For a
// tenant's admin, it returns only those of the tenant.
func storedACLs(m *metadata.Image, inFile []kafka.ACL, admin *stored.Tenant) []kafka.ACL {
	var all []kafka.ACL
	if admin == nil {
		all = append(m.ACLs(), inFile...)
	} else {
		all = slices.Collect(m.ACLIndex().Within(admin.Prefix))
		all = slices.DeleteFunc(append(all, inFile...), func(a kafka.ACL) bool { return !auth.BelongsTo(admin, a) })
	}
	if len(inFile) > 0 {
		slices.SortFunc(all, kafka.ACL.Compare)
	}
	return slices.Compact(all)
}
