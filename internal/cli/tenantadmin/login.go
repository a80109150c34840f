package tenantadmin

import (
	"context"
	"strings"

	"kaasd/internal/cli/client"
	"kaasd/internal/tenant/stored"
)

// Login is the stored tenants as one connection sees them. The zero value has none.
type Login struct {
	Tenants    *stored.Set // for an operator, with the super users
	IsOperator bool        // the broker shows it all tenants, not only its own

	user string // empty if the broker has derived it from a certificate or a token
}

// LoadLogin is Load followed by Tenants.Login.
func LoadLogin(ctx context.Context, c *client.Cluster) (Login, error) {
	tenants, err := Load(ctx, c)
	if err != nil {
		return Login{}, err
	}
	return tenants.Login(ctx, c)
}

// Login completes the tenants that were loaded from c.
func (all Tenants) Login(ctx context.Context, c *client.Cluster) (Login, error) {
	if len(all) == 0 {
		return Login{}, nil
	}
	// A member gets no value, and the broker logs no denial.
	superUsers, err := c.ClusterConfig(ctx, stored.SuperUsersConfig)
	if err != nil {
		return Login{}, err
	}
	l := Login{IsOperator: superUsers != nil, user: c.User()}
	if l.IsOperator {
		l.Tenants = stored.NewSet(strings.Split(*superUsers, ";"))
	}
	for name, t := range all {
		l.Tenants = l.Tenants.With(name, t)
	}
	return l, nil
}

// Own returns the tenant that the login is known to be a member of, or nil.
func (l Login) Own() *stored.Tenant {
	if all := l.Tenants.All(); !l.IsOperator && len(all) == 1 {
		return all[0]
	}
	return l.Tenants.OfUser(l.user)
}

// Default returns the tenant for a command that names none, or nil. An operator need not be a
// member: it gets the one whose users match its name or, without a name, the only one.
func (l Login) Default() *stored.Tenant {
	all := l.Tenants.All()
	for _, t := range all {
		isOnly := l.user == "" && len(all) == 1
		if isOnly || t.HasUser(l.user) {
			return t
		}
	}
	return l.Own()
}

// NamespaceOf returns the tenant in whose namespace c is. It returns nil if the broker names none.
func NamespaceOf(ctx context.Context, c *client.Cluster) *stored.Tenant {
	l, _ := LoadLogin(ctx, c) // outsiders and other brokers get errors
	if t := l.Own(); t.Namespace() != nil {
		return t
	}
	return nil
}

// TenantOf returns the tenant that a user is a member of, or nil if there is none that the
// caller may describe.
func TenantOf(ctx context.Context, c *client.Cluster, user string) *stored.Tenant {
	l, _ := LoadLogin(ctx, c)
	return l.Tenants.OfUser(user)
}
