package handlers

import (
	"bytes"
	"errors"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantconfig"
)

// This file applies the rights that package tenantconfig gives to members and admins.

// tenantClient returns the client with the current c.image, so it is outdated after a catchUp.
func (c *call) tenantClient() tenantconfig.Client {
	acls, _ := c.h.Authorizer.(*auth.Standard)
	return tenantconfig.Client{Caller: c.caller(), Authorizer: callAuthorizer{c}, Image: c.image, Names: c.names, ACLs: acls}
}

// callAuthorizer implements tenantconfig.Authorizer.
type callAuthorizer struct{ c *call }

func (a callAuthorizer) IsAuthorized(op kafka.Operation, r kafka.Resource) bool {
	return a.c.isAuthorized(op, r)
}

func (a callAuthorizer) MayDescribeToken(t metadata.DelegationToken) bool {
	return a.c.mayDescribeToken(t)
}

func (a callAuthorizer) NoPermission(op kafka.Operation, r kafka.Resource) error {
	return a.c.errNoPermission(op, r)
}

func (a callAuthorizer) LogDenial(op kafka.Operation, r kafka.Resource) { a.c.logDenial(op, r) }

// CheckPassword closes the connection if it fails.
func (a callAuthorizer) CheckPassword(m *metadata.Image) error {
	if !a.c.h.passwordChanged(m, a.c.login.Load()) {
		return nil
	}
	a.c.reply.Close = true
	return kafka.Errorf(kafka.ClusterAuthorizationFailed,
		"the password that authenticated this connection has been changed (connect with the new one)")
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

// denyUser logs a denial for a user that VisibleUsers hides, and returns its error.
func (c *call) denyUser(user string) error {
	err := c.deny(kafka.OpDescribe, kafka.Cluster)
	if t := auth.TenantOf(c.image, c.principal()); t.IsAdmin(c.principal().Name) {
		return tenantconfig.NotMember(t, user)
	}
	return err
}

// authorizeAdmin checks that the client has op on the cluster, or else is a tenant's admin. It
// returns the tenant in the second case. The image may be outdated by the time of a commit, so
// a plan must call Administered again.
func (c *call) authorizeAdmin(op kafka.Operation) (*stored.Tenant, error) {
	if c.isAuthorized(op, kafka.Cluster) {
		return nil, nil
	}
	t, err := c.tenantClient().Administered(c.image, op)
	isMember := auth.TenantOf(c.image, c.principal()) != nil
	if err != nil && isMember && c.catchUp() { // another broker may just have made it an admin
		t, err = c.tenantClient().Administered(c.image, op)
	}
	if err != nil {
		c.logDenial(op, kafka.Cluster)
	}
	return t, err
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
	t, err := c.tenantClient().Administered(&d.Image, kafka.OpAlter)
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
	t, err := c.tenantClient().Administered(m, kafka.OpAlterConfigs)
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
	if !errors.As(err, &rejection) || rejection.Cause == tenant.Full || c.tenantClient().MaySeeLimitsOf(rejection.Tenant) {
		return errorMessage(err)
	}
	return new("another tenant owns this resource, and has reached its limit on " + rejection.Resource.String())
}
