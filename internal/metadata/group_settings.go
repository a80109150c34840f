package metadata

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// GroupConfig holds the effective configs of one group ID, for each type that the
// group can have.
type GroupConfig struct {
	Consumer ConsumerConfig
	Share    ShareConfig
	Streams  StreamsConfig
}

// MembershipConfig holds the configs that all heartbeat-based group types have.
type MembershipConfig struct {
	SessionTimeout, HeartbeatInterval, AssignmentInterval time.Duration
	MaxSize                                               int
}

// ConsumerConfig holds the consumer.* and group.consumer.* configs.
type ConsumerConfig struct {
	MembershipConfig
	Enabled            bool     // group.coordinator.rebalance.protocols
	Assignors          []string // short names; the first is the default
	Upgrade, Downgrade bool     // group.consumer.migration.policy
}

// ShareConfig holds the share.* and group.share.* configs.
type ShareConfig struct {
	MembershipConfig
	LockDuration                         time.Duration
	DeliveryLimit, MaxLocks, MaxSessions int
	ReadCommitted, Renew                 bool
	OffsetReset                          OffsetReset
	DeadLetterTopic                      string // the stored name, or ""
	CopyFailed                           bool   // errors.deadletterqueue.copy.record.enable
}

// StreamsConfig holds the streams.* and group.streams.* configs.
type StreamsConfig struct {
	MembershipConfig
	Enabled                          bool // group.coordinator.rebalance.protocols
	InitialDelay, TaskOffsetInterval time.Duration
	Standbys                         int
	RackAwareTags                    []string
	AcceptableRecoveryLag            int64
}

func (m *Image) resolveGroup(overrides map[string]string) *GroupConfig {
	values := m.groupValues(overrides)
	number := func(name string) int { return int(parseLong(values[name])) }
	duration := func(name string) time.Duration { return milliseconds(parseLong(values[name])) }
	membership := func(groupType string) MembershipConfig {
		return MembershipConfig{
			SessionTimeout:     duration(groupType + ".session.timeout.ms"),
			HeartbeatInterval:  duration(groupType + ".heartbeat.interval.ms"),
			AssignmentInterval: duration(groupType + ".assignment.interval.ms"),
			MaxSize:            int(parseLong(m.BrokerValue("group." + groupType + ".max.size"))),
		}
	}
	protocols := splitList(m.BrokerValue("group.coordinator.rebalance.protocols"))
	policy := strings.ToLower(m.BrokerValue("group.consumer.migration.policy"))
	reset, _ := parseOffsetReset(values["share.auto.offset.reset"]) // validated by Property.Parse
	return &GroupConfig{
		Consumer: ConsumerConfig{
			MembershipConfig: membership("consumer"),
			Enabled:          slices.Contains(protocols, "consumer"),
			Assignors:        splitList(strings.ToLower(shortAssignorNames.Replace(m.BrokerValue("group.consumer.assignors")))),
			Upgrade:          policy == "bidirectional" || policy == "upgrade",
			Downgrade:        policy == "bidirectional" || policy == "downgrade",
		},
		Share: ShareConfig{
			MembershipConfig: membership("share"),
			LockDuration:     duration("share.record.lock.duration.ms"),
			DeliveryLimit:    number("share.delivery.count.limit"),
			MaxLocks:         number("share.partition.max.record.locks"),
			DeadLetterTopic:  values[DeadLetterTopicConfig],
			CopyFailed:       values[DeadLetterCopyConfig] == "true",
			MaxSessions:      int(parseLong(m.BrokerValue("group.share.max.share.sessions"))),
			ReadCommitted:    values["share.isolation.level"] == "read_committed",
			Renew:            values["share.renew.acknowledge.enable"] == "true",
			OffsetReset:      reset,
		},
		Streams: StreamsConfig{
			MembershipConfig:      membership("streams"),
			Enabled:               slices.Contains(protocols, "streams"),
			InitialDelay:          duration("streams.initial.rebalance.delay.ms"),
			TaskOffsetInterval:    duration("streams.task.offset.interval.ms"),
			Standbys:              number("streams.num.standby.replicas"),
			RackAwareTags:         splitList(values["streams.rack.aware.assignment.tags"]),
			AcceptableRecoveryLag: parseLong(values["streams.acceptable.recovery.lag"]),
		},
	}
}

var shortAssignorNames = strings.NewReplacer(assignorPackage, "", "Assignor", "")

// OffsetReset is a parsed share.auto.offset.reset.
type OffsetReset struct {
	Strategy string        // latest, earliest or by_duration
	Duration time.Duration // for by_duration
}

// byDuration matches an ISO 8601 duration of days, hours, minutes and seconds.
var byDuration = regexp.MustCompile(`^by_duration:(?i:P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d{0,9})?)S)?)?)$`)

func parseOffsetReset(value string) (OffsetReset, error) {
	if value == "latest" || value == "earliest" {
		return OffsetReset{Strategy: value}, nil
	}
	parts := byDuration.FindStringSubmatch(value)
	if parts == nil || strings.ContainsAny(value[len(value)-1:], "PpTt") {
		return OffsetReset{}, errors.New("must be latest, earliest, or an ISO 8601 duration such as by_duration:PT1H")
	}
	var total float64
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		n, _ := strconv.ParseFloat(parts[i+1], 64) // 0 if absent
		total += n * float64(unit)
	}
	const longest = 1 << 62 // 146 years
	return OffsetReset{Strategy: "by_duration", Duration: time.Duration(min(total, longest))}, nil
}

func checkOffsetReset(value string) error {
	_, err := parseOffsetReset(value)
	return err
}
