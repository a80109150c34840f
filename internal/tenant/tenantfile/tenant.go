package tenantfile

import (
	"errors"

	"kaasd/internal/tenant/stored"
)

// ParseTenant is stored.Parse with errors for the command line, which name the bare key.
func ParseTenant(name string, keys map[string]string) (*stored.Tenant, error) {
	if err := stored.CheckName(name); err != nil {
		return nil, err
	}
	return withBareKey(stored.Parse(name, keys))
}

// ParseChange is ParseTenant for new keys of a stored tenant. It accepts the values that stay.
func ParseChange(old *stored.Tenant, keys map[string]string) (*stored.Tenant, error) {
	return withBareKey(stored.ParseChange(old.Name, old.Configs, keys))
}

func withBareKey(t *stored.Tenant, err error) (*stored.Tenant, error) {
	if invalid, ok := errors.AsType[*stored.KeyError](err); ok {
		return nil, invalid
	}
	return t, err
}

// WithDefaults adds the keys that a tenant gets from its name. An empty value turns a default off.
func WithDefaults(name string, keys map[string]string) (*stored.Tenant, error) {
	all := map[string]string{stored.KeyUsers: name + "," + name + ".*", stored.KeyPrefix: name + "."}
	for key, value := range keys {
		all[key] = value
		if value == "" && key == stored.KeyPrefix { // an empty limit is a mistake, and must not lift the limit
			delete(all, key)
		}
	}
	t, err := ParseTenant(name, all)
	_, hasAdmins := keys[stored.KeyAdmins]
	if err != nil || hasAdmins || t.Prefix == "" || !t.HasUser(name) {
		return t, err
	}
	all[stored.KeyAdmins] = name
	return ParseTenant(name, all)
}
