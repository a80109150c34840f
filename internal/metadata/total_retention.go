package metadata

import "kaasd/internal/tenant/stored"

// TotalRetention returns the total retention of a stored tenant, or the broker's for an empty name.
// If there is one, it also returns its topics, including the exempt ones.
func (m *Image) TotalRetention(tenant string) (stored.TopicTotal, []*Topic) {
	if tenant == "" && m.opts.TotalRetention > 0 {
		return stored.TopicTotal{Bytes: m.opts.TotalRetention}, m.topics
	}
	t := m.tenants.Get(tenant)
	if t == nil || t.TotalRetention == 0 {
		return stored.TopicTotal{}, nil
	}
	return stored.TopicTotal{Tenant: t.Name, Bytes: t.TotalRetention, Observed: t.Observe}, TopicsWithin(m.topics, t.Prefix)
}

// TotalOf returns the total retention of a topic's tenant or broker.
func (m *Image) TotalOf(t *Topic) stored.TopicTotal {
	total, _ := m.TotalRetention(m.tenants.OwnerOf(t.Name))
	total.ExemptBy = t.Settings.ExemptBy
	return total
}

// checkNoBrokerRetention rejects a tenant on a broker that has its own total retention. That total
// would catch the tenant's topics while it is pending, and after its deletion.
func (m *Image) checkNoBrokerRetention(c stored.Change) error {
	if m.opts.TotalRetention == 0 {
		return nil
	}
	return stored.Invalid(stored.ConfigName(c.Name, stored.KeyUsers),
		"a broker with %s cannot have tenants (remove that setting, and give each tenant a %s)",
		stored.TotalRetentionSetting, stored.KeyTotalRetention)
}
