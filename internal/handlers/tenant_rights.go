package handlers

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

// This file holds what the members and admins of a stored tenant may do without a permission on
// the cluster. docs/reference/tenants.md#tenant-admins lists it.

// memberOf returns the client's tenant in m, unless a DENY rule covers op on the cluster.
func (c *call) memberOf(m *metadata.Image, op kafka.Operation) *stored.Tenant {
	standard, ok := c.h.Authorizer.(*auth.Standard)
	if !ok || standard.Denies(m, c.caller(), op, kafka.Cluster) {
		return nil
	}
	return auth.TenantOf(m, c.principal())
}

// visibleUsers returns a function that reports whether the client may see a user's quotas or
// SCRAM mechanisms. With op on the cluster it sees all users, and the function is nil. Otherwise a
// member sees itself, and an admin all members.
func (c *call) visibleUsers(op kafka.Operation) (visible func(user string) bool, err error) {
	if c.isAuthorized(op, kafka.Cluster) {
		return nil, nil
	}
	self, tenants := c.principal().Name, c.image.Tenants()
	t := c.memberOf(c.image, op)
	switch {
	case t == nil:
		return nil, c.deny(op, kafka.Cluster)
	case t.IsAdmin(self):
		return func(user string) bool { return tenants.OfUser(user) == t }, nil
	}
	return func(user string) bool { return user == self }, nil
}

// denyUser logs a denial for a user that visibleUsers hides, and returns its error.
func (c *call) denyUser(user string) error {
	err := c.deny(kafka.OpDescribe, kafka.Cluster)
	if t := auth.TenantOf(c.image, c.principal()); t.IsAdmin(c.principal().Name) {
		return errNotMember(t, user)
	}
	return err
}

// errNotMember suggests to an admin a name that it can manage.
func errNotMember(t *stored.Tenant, user string) error {
	hint := "ask the operator"
	for _, pattern := range t.Users {
		if prefix, isPrefix := strings.CutSuffix(pattern, "*"); isPrefix && !t.HasUser(user) {
			hint = fmt.Sprintf("did you mean user %.256q?", prefix+user)
			break
		}
	}
	return kafka.Errorf(kafka.ClusterAuthorizationFailed, "user %.256q is not a member of tenant %q (%s)", user, t.Name, hint)
}

// authorizeAdmin checks that the client has op on the cluster, or else is a tenant's admin. It
// returns the tenant in the second case. The image may be outdated by the time of a commit, so
// a plan must call administered again.
func (c *call) authorizeAdmin(op kafka.Operation) (*stored.Tenant, error) {
	if c.isAuthorized(op, kafka.Cluster) {
		return nil, nil
	}
	t, err := c.administered(c.image, op)
	isMember := auth.TenantOf(c.image, c.principal()) != nil
	if err != nil && isMember && c.catchUp() { // another broker may just have made it an admin
		t, err = c.administered(c.image, op)
	}
	if err != nil {
		c.logDenial(op, kafka.Cluster)
	}
	return t, err
}

var (
	errAdminByToken = kafka.Errorf(kafka.ClusterAuthorizationFailed,
		"a delegation token does not carry the rights of a tenant's admin (authenticate as its owner)")
	errOldPassword = kafka.Errorf(kafka.ClusterAuthorizationFailed,
		"the password that authenticated this connection has been changed (connect with the new one)")
)

// administered returns the tenant that the client administers in m.
func (c *call) administered(m *metadata.Image, op kafka.Operation) (*stored.Tenant, error) {
	t, l := c.memberOf(m, op), c.login.Load()
	switch {
	case !t.IsAdmin(c.principal().Name):
		return nil, c.errNoPermission(op, kafka.Cluster)
	case l.delegationTokenID() != "":
		// Otherwise the holder could give itself a password or an ACL that outlasts the token.
		return nil, errAdminByToken
	case c.h.passwordChanged(m, l):
		// Otherwise a thief with an open connection could undo the change of the password. The
		// user may even have been deleted, and created again for a new tenant.
		c.reply.Close = true
		return nil, errOldPassword
	}
	return t, nil
}

// passwordChanged reports whether the Kafka API has replaced or deleted the SCRAM credential of a
// login, which may be nil. A change in the credentials file does not count, because Kubernetes
// operators generate new salts for an unchanged password.
func (h *Handlers) passwordChanged(m *metadata.Image, l *login) bool {
	if l == nil || l.scram == nil {
		return false
	}
	if current, ok := m.Scram(l.principal.Name, l.scram.Mechanism); ok {
		return !bytes.Equal(current.StoredKey, l.scram.StoredKey)
	}
	_, inFile := h.Credentials().Scram(l.principal.Name, l.scram.Mechanism)
	return !inFile && !l.static
}

// editor changes ACLs or credentials in one run of a metadata plan.
type editor struct {
	*metadata.Image                // of the draft
	tenant          *stored.Tenant // nil for a client with Alter on the cluster
	add             func(...metadata.Change) error
}

// newEditor returns the client's editor for a draft. admin is the result of authorizeAdmin.
func (c *call) newEditor(d *metadata.Draft, admin *stored.Tenant) (*editor, error) {
	if admin == nil {
		return &editor{Image: &d.Image, add: d.Add}, nil
	}
	t, err := c.administered(&d.Image, kafka.OpAlter)
	if err != nil {
		return nil, err
	}
	return &editor{Image: &d.Image, tenant: t, add: d.For(t).Add}, nil
}

// editEach is updateEach with an editor.
func (c *call) editEach(errs []error, admin *stored.Tenant, plan func(e *editor, i int) error) {
	var (
		draft  *metadata.Draft
		e      *editor
		denied error
	)
	c.updateEach(errs, false, func(d *metadata.Draft, i int) error {
		if d != draft {
			draft = d
			e, denied = c.newEditor(d, admin)
		}
		if denied != nil {
			return denied
		}
		return plan(e, i)
	})
}

// quotaTenant returns the tenant whose quotas the client may change. Inside a metadata plan, the
// current image is the one that the plan builds on, or else the commit conflicts and is repeated.
func (c *call) quotaTenant() (quota.Tenant, error) {
	m := c.h.Metadata.Image()
	t, err := c.administered(m, kafka.OpAlterConfigs)
	if err != nil {
		return quota.Tenant{}, err
	}
	return quota.Tenant{Name: t.Name, IsMember: func(user string) bool { return m.Tenants().OfUser(user) == t }}, nil
}

// limitMessage is errorMessage for an error that a tenant's limit may have caused. A client that
// uses a shared topic or group does not learn its owner's name, limits or usage.
func (c *call) limitMessage(err error) *string {
	if err == nil {
		return nil
	}
	var rejection *tenant.Rejection
	if !errors.As(err, &rejection) || rejection.Cause == tenant.Full || c.maySeeLimitsOf(rejection.Tenant) {
		return errorMessage(err)
	}
	return new("another tenant owns this resource, and has reached its limit on " + rejection.Resource.String())
}

// maySeeLimitsOf reports false between a stored tenant and a client outside it, in either direction.
func (c *call) maySeeLimitsOf(owner tenant.Name) bool {
	own := auth.TenantOf(c.image, c.principal())
	return own == c.image.Tenants().Get(owner.Pool) || c.isAuthorized(kafka.OpDescribeConfigs, kafka.Cluster)
}
