package metadata

import "kaasd/internal/tenant/stored"

// TenantSet replaces the keys of a stored tenant. Empty Configs delete it. New changes go
// through Draft.SetTenants, which also checks them against the rest of the image.
type TenantSet struct {
	Name    string            `json:"name"`
	Configs map[string]string `json:"configs"`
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
	d.tenants = d.tenants.With(c.Name, t)
	return nil
}

// parse returns nil for a deletion.
func (c TenantSet) parse() (*stored.Tenant, error) {
	if len(c.Configs) == 0 {
		return nil, nil
	}
	return stored.Parse(c.Name, c.Configs)
}

func (c BrokerTotalSet) apply(d *Draft) error {
	total, err := stored.ParseTotal(c.Configs)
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
		changes = append(changes, TenantSet{Name: t.Name, Configs: t.Configs})
	}
	if total := m.tenants.Total().Configs; len(total) > 0 {
		changes = append(changes, BrokerTotalSet{Configs: total})
	}
	return changes
}
