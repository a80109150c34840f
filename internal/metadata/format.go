package metadata

import (
	"strings"

	"kaasd/internal/storage"
)

// formatOf returns the oldest data format that can hold c. A release that knows
// only Format1 would skip any kind of change that is not listed here.
func formatOf(c Change) storage.Format {
	switch c := c.(type) {
	case TopicCreated:
		return formatOfPolicy(c.Configs, "cleanup.policy")
	case TopicConfigsSet:
		return formatOfPolicy(c.Configs, "cleanup.policy")
	case BrokerConfigsSet:
		return formatOfPolicy(c.Configs, "log.cleanup.policy")
	case TenantSet, BrokerTotalSet:
		return storage.Format3
	case snapshotHeader, TopicDeleted, PartitionsAdded, ProducerIDsReserved,
		ScramCredentialSet, ScramCredentialRemoved, ACLCreated, ACLDeleted, QuotaSet:
		return storage.Format1
	}
	return storage.Format2
}

// formatOfPolicy checks the only config with values that Format1 rejects.
// Configs with unknown names are kept and ignored in every format.
func formatOfPolicy(configs map[string]string, name string) storage.Format {
	if policy, set := configs[name]; set && (policy == "" || strings.Contains(policy, "compact")) {
		return storage.Format2
	}
	return storage.Format1
}
