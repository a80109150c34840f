package metadata

import (
	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/tenant/stored"
)

// TenantDraft is a Draft in which a tenant's admin changes that tenant's ACLs and credentials.
// It bounds them by limit.TenantPart. What the operator has stored for the tenant counts too.
type TenantDraft struct {
	draft  *Draft
	tenant *stored.Tenant
	// others holds the bytes of each budget that are not the tenant's, once they are counted.
	// The admin's changes do not alter them.
	others map[entryKind]int
}

// For returns a view of d for the changes of an admin of t.
func (d *Draft) For(t *stored.Tenant) *TenantDraft {
	return &TenantDraft{draft: d, tenant: t, others: map[entryKind]int{}}
}

// Add is Draft.Add, but also returns PolicyViolation if the tenant would exceed its part of a
// budget. The caller must have checked that the changes are the tenant's.
func (d *TenantDraft) Add(changes ...Change) error {
	more, err := d.draft.growthOf(changes)
	if err != nil {
		return err
	}
	for kind, what := range map[entryKind]string{aclEntries: "ACLs", scramEntries: "SCRAM credentials"} {
		budget, total := d.draft.opts.budget(kind), d.draft.usage[kind]
		allWouldFit := int64(total+more[kind]) <= limit.TenantPart(int64(budget), int64(total))
		if more[kind] <= 0 || allWouldFit {
			continue
		}
		if _, counted := d.others[kind]; !counted {
			d.others[kind] = total - d.held(kind)
		}
		if err := d.draft.checkTenantPart(d.tenant, what, kind, total-d.others[kind], more[kind]); err != nil {
			return err
		}
	}
	return d.draft.Add(changes...)
}

// held returns the bytes of the tenant's ACLs or SCRAM credentials.
func (d *TenantDraft) held(kind entryKind) (bytes int) {
	m := &d.draft.Image
	if kind == aclEntries {
		for a := range m.acls.Within(d.tenant.Prefix) {
			if auth.BelongsTo(d.tenant, a) {
				bytes += newStoredACL(a).bytes()
			}
		}
		return bytes
	}
	for key := range m.scrams.all() {
		if m.tenants.OfUser(key.user) == d.tenant {
			bytes += m.scramBytes(key)
		}
	}
	return bytes
}

// checkTenantPart returns an error unless t, which holds held bytes of a budget, may add more.
func (m *Image) checkTenantPart(t *stored.Tenant, what string, kind entryKind, held, more int) error {
	allowed := limit.TenantPart(int64(m.opts.budget(kind)), int64(m.usage[kind]-held))
	if int64(held+more) <= allowed {
		return nil
	}
	return kafka.Errorf(kafka.PolicyViolation,
		"the %s of tenant %q take %d bytes and need %d more, but a tenant may store %d (each takes %d plus its names): "+
			"delete some, or ask the operator", what, t.Name, held, more, allowed, entryOverhead[kind])
}
