package metadata

import (
	"errors"
	"slices"
	"strings"
)

// groupKey defines a group config. Unless it is groupOnly, the broker property
// group.NAME provides its default.
type groupKey struct {
	Property
	groupOnly bool
	synonym   string // provides the default of a groupOnly config, if set
	hidden    bool   // described only when set, like Kafka's internal configs
	// lowest and highest are the defaults of the broker properties that bound the
	// config. They are empty if there is no such property.
	lowest, highest string
}

var groupKeys = slices.Concat(membershipKeys("consumer"), membershipKeys("share"), membershipKeys("streams"), []groupKey{
	{groupOnly: true, Name: DeadLetterCopyConfig, Type: Boolean, Default: "false",
		Doc: "Whether a dead letter has the key, value and headers of its record."},
	{groupOnly: true, Name: DeadLetterTopicConfig, Type: String, check: checkDeadLetterTopic,
		Doc: "Topic for the records that a share group rejects or cannot deliver; empty drops them."},
	{groupOnly: true, Name: "share.auto.offset.reset", Type: String, Default: "latest", check: checkOffsetReset,
		Doc: "Where a share group starts to read a partition: latest, earliest or by_duration:PnDTnHnMn.nS."},
	{lowest: "2", highest: "10", Name: "share.delivery.count.limit", Type: Int, Default: "5", min: 2, max: 25,
		Doc: "Maximum number of delivery attempts for a record in a share group."},
	{groupOnly: true, Name: "share.isolation.level", Type: String, Default: "read_uncommitted",
		oneOf: []string{"read_committed", "read_uncommitted"}, Doc: "Whether a share group reads records of open and aborted transactions."},
	{lowest: "100", highest: "4000", Name: "share.partition.max.record.locks", Type: Int, Default: "2000", min: 100, max: 10000,
		Doc: "Maximum number of in-flight records per share group and partition."},
	{lowest: "15000", highest: "60000", Name: "share.record.lock.duration.ms", Type: Int, Default: "30000", min: 1000, max: hour,
		Doc: "Time in ms for which a share group member acquires a record."},
	{groupOnly: true, Name: "share.renew.acknowledge.enable", Type: Boolean, Default: "true",
		Doc: "Whether share group members can renew their record locks."},

	{hidden: true, Name: "streams.acceptable.recovery.lag", Type: Long, Default: "10000",
		Doc: "Changelog lag up to which a Streams client considers a task caught up."},
	{groupOnly: true, synonym: "group.streams.assignors",
		Name: "streams.assignor.name", Type: String, Default: "sticky", oneOf: []string{"sticky"},
		Doc: "Task assignor of a streams group."},
	{Name: "streams.initial.rebalance.delay.ms", Type: Int, Default: "3000",
		Doc: "Time in ms that the first assignment of an empty streams group waits for more members."},
	{highest: "2", Name: "streams.num.standby.replicas", Type: Int, Default: "0",
		Doc: "Number of standby replicas of each stateful task."},
	{groupOnly: true, hidden: true, Name: "streams.num.warmup.replicas", Type: Int, Default: "2",
		Doc: "Has no effect: the sticky assignor creates no warm-up tasks."},
	{Name: "streams.rack.aware.assignment.tags", Type: List,
		Doc: "Client tags across whose values the replicas of a task are spread."},
	{hidden: true, lowest: "15000", Name: "streams.task.offset.interval.ms", Type: Int, Default: "60000", min: 1,
		Doc: "Time in ms between a Streams client's reports of its task offsets."},
})

