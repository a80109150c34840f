package metadata

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/kafka"
)

// Deletion settings are the broker settings that decide what is deleted. In a cluster,
// each broker records its static values in the metadata, where they outlast it, and every
// broker applies the value that deletes least among all recorded brokers. One broker's
// mistake then deletes nothing, even while it runs alone, and a rolling change takes
// effect with its last restart.
//
// A record is a BrokerConfigsSet for the name recordPrefix + node ID.
const recordPrefix = "static/"

// rackProperty is in a record too, so that the rack of a stopped broker is known.
const rackProperty = "broker.rack"

// The deletion settings that are not Kafka properties. A cluster adds them to
// Options.Properties, in the format of time.Duration.
const (
	GCDelay        = "cluster.gc.delay"
	GCScanInterval = "cluster.gc.scan.interval"
)

// deletionSettings maps each name to a function that returns, in a canonical form, the
// value that deletes only what both of its arguments delete.
var deletionSettings = map[string]func(a, b string) string{
	"log.retention.ms":                  higherLimit,
	"log.retention.bytes":               higherLimit,
	"log.cleanup.policy":                commonItems,
	"log.cleaner.enable":                bothTrue,
	"log.cleaner.delete.retention.ms":   higherLimit,
	"log.cleaner.min.compaction.lag.ms": higherLimit,
	"log.cleaner.max.compaction.lag.ms": higherLimit,
	"delete.topic.enable":               bothTrue,
	"offsets.retention.minutes":         higherLimit,
	"producer.id.expiration.ms":         higherLimit,
	"transactional.id.expiration.ms":    higherLimit,
	GCDelay:                             longerDuration,
	GCScanInterval:                      longerDuration,
}

// DeletionSettings returns the names of the settings that decide what is deleted.
func DeletionSettings() []string { return slices.Sorted(maps.Keys(deletionSettings)) }

// higherLimit takes a negative number for no limit.
func higherLimit(a, b string) string {
	if min(parseLong(a), parseLong(b)) < 0 {
		return "-1"
	}
	return strconv.FormatInt(max(parseLong(a), parseLong(b)), 10)
}

func commonItems(a, b string) string {
	items := splitList(ListWithout(a, ListWithout(a, b)))
	slices.Sort(items)
	return strings.Join(slices.Compact(items), ",")
}

func bothTrue(a, b string) string { return strconv.FormatBool(a == "true" && b == "true") }

func longerDuration(a, b string) string { return max(parseDuration(a), parseDuration(b)).String() }

func parseDuration(text string) time.Duration {
	d, _ := time.ParseDuration(text)
	return d
}

// ownRecord returns this broker's static deletion settings, including defaults.
func (o *Options) ownRecord() map[string]string {
	static := Image{opts: o}
	record := map[string]string{}
	for name := range deletionSettings {
		if _, isProperty := static.BrokerProperty(name); isProperty {
			record[name] = static.BrokerValue(name)
		} else if value, ok := o.Properties[name]; ok {
			record[name] = value
		}
	}
	record["log.retention.ms"] = static.TopicValue("retention.ms", nil) // may be set in minutes or hours
	if rack := o.Properties[rackProperty]; rack != "" {
		record[rackProperty] = rack
	}
	return record
}

// recordedBrokers returns the IDs of the brokers that have a record, in order.
func (m *Image) recordedBrokers() []kafka.BrokerID {
	var ids []kafka.BrokerID
	for name := range m.brokers {
		text, isRecord := strings.CutPrefix(name, recordPrefix)
		if id, err := strconv.ParseInt(text, 10, 32); isRecord && err == nil {
			ids = append(ids, kafka.BrokerID(id))
		}
	}
	slices.Sort(ids)
	return ids
}

// KnownBrokers returns the rack of each broker of a cluster, running or not. A stopped broker
// is known until MaintainDeletionSettings removes its record.
func (m *Image) KnownBrokers() map[kafka.BrokerID]string {
	racks := map[kafka.BrokerID]string{}
	for _, id := range m.recordedBrokers() {
		racks[id] = m.brokers[recordName(id)][rackProperty]
	}
	return racks
}

// deletesAlike reports whether two records have the same deletion settings.
func deletesAlike(a, b map[string]string) bool {
	for name := range deletionSettings {
		if a[name] != b[name] {
			return false
		}
	}
	return true
}

func recordName(id kafka.BrokerID) string { return recordPrefix + strconv.Itoa(int(id)) }

// wantedBy returns the value of a deletion setting that a broker would apply on its own.
func (m *Image) wantedBy(id kafka.BrokerID, name string) (value string, known bool) {
	static := m.brokers[recordName(id)]
	if id == m.opts.NodeID {
		static = m.opts.record // the stored one may be from before a restart
	}
	for _, layer := range []map[string]string{m.brokers[strconv.Itoa(int(id))], m.brokers[""], static} {
		if value, ok := layer[name]; ok {
			return deletionSettings[name](value, value), true
		}
	}
	return "", false
}

// overruledSettings returns the cluster's values where they differ from this broker's.
func (m *Image) overruledSettings() map[string]string {
	overruled, brokers := map[string]string{}, m.recordedBrokers()
	for name, deletesLess := range deletionSettings {
		own, _ := m.wantedBy(m.opts.NodeID, name)
		least := own
		for _, id := range brokers {
			if value, known := m.wantedBy(id, name); known {
				least = deletesLess(least, value)
			}
		}
		if least != own {
			overruled[name] = least
		}
	}
	return overruled
}

// DifferingBrokers returns the brokers, running or not, that have another value for a
// deletion setting than this one.
func (m *Image) DifferingBrokers(name string) []kafka.BrokerID {
	own, _ := m.wantedBy(m.opts.NodeID, name)
	return slices.DeleteFunc(m.recordedBrokers(), func(id kafka.BrokerID) bool {
		value, known := m.wantedBy(id, name)
		return !known || value == own
	})
}

// GCDuration returns the cluster's value of GCDelay or GCScanInterval.
func (m *Image) GCDuration(name string) time.Duration {
	if value, ok := m.overruled[name]; ok {
		return parseDuration(value)
	}
	return parseDuration(m.opts.record[name])
}

// ProducerExpiry returns producer.id.expiration.ms.
func (m *Image) ProducerExpiry() time.Duration {
	return saturated(m.BrokerValue("producer.id.expiration.ms"))
}
