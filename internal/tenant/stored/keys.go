package stored

import "strings"

// The beginnings of config names.
const (
	ConfigPrefix = "kaasd."
	TenantPrefix = ConfigPrefix + "tenant." // followed by a name, a dot and a key
	TotalPrefix  = ConfigPrefix + "broker." // followed by a key
)

// SuperUsersConfig is a read-only config of each broker, returned only when asked for by
// name. It lists the users that no pattern makes members, separated by semicolons.
const SuperUsersConfig = ConfigPrefix + "super.users"

// OwnerConfig is a read-only config of a topic, returned only when asked for by name. Its value is
// tenant:NAME, pool:NAME or user:NAME.
const OwnerConfig = ConfigPrefix + "owner"

// The keys that are not limits.
const (
	KeyUsers     = "users"
	KeyAdmins    = "admins"
	KeyPrefix    = "prefix"
	KeyAccess    = "access"
	KeyNamespace = "namespace"
	// KeyStatus is read-only, and not among Keys. Its value is a Status.
	KeyStatus = "status"
)

// The values of KeyAccess.
const (
	AccessFull = "full"
	AccessACL  = "acl"
)

// Key describes one config of a tenant or of the broker total.
type Key struct {
	Name   string
	Doc    string
	IsList bool
}

// Keys lists the keys of a tenant, in the order in which to show them.
var Keys = []Key{
	{KeyUsers, "members: user names, and prefixes that end in *", true},
	{KeyAdmins, "members who manage the tenant's credentials, quotas and ACLs", true},
	{KeyPrefix, "beginning of the topics, groups and transactional IDs that the tenant owns", false},
	{KeyAccess, "full lets members use the tenant's names without ACLs; acl does not", false},
	{KeyNamespace, "true hides the prefix from members, who then see a cluster of their own", false},
	{"produce", "bytes per second that all members together may produce", false},
	{"fetch", "bytes per second that all members together may fetch", false},
	{"burst", "how much unused rate the tenant may save up, such as 10s", false},
	{"request", "request time of all members together, in percent of one thread", false},
	{"weight", "the tenant's share of the broker total, relative to other tenants", false},
	{"mode", "enforce applies the limits; observe only counts what exceeds them", false},
	{"max_storage", "maximum size of the tenant's topics", false},
	{"max_partitions", "maximum number of partitions", false},
	{"max_groups", "maximum number of groups", false},
	{"max_transactional_ids", "maximum number of transactional IDs", false},
	{"max_connections", "maximum number of connections to one broker", false},
}

// TotalKeys lists the keys of the broker total.
var TotalKeys = []Key{
	{"produce", "bytes per second that all tenants together may produce to one broker", false},
	{"fetch", "bytes per second that all tenants together may fetch from one broker", false},
	{"mode", "enforce applies the broker total; observe only counts what exceeds it", false},
}

// ConfigName returns the name of the broker config for a tenant's key.
func ConfigName(tenant, key string) string { return TenantPrefix + tenant + "." + key }

// SplitConfigName reverses ConfigName. It validates neither part.
func SplitConfigName(config string) (tenant, key string, ok bool) {
	rest, ok := strings.CutPrefix(config, TenantPrefix)
	dot := strings.LastIndexByte(rest, '.')
	if !ok || dot < 0 {
		return "", "", false
	}
	return rest[:dot], rest[dot+1:], true
}

// FindKey returns the key with a name.
func FindKey(keys []Key, name string) (Key, bool) {
	for _, k := range keys {
		if k.Name == name {
			return k, true
		}
	}
	return Key{}, false
}
