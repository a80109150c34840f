package tenantfile

import (
	"errors"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// ParseTenant is stored.Parse with errors for the command line, which name the bare key.
func ParseTenant(name string, keys map[string]string) (*stored.Tenant, error) {
	if err := stored.CheckName(name); err != nil {
		return nil, err
	}
	t, err := stored.Parse(name, keys)
	if err != nil {
		return nil, errors.New(strings.ReplaceAll(kafka.MessageOf(err), stored.ConfigName(name, ""), ""))
	}
	return t, nil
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
