package metadata

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// GroupConfigsSet replaces all overrides of a group ID. The group need not exist,
// and its configs outlive it.
type GroupConfigsSet struct {
	Group   string            `json:"group"`
	Configs map[string]string `json:"configs"`
}

// configuredGroup is a group ID that has overrides.
type configuredGroup struct {
	overrides map[string]string
	config    *GroupConfig
	owner     tenant.Owner // stored among the configs, as a topic's Origin is
}

func (GroupConfigsSet) kind() string { return "GroupConfigsSet" }

func (c GroupConfigsSet) apply(d *Draft) error {
	if err := checkKnown(GroupProperty, c.Configs); err != nil {
		return err
	}
	d.charge(c)
	origin, overrides := splitOrigin(c.Configs)
	d.putGroup(c.Group, overrides, origin.Creator)
	return nil
}

func (d *Draft) putGroup(name string, overrides map[string]string, owner tenant.Owner) {
	if len(overrides) == 0 {
		d.groups.remove(name)
		d.groupNames = d.groupNames.Without(name)
		return
	}
	d.groupNames = d.groupNames.With(name)
	d.groups.put(name, configuredGroup{overrides, d.resolveGroup(overrides), owner})
}

func (c GroupConfigsSet) growth(m *Image) (entryKind, int) {
	_, overrides := splitOrigin(c.Configs)
	return groupEntries, int(GroupConfigBytes(c.Group, overrides) - GroupConfigBytes(c.Group, m.GroupOverrides(c.Group)))
}

// GroupConfigBytes returns the estimated memory of a group ID's overrides.
func GroupConfigBytes(group string, overrides map[string]string) int64 {
	if len(overrides) == 0 {
		return 0
	}
	const stringHeader = 16 // for each item of a parsed list
	n := entryOverhead[groupEntries] + len(group)
	for name, value := range overrides {
		n += len(name) + len(value) + stringHeader*strings.Count(value, ",")
	}
	return int64(n)
}

// checkNew applies the broker's bounds, which can change between restarts.
func (c GroupConfigsSet) checkNew(m *Image) error {
	for _, k := range groupKeys {
		text, set := c.Configs[k.Name]
		switch lowest, highest := m.groupBounds(&k); {
		case !set:
		case parseLong(text) < lowest:
			return kafka.Errorf(kafka.InvalidConfig, "%s=%s must be at least %d (%s)", k.Name, text, lowest, k.boundName("min"))
		case parseLong(text) > highest:
			return kafka.Errorf(kafka.InvalidConfig, "%s=%s must be at most %d (%s)", k.Name, text, highest, k.boundName("max"))
		}
	}
	return m.checkHeartbeats("", c.Configs)
}

// CheckGroupProperties checks the static group.* defaults against each other.
func CheckGroupProperties(properties map[string]string) error {
	return (&Image{opts: &Options{Properties: properties}}).checkHeartbeats("group.", nil)
}

// checkHeartbeats checks that sessions outlast the heartbeat interval. Errors put
// prefix before the config names.
func (m *Image) checkHeartbeats(prefix string, configs map[string]string) error {
	values := m.groupValues(configs)
	for _, groupType := range []string{"consumer", "share", "streams"} {
		interval, timeout := groupType+".heartbeat.interval.ms", groupType+".session.timeout.ms"
		if parseLong(values[interval]) >= parseLong(values[timeout]) {
			return kafka.Errorf(kafka.InvalidConfig, "%s=%s must be less than %s=%s", prefix+interval, values[interval], prefix+timeout, values[timeout])
		}
	}
	return nil
}

func (m *Image) groupBounds(k *groupKey) (lowest, highest int64) {
	lowest, highest = math.MinInt64, math.MaxInt64
	if k.lowest != "" {
		lowest = parseLong(m.BrokerValue(k.boundName("min")))
	}
	if k.highest != "" {
		highest = parseLong(m.BrokerValue(k.boundName("max")))
	}
	return lowest, highest
}

// GroupConfig returns the effective configs of a group ID.
func (m *Image) GroupConfig(group string) *GroupConfig {
	g, _ := m.groups.get(group)
	return cmp.Or(g.config, m.groupDefaults)
}

// GroupOverrides returns the dynamic configs of a group ID. The map must not be modified.
func (m *Image) GroupOverrides(group string) map[string]string {
	g, _ := m.groups.get(group)
	return g.overrides
}

// GroupConfigOwner returns the client that first set a config of a group ID, if it is known.
func (m *Image) GroupConfigOwner(group string) tenant.Owner {
	g, _ := m.groups.get(group)
	return g.owner
}

// ChangedGroupConfigs returns at least the group IDs whose overrides differ in old, which may be nil.
func (m *Image) ChangedGroupConfigs(old *Image) (names []string) {
	if old == nil {
		return m.ConfiguredGroups()
	}
	for name := range m.groups.unshared(&old.groups) {
		names = append(names, name)
	}
	for name := range old.groups.unshared(&m.groups) {
		if m.GroupOverrides(name) == nil {
			names = append(names, name)
		}
	}
	return names
}

// ConfiguredGroups returns the sorted group IDs that have overrides.
func (m *Image) ConfiguredGroups() []string { return m.ConfiguredGroupsWithin("") }

// ConfiguredGroupsWithin returns the ConfiguredGroups that begin with prefix.
func (m *Image) ConfiguredGroupsWithin(prefix string) []string {
	return slices.Collect(m.groupNames.Within(prefix))
}

// GroupConfigs returns the configs of a group ID for DescribeConfigs.
func (m *Image) GroupConfigs(group string) (entries []Entry) {
	for i := range groupKeys {
		if e := m.groupEntry(&groupKeys[i], m.GroupOverrides(group)); !groupKeys[i].hidden || e.Source == FromGroup {
			entries = append(entries, e)
		}
	}
	return entries
}

// groupValues returns the effective value of every group config.
func (m *Image) groupValues(overrides map[string]string) map[string]string {
	values := make(map[string]string, len(groupKeys))
	for i := range groupKeys {
		values[groupKeys[i].Name] = m.groupEntry(&groupKeys[i], overrides).Text
	}
	return values
}

// groupEntry resolves one config. A stored value outside the current bounds is clamped.
func (m *Image) groupEntry(k *groupKey, overrides map[string]string) Entry {
	e := Entry{Property: &k.Property, Alterable: true}
	if text, ok := overrides[k.Name]; ok {
		e.Synonyms = []Value{{Name: k.Name, Text: text, Source: FromGroup}}
	}
	if broker, ok := BrokerProperty(cmp.Or(k.synonym, "group."+k.Name)); ok {
		e.Synonyms = append(e.Synonyms, m.brokerValues(broker)...)
	} else {
		e.Synonyms = append(e.Synonyms, Value{Name: k.Name, Text: k.Default, Source: FromDefault})
	}
	e.Value = Value{Name: k.Name, Text: e.Synonyms[0].Text, Source: e.Synonyms[0].Source}
	if k.Type == Int && e.Source == FromGroup {
		lowest, highest := m.groupBounds(k)
		e.Text = strconv.FormatInt(min(max(parseLong(e.Text), lowest), highest), 10)
	}
	return e
}
