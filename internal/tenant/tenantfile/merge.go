package tenantfile

import (
	"cmp"
	"fmt"
	"strings"

	"kaasd/internal/tenant/stored"
)

// This file merges an entry with what was set through the Kafka API.

// changes returns the new value of each key that the file has changed. An empty one deletes the key.
func (u Update) changes() map[string]string {
	if u.part != nil {
		return u.part.changes
	}
	old := cmp.Or(u.Old, &stored.Tenant{})
	declared := u.Entry.Declared()
	changes := map[string]string{}
	for _, key := range stored.Keys {
		last, wasSet := old.FromFile[key.Name]
		value, isSet := declared[key.Name]
		switch {
		case isSet == wasSet && value == last:
		case key.ByAdmin && value != "", isSet && key.KeepsTeamItems():
			changes[key.Name] = mergeItems(key.Name, old.Configs[key.Name], last, value)
		case isSet || !key.KeptIfOmitted:
			changes[key.Name] = value
		}
	}
	isFirst := len(old.FromFile) == 0
	if hasEmptyAdmins(u.Entry) && (isFirst || hasAdminsNote(old)) {
		changes[stored.KeyAdmins] = ""
	}
	return changes
}

// hasEmptyAdmins reports whether an entry says "admins: []".
func hasEmptyAdmins(entry *stored.Tenant) bool {
	_, isWritten := entry.Written[stored.KeyAdmins]
	return isWritten && len(entry.Admins) == 0
}

// items maps the names in a list to their meanings. Only an import has one: its topic.
type items map[string]string

func splitItem(key, item string) (name, meaning string) {
	if key == stored.KeyImports {
		return stored.SplitImport(item)
	}
	return item, item
}

func itemsOf(key, list string) items {
	all := items{}
	for _, item := range stored.SplitList(list) {
		name, meaning := splitItem(key, item)
		all[name] = meaning
	}
	return all
}

// mergeItems returns the current list with the items that the file has added since its last
// version, and without those that it has removed.
func mergeItems(key, current, last, declared string) string {
	isCurrent, wasDeclared := itemsOf(key, current), itemsOf(key, last)
	var merged []string
	isMerged := map[string]bool{}
	for _, item := range stored.SplitList(declared) {
		if name, meaning := splitItem(key, item); isCurrent[name] == meaning || wasDeclared[name] != meaning {
			merged = append(merged, item)
			isMerged[name] = true
		}
	}
	for _, item := range stored.SplitList(current) {
		if name, meaning := splitItem(key, item); !isMerged[name] && wasDeclared[name] != meaning {
			merged = append(merged, item)
		}
	}
	return strings.Join(merged, ",")
}

// Overwrites says where the updates would undo something that the file has never declared.
func (all Updates) Overwrites() (reasons []string) {
	for _, u := range all {
		if u.Old == nil {
			continue
		}
		for _, key := range []string{stored.KeyUsers, stored.KeyAdmins} {
			if u.replacesByDefault(key) {
				reasons = append(reasons, fmt.Sprintf("tenant %s would get the default %s %s (to keep its own, write %[2]s: [%[4]s])",
					u.Old.Name, key, u.Entry.Configs[key], u.Old.Configs[key]))
			}
		}
	}
	return reasons
}

// replacesByDefault reports whether a default would replace a list that the file has not set.
func (u Update) replacesByDefault(key string) bool {
	_, isWritten := u.Entry.Written[key]
	isDefault := u.Entry.Written != nil && !isWritten && u.Entry.Configs[key] != ""
	current := u.Old.Configs[key]
	isFirst := len(u.Old.FromFile) == 0
	isFromAPI := u.Old.FromFile[key] == "" && (isFirst || current != "")
	return isDefault && isFromAPI && !stored.SameItems(stored.SplitList(current), stored.SplitList(u.Entry.Configs[key]))
}

// leftByEmptyList returns the items that stay although the update changes a list to [].
func (u Update) leftByEmptyList(key stored.Key) []string {
	if declared, isSet := u.Entry.Declared()[key.Name]; !isSet || declared != "" {
		return nil
	}
	return stored.SplitList(u.changes()[key.Name])
}

// resetByApply names the stored keys that kaasd tenant apply changes beyond the file's own change.
func (all Updates) resetByApply() (keys []string) {
	const maxShown = 60
	for _, u := range all {
		if u.Old == nil {
			continue
		}
		changes, declared := u.changes(), u.Entry.Declared()
		for _, key := range stored.Keys {
			current := u.Old.Configs[key.Name]
			byFile, isChanged := changes[key.Name]
			if !isChanged {
				byFile = current
			}
			byCommand, isSet := declared[key.Name]
			isKept := key.KeptIfOmitted && !isSet
			switch {
			case isKept || stored.SameItems(stored.SplitList(byFile), stored.SplitList(byCommand)):
			case current == "" || len(current) > maxShown:
				keys = append(keys, fmt.Sprintf("%s of %s", key.Name, u.Old.Name))
			default:
				keys = append(keys, fmt.Sprintf("%s=%s of %s", key.Name, current, u.Old.Name))
			}
		}
	}
	return keys
}
