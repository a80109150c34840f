package broker

import (
	"fmt"
	"slices"

	"kaasd/internal/kafka"
)

const maxDefaultModelNames = 100

// defaultModelWarning names the quotas in the files that a cluster enforces only because of its default model.
// A single node with the same settings ignores them. It returns "" if there are none.
func (b *Broker) defaultModelWarning() string {
	if !b.cfg.Cluster.Enabled() || !b.cfg.Unchosen.QuotaModel {
		return ""
	}
	var names []string
	add := func(name string, quotas map[string]float64) {
		if quotas[kafka.RequestPercentage] > 0 || quotas[kafka.ControllerMutationRate] > 0 {
			names = append(names, name)
		}
	}
	for u := range b.credentials.Snapshot().All() {
		add("user "+u.Username, u.Quotas)
	}
	for entity, quotas := range b.policySources.file.Quotas {
		add(entity.String(), quotas)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("in a cluster, quota.model defaults to kafka, which enforces the request and mutation quotas of %q (%d in all; "+
		"set quota.model=kafka to confirm that, or quota.model=user to ignore them)", names[:min(len(names), maxDefaultModelNames)], len(names))
}
