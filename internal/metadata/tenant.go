package metadata

import (
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// TenantSet replaces the keys of a stored tenant. Empty Configs delete it. New changes go
// through Image.PlanTenants, which also checks them against the rest of the image.
type TenantSet struct {
	Name    string            `json:"name"`
	Configs map[string]string `json:"configs"`
	// FromFile is stored.Tenant.FromFile.
	FromFile map[string]string `json:"from_file,omitempty"`
}

// BrokerTotalSet replaces the stored keys of the broker total.
type BrokerTotalSet struct {
	Configs map[string]string `json:"configs"`
}

func (TenantSet) kind() string      { return "TenantSet" }
func (BrokerTotalSet) kind() string { return "BrokerTotalSet" }

// apply rejects a key that it does not know, unlike other configs, because that key could
// restrict access.
func (c TenantSet) apply(d *Draft) error {
	t, err := c.parse()
	if err != nil {
		return err
	}
	if len(d.tenants.Get(c.Name).Namespace().ChangedImports(t.Namespace())) > 0 {
		d.topicsVersion++ // the members' patterns match other topics
	}
	d.tenants = d.tenants.With(c.Name, t)
	return nil
}

// parse returns nil for a deletion.
func (c TenantSet) parse() (*stored.Tenant, error) {
	if len(c.Configs) == 0 {
		return nil, nil
	}
	t, err := stored.Load(c.Name, c.Configs)
	if err != nil {
		return nil, err
	}
	t.FromFile = c.FromFile
	return t, nil
}

func (c BrokerTotalSet) apply(d *Draft) error {
	total, err := stored.LoadTotal(c.Configs)
	if err != nil {
		return err
	}
	d.tenants = d.tenants.WithTotal(total)
	return nil
}

// Tenants returns the stored tenants and the stored broker total. Two images return the same
// pointer if neither was changed between them.
func (m *Image) Tenants() *stored.Set { return m.tenants }

// tenantChanges returns the changes that rebuild Tenants.
func (m *Image) tenantChanges() []Change {
	var changes []Change
	for _, t := range m.tenants.All() {
		changes = append(changes, TenantSet{Name: t.Name, Configs: t.Configs, FromFile: t.FromFile})
	}
	if total := m.tenants.Total().Configs; len(total) > 0 {
		changes = append(changes, BrokerTotalSet{Configs: total})
	}
	return changes
}

// PlanTenants returns the changes that store an edit of m.Tenants, or InvalidConfig if access
// would outlive a tenant. now is in Unix milliseconds.
func (m *Image) PlanTenants(e stored.Edit, now int64) ([]Change, error) {
	var changes []Change
	usersMayLeave := false
	for _, c := range e.Changes {
		if err := m.checkNoBrokerRetention(c); err != nil {
			return nil, err
		}
		if err := m.checkProtectedKept(c); err != nil {
			return nil, err
		}
		if err := m.checkPrefixKept(c); err != nil {
			return nil, err
		}
		if err := m.checkImportNames(c.Next); err != nil {
			return nil, err
		}
		if c.Old != nil && stored.ChangedAccess(c.Old, c.Next) == stored.KeyUsers {
			usersMayLeave = true
		}
		set := TenantSet{Name: c.Name}
		if c.Next != nil {
			set.Configs = c.Next.Configs
			set.FromFile = c.Next.FromFile
		}
		changes = append(changes, set)
	}
	if usersMayLeave {
		if err := m.checkUsersKept(e, now); err != nil {
			return nil, err
		}
	}
	if e.ChangesTotal() {
		changes = append(changes, BrokerTotalSet{Configs: e.Next.Total().Configs})
	}
	return changes, nil
}

// checkImportNames rejects an import that would hide a topic of t, which may be nil.
func (m *Image) checkImportNames(t *stored.Tenant) error {
	for _, full := range t.Namespace().Imported() {
		local := t.Names.Local(kafka.TopicResource(full))
		if _, exists := m.Topic(t.Prefix + local); exists {
			return stored.Invalid(stored.ConfigName(t.Name, stored.KeyImports),
				"the tenant has its own topic %s (choose another local name, as in OTHER=%s, or delete that topic)", local, full)
		}
	}
	return nil
}

// checkProtectedKept rejects a change that would end the protection of a topic as a side effect.
// The error names no topic, because the caller need not be allowed to describe it.
func (m *Image) checkProtectedKept(c stored.Change) error {
	if c.Old == nil || len(c.Old.Protected) == 0 {
		return nil
	}
	if c.Next != nil && c.Next.Prefix == c.Old.Prefix {
		return nil
	}
	for _, topic := range m.Topics() {
		if c.Old.Protects(topic.Name) {
			return stored.Invalid(stored.ConfigName(c.Name, stored.KeyProtected),
				"a tenant with a protected topic can neither be deleted nor change its prefix "+
					"(first run kaasd tenant set %s --unset protected)", c.Name)
		}
	}
	return nil
}

// checkUsersKept rejects an edit that takes a user who can still log in out of its tenant. The
// tenant's admin may know the password, and would get in as an outsider or as another tenant.
func (m *Image) checkUsersKept(e stored.Edit, now int64) error {
	check := func(user, what, fix string) error {
		old, next := e.Old.OfUser(user), e.Next.OfUser(user)
		if old == nil || next != nil && next.Name == old.Name {
			return nil
		}
		return stored.Invalid(stored.ConfigName(old.Name, stored.KeyUsers), "%q would leave the tenant, but still has %s (%s)",
			kafka.TruncateName(user), what, fix)
	}
	for _, user := range m.ScramUsers() {
		if err := check(user, "a SCRAM credential", "delete the credential first, as kaasd tenant delete does"); err != nil {
			return err
		}
	}
	for _, token := range m.DelegationTokens() {
		if token.ExpiryTime < now {
			continue
		}
		if err := check(string(token.Owner), "a delegation token", "expire the token first, as kaasd tenant delete does"); err != nil {
			return err
		}
	}
	return nil
}

// checkPrefixKept rejects a change that gives up names with ALLOW rules. They would apply to the
// next owner of those names. DENY rules stay, because they guard the data that stays.
func (m *Image) checkPrefixKept(c stored.Change) error {
	if c.Old == nil || c.Old.Prefix == "" || c.Next.Owns(c.Old.Prefix) {
		return nil
	}
	for a := range m.acls.Within(c.Old.Prefix) {
		if a.Permission == kafka.PermissionAllow && !c.Next.Owns(a.Name) {
			return stored.Invalid(stored.ConfigName(c.Name, stored.KeyPrefix),
				"the tenant would give up %q, which still has ACLs such as %s (delete them first, as kaasd tenant delete does)", c.Old.Prefix, a)
		}
	}
	return nil
}
