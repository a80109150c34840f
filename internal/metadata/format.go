package metadata

import (
	"context"
	"strings"

	"kaasd/internal/storage"
	"kaasd/internal/tenant/stored"
)

// ClusterFormat raises the version of a cluster to the one that a data format needs. Both
// methods return InvalidConfig while a broker of an earlier release is registered.
type ClusterFormat interface {
	// Check reports whether Raise would succeed.
	Check(ctx context.Context, f storage.Format) error
	// Raise keeps earlier releases out of the cluster from now on.
	Raise(ctx context.Context, f storage.Format) error
}

// Format returns the oldest data format that can hold the image.
func (m *Image) Format() storage.Format { return formatOfAll(m.snapshotChanges()) }

func formatOfAll(changes []Change) storage.Format {
	format := storage.Format1
	for _, c := range changes {
		format = max(format, formatOf(c))
	}
	return format
}

// formatOf returns the oldest data format that can hold c. A release that knows
// only Format1 would skip any kind of change that is not listed here.
func formatOf(c Change) storage.Format {
	switch c := c.(type) {
	case TopicCreated:
		return formatOfTopic(c.Configs)
	case TopicConfigsSet:
		return formatOfTopic(c.Configs)
	case GroupConfigsSet:
		if c.Configs[DeadLetterTopicConfig] != "" {
			return storage.Format6 // an earlier release would drop the group's failed records
		}
	case BrokerConfigsSet:
		return formatOfPolicy(c.Configs, "log.cleanup.policy")
	case TenantSet:
		least := storage.Format3
		if len(c.FromFile) > 0 {
			least = storage.Format4
		}
		return max(least, storage.Format(stored.FormatOf(stored.Keys, c.Configs)))
	case BrokerTotalSet:
		return max(storage.Format3, storage.Format(stored.FormatOf(stored.TotalKeys, c.Configs)))
	case PrefixQuotaSet:
		return storage.Format3
	case snapshotHeader, TopicDeleted, PartitionsAdded, ProducerIDsReserved,
		ScramCredentialSet, ScramCredentialRemoved, ACLCreated, ACLDeleted, QuotaSet:
		return storage.Format1
	}
	return storage.Format2
}

func formatOfTopic(configs map[string]string) storage.Format {
	if configs[DeadLetterEnableConfig] == "true" {
		return storage.Format6
	}
	return formatOfPolicy(configs, "cleanup.policy")
}

// formatOfPolicy checks a cleanup policy, which has values that Format1 rejects.
// Configs with unknown names are kept and ignored in every format.
func formatOfPolicy(configs map[string]string, name string) storage.Format {
	if policy, set := configs[name]; set && (policy == "" || strings.Contains(policy, "compact")) {
		return storage.Format2
	}
	return storage.Format1
}
