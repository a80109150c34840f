package handlers

import (
	"iter"
	"math"
	"regexp"
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
)

// This file describes the broker configs kaasd.*.

// memberConfigs returns what a client without DescribeConfigs on the cluster may read of a broker
// resource: the keys and the status of its own tenant, and in a namespace also those of
// namespaceConfigs. Outside one it must name a key for a single broker, because a client that
// wants the broker's other configs needs the usual error.
func (c *call) memberConfigs(r configResource, keys []string) (entries []metadata.Entry, allowed bool) {
	own := c.memberOf(c.image, kafka.OpDescribeConfigs)
	if r.kind != configBroker || own == nil || c.h.checkBroker(r.name, true) != nil {
		return nil, false
	}
	allowed = r.name == "" || c.names != nil
	if c.names != nil {
		entries = c.namespaceConfigs(r)
	}
	if len(keys) == 0 {
		if r.name == "" {
			entries = append(entries, tenantEntries(own.AllConfigs())...)
		}
		return entries, allowed
	}
	keys = slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		name, _, _ := stored.SplitConfigName(key)
		return name != own.Name
	})
	return append(entries, c.namedTenantConfigs(keys)...), allowed || len(keys) > 0
}

// visibleInNamespace matches the broker configs that say how topics, groups and transactions
// behave. Streams, Connect and consoles read them. The others describe the operator's setup.
var visibleInNamespace = regexp.MustCompile(`^((compression|group|offsets?|producer|share|transaction|transactional)\.|` +
	`log\.(cleaner|cleanup|flush|index|message|preallocate|retention|roll|segment)|` +
	`(auto\.create\.topics|delete\.topic|unclean\.leader\.election|remote\.log\.storage\.system)\.enable$|` +
	`(broker\.id|broker\.rack|node\.id|process\.roles|default\.replication\.factor|num\.partitions|min\.insync\.replicas)$|` +
	`(fetch|message|socket\.request)\.max\.bytes$)`)

func (c *call) namespaceConfigs(r configResource) []metadata.Entry {
	entries := c.image.ClusterConfigs()
	if r.name != "" {
		entries = c.image.BrokerConfigs()
	}
	return slices.DeleteFunc(entries, func(e metadata.Entry) bool { return !visibleInNamespace.MatchString(e.Value.Name) })
}

// tenantConfigs returns the configs with the given keys, or all but the statuses.
func (c *call) tenantConfigs(keys []string) []metadata.Entry {
	if len(keys) == 0 {
		return tenantEntries(c.image.Tenants().Configs())
	}
	return c.namedTenantConfigs(keys)
}

func (c *call) namedTenantConfigs(keys []string) (entries []metadata.Entry) {
	tenants := c.image.Tenants()
	for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		if !stored.IsConfig(key) {
			continue
		}
		if config, set := tenants.Config(key); set {
			entries = append(entries, tenantEntry(config))
		}
		entries = append(entries, c.tenantFileConfig(key)...)
		if key == stored.SuperUsersConfig {
			v := metadata.Value{Name: key, Text: strings.Join(tenants.SuperUsers(), ";"), Source: metadata.FromDefault}
			entries = append(entries, metadata.Entry{Value: v, Property: &superUsersProperty})
		}
		if t := statusOwner(tenants, key); t != nil && c.h.TenantStatus != nil {
			status := c.withVisibleGroups(c.h.TenantStatus(t.Name))
			v := metadata.Value{Name: key, Text: status.Encode(), Source: metadata.FromDefault}
			entries = append(entries, metadata.Entry{Value: v, Property: &statusProperty})
		}
	}
	if len(keys) == 1 {
		entries = append(entries, c.declaredUserEntries(keys[0])...)
	}
	return entries
}

// declaredUserEntries returns the config stored.KeyDeclared, if key names it.
func (c *call) declaredUserEntries(key string) []metadata.Entry {
	tenants := c.image.Tenants()
	name, last, _ := stored.SplitConfigName(key)
	t := tenants.Get(name)
	if t == nil || last != stored.KeyDeclared {
		return nil
	}
	members := slices.DeleteFunc(c.h.declaredUsers(t.UserPatterns()...), func(user string) bool { return tenants.OfUser(user) != t })
	text := tenantplan.ListOf(members...).Visible(c.userFilter()).Encode()
	return []metadata.Entry{{Value: metadata.Value{Name: key, Text: text, Source: metadata.FromDefault}, Property: &declaredProperty}}
}

var declaredProperty = metadata.Property{Type: metadata.String, Doc: "the members in the credentials file and the settings, as JSON"}

var statusProperty = metadata.Property{Type: metadata.String, Doc: "the tenant's use of this broker against its limits, as JSON"}

var superUsersProperty = metadata.Property{Type: metadata.String, Doc: "the users in super.users, who are members of no tenant"}

// statusOwner returns the tenant whose status has a key, or nil.
func statusOwner(tenants *stored.Set, key string) *stored.Tenant {
	name, last, _ := stored.SplitConfigName(key)
	if last != stored.KeyStatus {
		return nil
	}
	return tenants.Get(name)
}

func tenantEntries(configs iter.Seq[stored.Config]) (entries []metadata.Entry) {
	for config := range configs {
		entries = append(entries, tenantEntry(config))
	}
	return entries
}

func tenantEntry(config stored.Config) metadata.Entry {
	p := &metadata.Property{Name: config.Name, Type: metadata.String, Dynamic: true, Doc: config.Key.Doc}
	if config.Key.IsList {
		p.Type = metadata.List
	}
	v := metadata.Value{Name: config.Name, Text: config.Value, Source: metadata.FromBrokerDefault}
	return metadata.Entry{Value: v, Property: p, Alterable: true, Synonyms: []metadata.Value{v}}
}

// tenantConfigsBytes estimates what the configs kaasd.* add to the description of a resource.
func (c *call) tenantConfigsBytes(r configResource, keys []string) (bytes int) {
	const perConfig, perTenant = 160, 2 << 10
	tenants := c.image.Tenants()
	if r.kind != configBroker || len(tenants.All()) == 0 || c.h.checkBroker(r.name, true) != nil {
		return 0
	}
	if !c.isAuthorized(kafka.OpDescribeConfigs, kafka.Cluster) {
		return perTenant // the response to a member is as small as any other
	}
	if len(keys) == 0 {
		return perTenant * len(tenants.All())
	}
	for _, key := range keys {
		bytes += perConfig
		if statusOwner(tenants, key) != nil {
			bytes += math.MaxInt16
		}
	}
	return min(bytes, (perTenant+math.MaxInt16)*len(tenants.All()))
}
