package tenantfile

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"kaasd/internal/tenant/stored"
)

// removals is the part of an update that takes access away, or that ends deletions by a total retention.
type removals struct {
	changes  map[string]string // as Update.changes returns them
	fromFile map[string]string // as if the file had made only these changes, so that a revert undoes them
}

// Removes reports whether the file that was last applied to t listed its member user, and the active version's
// entry does not. It is false if that version has no entry for t. t may be nil.
func (a *Applier) Removes(t *stored.Tenant, user string) bool {
	if t == nil {
		return false
	}
	entry, applied := a.source.active.Load().tenants[t.Name], t.FromFile[stored.KeyUsers]
	if entry == nil || entry.Configs[stored.KeyUsers] == applied {
		return false
	}
	return !entry.HasUser(user) && covers(stored.SplitList(applied), user)
}

// AreRemovals reports whether the updates are only those parts of their entries that cannot wait.
func (all Updates) AreRemovals() bool { return len(all) > 0 && all[0].part != nil }

// removals returns the parts of the updates that take access away, and are not applied yet.
// Without allLeave, a tenant keeps its last users, and those who move to another one.
func (all Updates) removals(allLeave bool, skippedKeys []string) (parts Updates) {
	for _, u := range all {
		if u.Old == nil {
			continue
		}
		if len(u.Old.FromFile) == 0 && u.changedName() != "" {
			continue // the entry may be meant for another team
		}
		u.part = u.removals(all.remainingUsers(u, allLeave), skippedKeys)
		if len(u.part.changes) > 0 || !maps.Equal(u.part.fromFile, u.Old.FromFile) {
			parts = append(parts, u)
		}
	}
	return parts
}

// remainingUsers returns the list to which the users of u are narrowed, or "" if all stay.
func (all Updates) remainingUsers(u Update, allLeave bool) string {
	users := u.Entry.Configs[stored.KeyUsers]
	// Only a written list may bring in new users so that the last ones can leave; see narrow.
	if allLeave && u.Entry.Written[stored.KeyUsers] != "" {
		return users
	}
	if !allLeave {
		for _, other := range all {
			users = union(users, other.Entry.Configs[stored.KeyUsers])
		}
	}
	return commonUsers(u.Old.Configs[stored.KeyUsers], users)
}

func (u Update) removals(users string, skippedKeys []string) *removals {
	r := &removals{changes: map[string]string{}, fromFile: maps.Clone(u.Old.FromFile)}
	changes, declared := u.changes(), u.Entry.Declared()
	for _, key := range skippedKeys {
		delete(changes, key)
	}
	if changes[stored.KeyUsers] != "" && users != "" {
		changes[stored.KeyUsers] = users
		declared[stored.KeyUsers] = union(declared[stored.KeyUsers], users)
	} else {
		delete(changes, stored.KeyUsers)
	}
	next := maps.Clone(u.Old.Configs)
	for _, key := range stored.Keys { // users and admins come before the keys that depend on them
		name := key.Name
		value, isChanged := changes[name]
		takesAway := false
		if isChanged && !u.replacesByDefault(name) {
			takesAway = r.record(key, declared[name], next)
		}
		if !takesAway {
			value = next[name]
		}
		next[name] = narrow(name, next[name], value, next)
		if next[name] != u.Old.Configs[name] {
			r.changes[name] = next[name]
		}
	}
	if hasEmptyAdmins(u.Entry) {
		delete(r.fromFile, adminsNote)
	} else if u.needsAdminsNote() && len(r.fromFile) > 0 {
		r.fromFile[adminsNote] = ""
	}
	return r
}

// record narrows a key of fromFile. It returns false if the file's change takes nothing away, so that
// what a command sets while the entry is pending stays.
func (r *removals) record(key stored.Key, declared string, tenant map[string]string) bool {
	last := r.fromFile[key.Name]
	narrowed := narrow(key.Name, last, declared, tenant)
	turnsOff := declared == "" && (key.Name == stored.KeyImports || key.Name == stored.KeySelfService)
	switch {
	case len(r.fromFile) == 0: // it must stay a first declaration
	case narrowed != "" || turnsOff:
		r.fromFile[key.Name] = narrowed
	case last != "":
		delete(r.fromFile, key.Name)
	}
	return narrowed != last || last == ""
}

// narrow returns the value of a key that allows only what both old and next allow. tenant has the
// narrowed users and admins.
func narrow(key, old, next string, tenant map[string]string) string {
	switch key {
	case stored.KeyUsers:
		// A tenant needs users, so the last ones can leave only if the new ones join.
		return cmp.Or(commonUsers(old, next), next)
	case stored.KeyAdmins:
		return coveredBy(tenant[stored.KeyUsers], coveredBy(next, old))
	case stored.KeyRestricted:
		users, admins := tenant[stored.KeyUsers], itemsOf(key, tenant[stored.KeyAdmins])
		return union(old, filter(next, func(item string) bool {
			isMember := coveredBy(users, item) != "" || coveredBy(item, users) != ""
			return isMember && admins[item] == ""
		}))
	case stored.KeyProtected:
		return union(old, next)
	case stored.KeyImports:
		remaining := itemsOf(key, next)
		return filter(old, func(item string) bool {
			local, _ := stored.SplitImport(item)
			return remaining[local] != ""
		})
	case stored.KeyAccess:
		if next == stored.AccessACL {
			return next
		}
	case stored.KeySelfService:
		if next == "" {
			return next
		}
	}
	return old
}

func commonUsers(a, b string) string { return union(coveredBy(b, a), coveredBy(a, b)) }

// coveredBy returns those names and prefixes in list that lie within one of the patterns.
func coveredBy(patterns, list string) string {
	all := stored.SplitList(patterns)
	return filter(list, func(item string) bool { return covers(all, item) })
}

func covers(patterns []string, item string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		prefix, isPrefix := strings.CutSuffix(pattern, "*")
		return item == pattern || isPrefix && strings.HasPrefix(item, prefix)
	})
}

func filter(list string, keep func(item string) bool) string {
	return strings.Join(slices.DeleteFunc(stored.SplitList(list), func(item string) bool { return !keep(item) }), ",")
}

func union(a, b string) string { return strings.Join(stored.SplitList(a+","+b), ",") }
