package tenantfile

import (
	"fmt"
	"maps"

	"kaasd/internal/tenant/stored"
)

// WithKeptKeys returns a file's entry with those keys of the stored tenant that a file leaves
// as they are if it omits them. old is nil for a new tenant.
func WithKeptKeys(old, entry *stored.Tenant) (*stored.Tenant, error) {
	if old == nil {
		return entry, nil
	}
	keys := entry.Declared()
	for _, key := range stored.Keys {
		_, isDeclared := keys[key.Name]
		value, isStored := old.Configs[key.Name]
		if key.KeptIfOmitted && isStored && !isDeclared {
			keys[key.Name] = value
		}
	}
	maps.DeleteFunc(keys, func(_, value string) bool { return value == "" })
	t, err := ParseChange(old, keys)
	if err != nil {
		return nil, fmt.Errorf("tenant %s keeps a key that the file omits: %w", old.Name, err)
	}
	return t, nil
}
