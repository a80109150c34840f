package tenantconfig

import (
	"time"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

// This file changes the broker configs kaasd.*, which define the stored tenants and the
// stored broker total.

// Request is what a client does to the configs kaasd.* of one broker resource.
type Request struct {
	Broker      string // the ID, or "" for all brokers
	Ops         []Op
	HasOtherOps bool // on configs that do not begin with kaasd.
	// Values returns the new value of each config, or nil to delete it.
	Values func(*stored.Set) (map[string]*string, error)
}

// Op is one operation on a config.
type Op struct {
	Name  string
	Value *string // nil unless the operation is a SET
}

// Plan validates the request of a client with AlterConfigs on the cluster, and returns the changes
// that store it in m.
func (s *Service) Plan(c Client, m *metadata.Image, req Request, now time.Time) (stored.Edit, []metadata.Change, error) {
	if len(req.Ops) == 0 {
		return stored.Edit{}, nil, nil
	}
	values, err := req.Values(m.Tenants())
	if err != nil {
		return stored.Edit{}, nil, err
	}
	if req.Broker != "" {
		// Tools that read all configs of a broker write them back, so unchanged ones are accepted.
		if edit, err := m.Tenants().Edit(values); err != nil || !edit.IsEmpty() {
			return stored.Edit{}, nil, stored.Invalid(kafka.TruncateName(req.Ops[0].Name),
				"configs that begin with %q apply to all brokers (use --entity-default instead of a broker ID)", stored.ConfigPrefix)
		}
	}
	edit, changes, err := s.edit(m, values, now, c.authorizeTenantEdit)
	if err != nil {
		return stored.Edit{}, nil, err
	}
	if t := edit.Next.OfUser(c.Principal.Name); t != nil && t.Names != nil {
		return stored.Edit{}, nil, stored.Invalid(stored.ConfigName(t.Name, stored.KeyUsers),
			"this would put %s itself into the namespace, where it could not undo the change (use another login)", c.Principal)
	}
	return edit, changes, nil
}

// edit validates new values for the tenants of m, and returns the changes that store them.
// authorize is nil if the caller's rights are checked already. It runs before the checks whose
// errors name users, ACLs or pools.
func (s *Service) edit(m *metadata.Image, values map[string]*string, now time.Time,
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
		if err := s.checkTenantSettings(change); err != nil {
			return stored.Edit{}, nil, err
		}
	}
	changes, err := m.PlanTenants(edit, now.UnixMilli())
	return edit, changes, err
}

// authorizeTenantEdit requires Alter on the cluster for the keys that grant access.
func (c Client) authorizeTenantEdit(edit stored.Edit) error {
	for _, change := range edit.Changes {
		if key := stored.ChangedAccess(change.Old, change.Next); key != "" && !c.IsAuthorized(kafka.OpAlter, kafka.Cluster) {
			c.LogDenial(kafka.OpAlter, kafka.Cluster)
			return kafka.Errorf(kafka.ClusterAuthorizationFailed, "%s grants access, so changing it needs Alter on the cluster, which %s does not have",
				stored.ConfigName(change.Name, key), c.Principal)
		}
	}
	return nil
}

// checkTenantSettings applies the rules that depend on this broker's settings and files.
func (s *Service) checkTenantSettings(change stored.Change) error {
	if change.Next == nil {
		return s.checkUndeclared(change.Old)
	}
	if change.Old == nil && s.broker.HasPool(change.Name) {
		return stored.Invalid(stored.ConfigName(change.Name, stored.KeyUsers),
			"the quota policy file has a pool named %q (choose another name, or remove that pool first)", change.Name)
	}
	if !auth.IsNamed(s.broker.Authorizer()) && change.Next.NeedsAuthorizer() {
		return stored.Invalid(stored.ConfigName(change.Name, change.Next.KeyForAuthorizer()),
			"this needs an authorizer, because without a named one every client could use the tenant's topics (set authorizer.class.name on all brokers)")
	}
	return nil
}

// AuditEdit logs a stored edit. fields say who has made it.
func (s *Service) AuditEdit(e stored.Edit, fields []zap.Field) {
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
		s.audit.Info(what, append(fields, zap.String("tenant", change.Name),
			zap.Any("old", configsOf(change.Old)), zap.Any("new", configsOf(change.Next)))...)
		if warning := change.Next.RetentionWarning(); warning != "" && warning != change.Old.RetentionWarning() {
			s.audit.Warn("a tenant's total_retention is too close to its max_storage",
				zap.String("tenant", change.Name), zap.String("reason", warning))
		}
	}
	if e.ChangesTotal() {
		s.audit.Info("broker total changed", append(fields, zap.Any("old", e.Old.Total().Configs), zap.Any("new", e.Next.Total().Configs))...)
	}
}
