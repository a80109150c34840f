package handlers

import (
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

// This file changes the broker configs kaasd.*, which define the stored tenants and the
// stored broker total.

// configOp is one operation on a config.
type configOp = message.IncrementalAlterConfigsConfig

// splitTenantOps separates the operations on kaasd.* broker configs from the others.
func (r configResource) splitTenantOps(ops []configOp) (tenantOps, others []configOp) {
	for _, op := range ops {
		if r.kind == configBroker && stored.IsConfig(op.Name) {
			tenantOps = append(tenantOps, op)
		} else {
			others = append(others, op)
		}
	}
	return tenantOps, others
}

// planTenants validates the operations on the stored tenants of m, and returns their changes.
func (c *call) planTenants(m *metadata.Image, r configResource, ops []configOp) (stored.Edit, []metadata.Change, error) {
	if len(ops) == 0 {
		return stored.Edit{}, nil, nil
	}
	values, err := tenantValues(m.Tenants(), ops)
	if err != nil {
		return stored.Edit{}, nil, err
	}
	if r.name != "" {
		// Tools that read all configs of a broker write them back, so unchanged ones are accepted.
		if edit, err := m.Tenants().Edit(values); err != nil || !edit.IsEmpty() {
			return stored.Edit{}, nil, stored.Invalid(kafka.TruncateName(ops[0].Name),
				"configs that begin with %q apply to all brokers (use --entity-default instead of a broker ID)", stored.ConfigPrefix)
		}
	}
	edit, changes, err := c.h.editTenants(m, values, c.now, c.authorizeTenantEdit)
	if err != nil {
		return stored.Edit{}, nil, err
	}
	if t := edit.Next.OfUser(c.principal().Name); t != nil && t.Names != nil {
		return stored.Edit{}, nil, stored.Invalid(stored.ConfigName(t.Name, stored.KeyUsers),
			"this would put %s itself into the namespace, where it could not undo the change (use another login)", c.principal())
	}
	return edit, changes, nil
}

// editTenants validates new values for the tenants of m, and returns the changes that store them.
// authorize is nil if the caller's rights are checked already. It runs before the checks whose
// errors name users, ACLs or pools.
func (h *Handlers) editTenants(m *metadata.Image, values map[string]*string, now time.Time,
	authorize func(stored.Edit) error,
) (stored.Edit, []metadata.Change, error) {
	edit, err := m.Tenants().Edit(values)
	if err == nil && authorize != nil {
		err = authorize(edit)
	}
	if err != nil {
		return stored.Edit{}, nil, err
	}
	for _, change := range edit.Changes {
		if err := h.checkTenantSettings(change); err != nil {
			return stored.Edit{}, nil, err
		}
	}
	changes, err := m.PlanTenants(edit, now.UnixMilli())
	return edit, changes, err
}

// tenantValues returns the new value of each config, or nil to delete it.
func tenantValues(tenants *stored.Set, ops []configOp) (map[string]*string, error) {
	values := make(map[string]*string, len(ops))
	for _, op := range ops {
		if _, seen := values[op.Name]; seen {
			return nil, errRepeatedConfig(op.Name)
		}
		if op.ConfigOperation == configDelete {
			values[op.Name] = nil
			continue
		}
		if err := checkConfigOp(op); err != nil {
			return nil, err
		}
		if op.ConfigOperation == configSet {
			values[op.Name] = op.Value
			continue
		}
		if key, known := stored.KeyOf(op.Name); known && !key.IsList {
			return nil, errNotList(op.Name)
		}
		current, _ := tenants.Config(op.Name)
		op.Value = new(strings.Join(stored.SplitList(*op.Value), ","))
		values[op.Name] = new(changeList(current.Value, op))
	}
	return values, nil
}

// authorizeTenantEdit requires Alter on the cluster for the keys that grant access.
func (c *call) authorizeTenantEdit(edit stored.Edit) error {
	for _, change := range edit.Changes {
		if key := stored.ChangedAccess(change.Old, change.Next); key != "" && !c.isAuthorized(kafka.OpAlter, kafka.Cluster) {
			c.logDenial(kafka.OpAlter, kafka.Cluster)
			return kafka.Errorf(kafka.ClusterAuthorizationFailed, "%s grants access, so changing it needs Alter on the cluster, which %s does not have",
				stored.ConfigName(change.Name, key), c.principal())
		}
	}
	return nil
}

// checkTenantSettings applies the rules that depend on this broker's settings and files.
func (h *Handlers) checkTenantSettings(change stored.Change) error {
	if change.Next == nil {
		return h.checkUndeclared(change.Old)
	}
	if change.Old == nil && h.FilePolicy != nil && h.FilePolicy().HasPool(change.Name) {
		return stored.Invalid(stored.ConfigName(change.Name, stored.KeyUsers),
			"the quota policy file has a pool named %q (choose another name, or remove that pool first)", change.Name)
	}
	if _, allowsAll := h.Authorizer.(auth.AllowAll); allowsAll && change.Next.NeedsAuthorizer() {
		return stored.Invalid(stored.ConfigName(change.Name, change.Next.KeyForAuthorizer()),
			"this needs an authorizer, because without one every client may do everything (set authorizer.class.name on all brokers)")
	}
	return nil
}

// auditTenants logs a stored edit.
func (c *call) auditTenants(e stored.Edit) {
	// The field "tenant" of a member's line would name the wrong one.
	fields := slices.Clip(slices.DeleteFunc(c.logFields(), func(f zap.Field) bool { return f.Key == "tenant" }))
	c.h.auditTenantEdit(e, fields)
}

func (h *Handlers) auditTenantEdit(e stored.Edit, fields []zap.Field) {
	configsOf := func(t *stored.Tenant) map[string]string {
		if t == nil {
			return nil
		}
		return t.Configs
	}
	for _, change := range e.Changes {
		what := "tenant changed"
		switch {
		case change.Old == nil:
			what = "tenant created"
		case change.Next == nil:
			what = "tenant deleted"
		}
		h.audit.Info(what, append(fields, zap.String("tenant", change.Name),
			zap.Any("old", configsOf(change.Old)), zap.Any("new", configsOf(change.Next)))...)
		if warning := change.Next.RetentionWarning(); warning != "" && warning != change.Old.RetentionWarning() {
			h.audit.Warn("a tenant's total_retention is too close to its max_storage",
				zap.String("tenant", change.Name), zap.String("reason", warning))
		}
	}
	if e.ChangesTotal() {
		h.audit.Info("broker total changed", append(fields, zap.Any("old", e.Old.Total().Configs), zap.Any("new", e.Next.Total().Configs))...)
	}
}