// membershipKeys returns the configs that all heartbeat-based group types have.
func membershipKeys(groupType string) []groupKey {
	return []groupKey{
		{lowest: "0", highest: "15000", Name: groupType + ".assignment.interval.ms", Type: Int, Default: "1000", Dynamic: true,
			Doc: "Minimum time in ms between two assignments of a " + groupType + " group."},
		{groupOnly: true, hidden: true, Name: groupType + ".assignor.offload.enable", Type: Boolean, Default: "true",
			Doc: "Has no effect: computing an assignment never blocks other groups."},
		{lowest: "5000", highest: "15000", Name: groupType + ".heartbeat.interval.ms", Type: Int, Default: "5000", min: 1,
			Doc: "Time in ms between the heartbeats of a " + groupType + " group member."},
		{lowest: "45000", highest: "60000", Name: groupType + ".session.timeout.ms", Type: Int, Default: "45000", min: 1,
			Doc: "Time in ms without a heartbeat after which a " + groupType + " group member is removed."},
	}
}

// boundName returns the broker property that holds the "min" or "max" of the config.
func (k *groupKey) boundName(bound string) string {
	groupType, rest, _ := strings.Cut(k.Name, ".")
	return "group." + groupType + "." + bound + "." + strings.TrimPrefix(rest, "num.")
}

// GroupBrokerProperties are the broker configs for consumer, share and streams groups,
// sorted by name.
var GroupBrokerProperties = sortedTable(groupDefaultsAndBounds(), []*Property{
	{Name: "group.consumer.assignors", Type: List, Default: "uniform,range", Doc: "Assignors that consumer groups can use; the first is the default.",
		oneOf: []string{"uniform", "range", assignorPackage + "UniformAssignor", assignorPackage + "RangeAssignor"}},
	{Name: "group.consumer.max.size", Type: Int, Default: "2147483647", min: 1, Doc: "Maximum number of members in a consumer group."},
	{Name: "group.consumer.migration.policy", Type: String, Default: "bidirectional", check: checkMigrationPolicy,
		Doc: "Allowed conversions between classic and consumer groups with members: bidirectional, upgrade, downgrade or disabled."},
	{Name: "group.coordinator.rebalance.protocols", Type: List, Default: "classic,consumer,streams", oneOf: []string{"classic", "consumer", "share", "streams"},
		Doc: "Enabled group protocols; only consumer and streams can be disabled."},
	{Name: "group.share.assignors", Type: List, Default: "simple", oneOf: []string{"simple", assignorPackage + "SimpleAssignor"},
		Doc: "Assignor of share groups."},
	{Name: "group.share.max.share.sessions", Type: Int, Default: "2000", min: 1, Doc: "Maximum number of share sessions."},
	{Name: "group.share.max.size", Type: Int, Default: "200", min: 1, max: 1000, Doc: "Maximum number of members in a share group."},
	{Name: "group.streams.assignors", Type: List, Default: "sticky", oneOf: []string{"sticky"}, Doc: "Assignor of streams groups."},
	{Name: "group.streams.max.size", Type: Int, Default: "2147483647", min: 1, Doc: "Maximum number of members in a streams group."},
})

// assignorPackage starts the class names of Kafka's built-in assignors.
const assignorPackage = "org.apache.kafka.coordinator.group.assignor."

func groupDefaultsAndBounds() (table []*Property) {
	for _, k := range groupKeys {
		if k.groupOnly {
			continue
		}
		p := k.Property
		p.Name = "group." + k.Name
		table = append(table, &p)
		for _, b := range []struct{ bound, value, doc string }{{"min", k.lowest, "Minimum"}, {"max", k.highest, "Maximum"}} {
			if b.value != "" {
				table = append(table, &Property{Name: k.boundName(b.bound), Type: Int, Default: b.value, min: k.min, max: k.max,
					Doc: b.doc + " of the group config " + k.Name + "."})
			}
		}
	}
	return table
}

// GroupProperty finds a group config by name.
func GroupProperty(name string) (*Property, bool) {
	for i := range groupKeys {
		if groupKeys[i].Name == name {
			return &groupKeys[i].Property, true
		}
	}
	return nil, false
}

func checkMigrationPolicy(value string) error {
	switch strings.ToLower(value) {
	case "bidirectional", "upgrade", "downgrade", "disabled":
		return nil
	}
	return errors.New("must be bidirectional, upgrade, downgrade or disabled")
}
