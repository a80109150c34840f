package metadata

import (
	"context"
	"slices"
	"strings"

	"kaasd/internal/storage"
)

// ClusterFormat raises the version of a cluster to the one that storage.Format3 needs. Both
// methods return InvalidConfig while a broker of an earlier release is registered.
type ClusterFormat interface {
	// Check reports whether Raise would succeed.
	Check(ctx context.Context) error
	// Raise keeps earlier releases out of the cluster from now on.
	Raise(ctx context.Context) error
}

// NeedsFormat3 reports whether earlier releases would skip a part of the image.
func (m *Image) NeedsFormat3() bool { return needFormat3(m.snapshotChanges()) }

func needFormat3(changes []Change) bool {
	return slices.ContainsFunc(changes, func(c Change) bool { return formatOf(c) >= storage.Format3 })
}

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
	case TenantSet, BrokerTotalSet, PrefixQuotaSet:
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
