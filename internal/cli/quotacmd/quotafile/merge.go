package quotafile

import (
	"fmt"
	"slices"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
)

// Merge groups entries by entity. It leaves out entries with an entity type or
// key that kaasd does not know, or with a name that matches no client, and
// reports each in unknown. Different values for the same limit are an error.
func Merge(entries []Entry) (quotas []clientquota.Quota, unknown []error, err error) {
	byEntity := map[string]clientquota.Values{}
	var conflicts []error
	for _, e := range entries {
		if err := e.checkKnown(); err != nil {
			unknown = append(unknown, err)
			continue
		}
		values := byEntity[e.Entity.ID()]
		if values == nil {
			values = clientquota.Values{}
			byEntity[e.Entity.ID()] = values
			quotas = append(quotas, clientquota.Quota{Entity: e.Entity, Values: values})
		}
		if earlier, ok := values[e.Key]; ok && earlier != e.Value {
			conflicts = append(conflicts, fmt.Errorf("%s: %s: %s of %s conflicts with the earlier value %s",
				e.Source, e.Entity, e.Key, clientquota.Format(e.Key, e.Value), clientquota.Format(e.Key, earlier)))
			continue
		}
		values[e.Key] = e.Value
	}
	return quotas, unknown, exit.Join(exit.Input, conflicts)
}

func (e Entry) checkKnown() error {
	for _, c := range e.Entity {
		if !slices.Contains(clientquota.EntityTypes, c.Type) {
			return fmt.Errorf("%s: %s: unknown entity type %s", e.Source, e.Entity, c.Type)
		}
	}
	if err := e.Entity.CheckNames(); err != nil {
		return fmt.Errorf("%s: %w", e.Source, err)
	}
	if k, ok := clientquota.Lookup(e.Key); !ok || k.Name != e.Key {
		return fmt.Errorf("%s: %s: unknown quota key %s", e.Source, e.Entity, e.Key)
	}
	return nil
}
