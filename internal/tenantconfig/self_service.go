package tenantconfig

import (
	"strings"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

// This file lets the admins of a tenant with self_service change its keys with stored.Key.ByAdmin.

// IsSelfService reports whether a request has to rely on the rights of a tenant's admin.
func (c Client) IsSelfService(req Request) bool {
	if len(req.Ops) == 0 || auth.TenantOf(c.Image, c.Principal) == nil {
		return false
	}
	if !c.IsAuthorized(kafka.OpAlterConfigs, kafka.Cluster) {
		return true
	}
	// An ACL that allows a part of the keys must not take the others from an admin.
	return !c.IsAuthorized(kafka.OpAlter, kafka.Cluster) && c.CheckSelfService(c.Image, req) == nil
}

// CheckSelfService returns an error unless m lets the client make the whole edit as an admin.
// It reads only the client's own tenant, so the error reveals nothing about others.
func (c Client) CheckSelfService(m *metadata.Image, req Request) error {
	t, err := c.Administered(m, kafka.OpAlterConfigs)
	if err != nil {
		return err
	}
	if c.MemberOf(m, kafka.OpAlter) == nil {
		return c.NoPermission(kafka.OpAlter, kafka.Cluster)
	}
	isAllowed := !req.HasOtherOps && req.Broker == ""
	hasTeamKey := false
	for _, op := range req.Ops {
		name, _, _ := stored.SplitConfigName(op.Name)
		key, _ := stored.KeyOf(op.Name)
		// Tools that read all configs write them back.
		current, isSet := t.Configs[key.Name]
		isUnchanged := isSet && op.Value != nil && *op.Value == current
		mayName := key.ByAdmin || isUnchanged
		isAllowed = isAllowed && name == t.Name && mayName
		hasTeamKey = hasTeamKey || key.ByAdmin
	}
	switch {
	case !hasTeamKey:
		return c.NoPermission(kafka.OpAlterConfigs, kafka.Cluster)
	case !isAllowed:
		return kafka.Errorf(kafka.ClusterAuthorizationFailed,
			"an admin of tenant %q can change only these keys of it, and only for all brokers: %s (nothing was changed)",
			t.Name, teamKeyNames())
	case !t.SelfService:
		return kafka.Errorf(kafka.ClusterAuthorizationFailed,
			"the admins of tenant %q cannot change its keys without self_service "+
				"(ask the operator to run kaasd tenant set %[1]s --self-service)", t.Name)
	}
	return nil
}

func teamKeyNames() string {
	var names []string
	for _, key := range stored.Keys {
		if key.ByAdmin {
			names = append(names, key.Name)
		}
	}
	return strings.Join(names, ", ")
}

// PlanSelfService is Plan for the request of an admin.
func (s *Service) PlanSelfService(c Client, m *metadata.Image, req Request, now time.Time) (stored.Edit, []metadata.Change, error) {
	// The operator may have withdrawn the right since the request took its image.
	if err := c.CheckSelfService(m, req); err != nil {
		return stored.Edit{}, nil, err
	}
	values, err := req.Values(m.Tenants())
	if err != nil {
		return stored.Edit{}, nil, err
	}
	return s.edit(m, values, now, nil)
}
