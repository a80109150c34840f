package tenantconfig

import (
	"fmt"
	"strings"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/namespace"
	"kaasd/internal/tenant/stored"
)

// This file holds what the members and admins of a stored tenant may do without a permission on
// the cluster. docs/reference/tenants.md#tenant-admins lists it.

// Client is the sender of one request.
type Client struct {
	auth.Caller
	Authorizer
	Image *metadata.Image      // that the request sees
	Names *namespace.Namespace // nil unless the client is a member of one
	ACLs  *auth.Standard       // nil if the broker has no authorizer
}

// Authorizer decides what one client may do.
type Authorizer interface {
	// IsAuthorized logs nothing.
	IsAuthorized(kafka.Operation, kafka.Resource) bool
	MayDescribeToken(metadata.DelegationToken) bool
	// CheckPassword returns an error if the client's password is no longer that of the image.
	CheckPassword(*metadata.Image) error
	// NoPermission returns the error of a denial.
	NoPermission(kafka.Operation, kafka.Resource) error
	LogDenial(kafka.Operation, kafka.Resource)
}

// MemberOf returns the client's tenant in m, unless a DENY rule covers op on the cluster.
func (c Client) MemberOf(m *metadata.Image, op kafka.Operation) *stored.Tenant {
	if c.ACLs == nil || c.ACLs.Denies(m, c.Caller, op, kafka.Cluster) {
		return nil
	}
	return auth.TenantOf(m, c.Principal)
}

// VisibleUsers returns a function that reports whether the client may see a user's quotas or
// SCRAM mechanisms. With op on the cluster it sees all users, and the function is nil. Otherwise a
// member sees itself, and an admin all members.
func (c Client) VisibleUsers(op kafka.Operation) (visible func(user string) bool, err error) {
	if c.IsAuthorized(op, kafka.Cluster) {
		return nil, nil
	}
	self, tenants := c.Principal.Name, c.Image.Tenants()
	t := c.MemberOf(c.Image, op)
	switch {
	case t == nil:
		c.LogDenial(op, kafka.Cluster)
		return nil, c.NoPermission(op, kafka.Cluster)
	case t.IsAdmin(self):
		return func(user string) bool { return tenants.OfUser(user) == t }, nil
	}
	return func(user string) bool { return user == self }, nil
}

// NotMember returns the error for a user outside a tenant. It suggests to an admin a name that it can manage.
func NotMember(t *stored.Tenant, user string) error {
	hint := "ask the operator"
	for _, pattern := range t.Users {
		if prefix, isPrefix := strings.CutSuffix(pattern, "*"); isPrefix && !t.HasUser(user) {
			hint = fmt.Sprintf("did you mean user %.256q?", prefix+user)
			break
		}
	}
	return kafka.Errorf(kafka.ClusterAuthorizationFailed, "user %.256q is not a member of tenant %q (%s)", user, t.Name, hint)
}

var errAdminByToken = kafka.Errorf(kafka.ClusterAuthorizationFailed,
	"a delegation token does not carry the rights of a tenant's admin (authenticate as its owner)")

// Administered returns the tenant that the client administers in m.
func (c Client) Administered(m *metadata.Image, op kafka.Operation) (*stored.Tenant, error) {
	t := c.MemberOf(m, op)
	switch {
	case !t.IsAdmin(c.Principal.Name):
		return nil, c.NoPermission(op, kafka.Cluster)
	case c.Delegated:
		// Otherwise the holder could give itself a password or an ACL that outlasts the token.
		return nil, errAdminByToken
	}
	// Otherwise a thief with an open connection could undo the change of the password. The
	// user may even have been deleted, and created again for a new tenant.
	if err := c.CheckPassword(m); err != nil {
		return nil, err
	}
	return t, nil
}

// MaySeeLimitsOf reports false between a stored tenant and a client outside it, in either direction.
func (c Client) MaySeeLimitsOf(owner tenant.Name) bool {
	own := auth.TenantOf(c.Image, c.Principal)
	return own == c.Image.Tenants().Get(owner.Pool) || c.IsAuthorized(kafka.OpDescribeConfigs, kafka.Cluster)
}
