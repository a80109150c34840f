package handlers

import (
	"strings"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

// This file lets the admins of a tenant with self_service change its keys with stored.Key.ByAdmin.

// isSelfService reports whether an edit has to rely on the rights of a tenant's admin.
func (c *call) isSelfService(e configEdit) bool {
	if len(e.tenantOps) == 0 || auth.TenantOf(c.image, c.principal()) == nil {
		return false
	}
	if !c.isAuthorized(kafka.OpAlterConfigs, kafka.Cluster) {
		return true
	}
	// An ACL that allows a part of the keys must not take the others from an admin.
	return !c.isAuthorized(kafka.OpAlter, kafka.Cluster) && c.checkSelfService(c.image, e) == nil
}

func (c *call) authorizeSelfService(e configEdit) error {
	err := c.checkSelfService(c.image, e)
	if err != nil && c.catchUp() { // another broker may just have stored self_service
		err = c.checkSelfService(c.image, e)
	}
	if err != nil {
		c.logDenial(kafka.OpAlterConfigs, kafka.Cluster)
	}
	return err
}

// checkSelfService returns an error unless m lets the client make the whole edit as an admin.
// It reads only the client's own tenant, so the error reveals nothing about others.
func (c *call) checkSelfService(m *metadata.Image, e configEdit) error {
	t, err := c.administered(m, kafka.OpAlterConfigs)
	if err != nil {
		return err
	}
	if c.memberOf(m, kafka.OpAlter) == nil {
		return c.errNoPermission(kafka.OpAlter, kafka.Cluster)
	}
	isAllowed := !e.hasOtherOps && e.resource.name == ""
	hasTeamKey := false
	for _, op := range e.tenantOps {
		name, _, _ := stored.SplitConfigName(op.Name)
		key, _ := stored.KeyOf(op.Name)
		// Tools that read all configs write them back.
		current, isSet := t.Configs[key.Name]
		isUnchanged := isSet && op.ConfigOperation == configSet && op.Value != nil && *op.Value == current
		mayName := key.ByAdmin || isUnchanged
		isAllowed = isAllowed && name == t.Name && mayName
		hasTeamKey = hasTeamKey || key.ByAdmin
	}
	switch {
	case !hasTeamKey:
		return c.errNoPermission(kafka.OpAlterConfigs, kafka.Cluster)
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

// planSelfService adds an admin's edit to the draft. It leaves all other broker configs alone,
// although AlterConfigs resets those that a request omits.
func (c *call) planSelfService(d *metadata.Draft, e configEdit) (configChange, error) {
	// The operator may have withdrawn the right since the request took its image.
	if err := c.checkSelfService(&d.Image, e); err != nil {
		return configChange{}, err
	}
	values, err := tenantValues(d.Tenants(), e.tenantOps)
	if err != nil {
		return configChange{}, err
	}
	edit, changes, err := c.h.editTenants(&d.Image, values, c.now, nil)
	if err != nil {
		return configChange{}, err
	}
	return configChange{resource: e.resource, tenants: edit}, d.Add(changes...)
}
