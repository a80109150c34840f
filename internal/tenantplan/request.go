package tenantplan

import (
	"maps"
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// Config is the read-only broker config whose value is an encoded Plan. The other config names of
// the same DescribeConfigs request describe the change; see Request.Keys.
const Config = stored.ConfigPrefix + "plan"

const cleanupKey = Config + ".cleanup"

// Cleanup is what is removed before a tenant is deleted.
type Cleanup string

// The values of Cleanup. The empty one removes nothing, as with kafka-configs.sh.
const (
	CleanAccess Cleanup = "access" // credentials, tokens, quotas, group configs and ALLOW rules
	CleanData   Cleanup = "data"   // also topics, groups, transactional IDs and their DENY rules
)

// Request is a proposed change.
type Request struct {
	Configs map[string]*string `json:"configs"` // nil deletes a config
	Cleanup Cleanup            `json:"cleanup,omitempty"`
}

// Keys returns the config names that ask for the plan: Config, and NAME=VALUE for each config. An
// empty value deletes it. One name could not hold a change of many tenants.
func (r Request) Keys() []string {
	keys := []string{Config}
	if r.Cleanup != "" {
		keys = append(keys, cleanupKey+"="+string(r.Cleanup))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Configs)) {
		key := name + "="
		if value := r.Configs[name]; value != nil {
			key += *value
		}
		keys = append(keys, key)
	}
	return keys
}

// ParseRequest reverses Keys. Its error is InvalidRequest.
func ParseRequest(keys []string) (Request, error) {
	r := Request{Configs: map[string]*string{}}
	for _, key := range keys {
		name, value, hasValue := strings.Cut(key, "=")
		_, isRepeated := r.Configs[name]
		isCleanup := Cleanup(value) == CleanAccess || Cleanup(value) == CleanData
		switch {
		case key == Config:
		case name == cleanupKey && isCleanup && r.Cleanup == "":
			r.Cleanup = Cleanup(value)
		case !hasValue || isRepeated || !strings.HasPrefix(name, stored.TenantPrefix):
			return Request{}, kafka.Errorf(kafka.InvalidRequest,
				"cannot plan %q (expected %sNAME.KEY=VALUE or %s=%s|%s, each at most once)",
				kafka.TruncateName(key), stored.TenantPrefix, cleanupKey, CleanAccess, CleanData)
		case value == "":
			r.Configs[name] = nil
		default:
			r.Configs[name] = &value
		}
	}
	return r, nil
}
