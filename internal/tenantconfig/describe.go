package tenantconfig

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

// MemberConfigs returns what a client without DescribeConfigs on the cluster may read of a broker
// resource: the keys and the status of its own tenant, and in a namespace also those of
// namespaceConfigs. Outside one it must name a key for a single broker, because a client that
// wants the broker's other configs needs the usual error.
func (s *Service) MemberConfigs(c Client, broker string, keys []string) (entries []metadata.Entry, allowed bool) {
	own := c.MemberOf(c.Image, kafka.OpDescribeConfigs)
	if own == nil {
		return nil, false
	}
	allowed = broker == "" || c.Names != nil
	if c.Names != nil {
		entries = c.namespaceConfigs(broker)
	}
	if len(keys) == 0 {
		if broker == "" {
			entries = append(entries, tenantEntries(own.AllConfigs())...)
		}
		return entries, allowed
	}
	keys = slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		name, _, _ := stored.SplitConfigName(key)
		return name != own.Name
	})
	return append(entries, s.namedConfigs(c, keys)...), allowed || len(keys) > 0
}

// visibleInNamespace matches the broker configs that say how topics, groups and transactions
// behave. Streams, Connect and consoles read them. The others describe the operator's setup.
var visibleInNamespace = regexp.MustCompile(`^((compression|group|offsets?|producer|share|transaction|transactional)\.|` +
	`log\.(cleaner|cleanup|flush|index|message|preallocate|retention|roll|segment)|` +
	`(auto\.create\.topics|delete\.topic|unclean\.leader\.election|remote\.log\.storage\.system)\.enable$|` +
	`(broker\.id|broker\.rack|node\.id|process\.roles|default\.replication\.factor|num\.partitions|min\.insync\.replicas)$|` +
	`(fetch|message|socket\.request)\.max\.bytes$)`)

func (c Client) namespaceConfigs(broker string) []metadata.Entry {
	entries := c.Image.ClusterConfigs()
	if broker != "" {
		entries = c.Image.BrokerConfigs()
	}
	return slices.DeleteFunc(entries, func(e metadata.Entry) bool { return !visibleInNamespace.MatchString(e.Value.Name) })
}

// Configs returns the configs with the given keys, or all but the statuses.
func (s *Service) Configs(c Client, keys []string) []metadata.Entry {
	if len(keys) == 0 {
		return tenantEntries(c.Image.Tenants().Configs())
	}
	return s.namedConfigs(c, keys)
}

func (s *Service) namedConfigs(c Client, keys []string) (entries []metadata.Entry) {
	tenants := c.Image.Tenants()
	for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		if !stored.IsConfig(key) {
			continue
		}
		if config, set := tenants.Config(key); set {
			entries = append(entries, tenantEntry(config))
		}
		entries = append(entries, s.fileConfig(c, key)...)
		if key == stored.SuperUsersConfig {
			v := metadata.Value{Name: key, Text: strings.Join(tenants.SuperUsers(), ";"), Source: metadata.FromDefault}
			entries = append(entries, metadata.Entry{Value: v, Property: &superUsersProperty})
		}
		if t := statusOwner(tenants, key); t != nil {
			status := c.withVisibleGroups(s.broker.Status(t.Name))
			v := metadata.Value{Name: key, Text: status.Encode(), Source: metadata.FromDefault}
			entries = append(entries, metadata.Entry{Value: v, Property: &statusProperty})
		}
	}
	if len(keys) == 1 {
		entries = append(entries, s.declaredUserEntries(c, keys[0])...)
	}
	return entries
}

// declaredUserEntries returns the config stored.KeyDeclared, if key names it.
func (s *Service) declaredUserEntries(c Client, key string) []metadata.Entry {
	tenants := c.Image.Tenants()
	name, last, _ := stored.SplitConfigName(key)
	t := tenants.Get(name)
	if t == nil || last != stored.KeyDeclared {
		return nil
	}
	members := slices.DeleteFunc(s.broker.DeclaredUsers(t.UserPatterns()...), func(user string) bool { return tenants.OfUser(user) != t })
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

// ConfigsBytes estimates what the configs kaasd.* add to the description of a broker.
func (c Client) ConfigsBytes(keys []string) (bytes int) {
	const perConfig, perTenant = 160, 2 << 10
	tenants := c.Image.Tenants()
	if len(tenants.All()) == 0 {
		return 0
	}
	if !c.IsAuthorized(kafka.OpDescribeConfigs, kafka.Cluster) {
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

// withVisibleGroups keeps the groups of a status that the client may describe, under its names for them.
func (c Client) withVisibleGroups(status stored.Status) stored.Status {
	status.ShareGroups = slices.DeleteFunc(status.ShareGroups, func(g stored.ShareGroupStatus) bool {
		return !c.IsAuthorized(kafka.OpDescribe, kafka.GroupResource(g.Group))
	})
	for i, g := range status.ShareGroups {
		status.ShareGroups[i].Group = c.Names.Local(kafka.GroupResource(g.Group))
	}
	return status
}
