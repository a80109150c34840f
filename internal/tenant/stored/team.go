package stored

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"kaasd/internal/kafka"
)

// This file holds the keys that a team can set itself: those with Key.ByAdmin.

// maxTeamItems bounds each of those lists.
const maxTeamItems = 500

// Restricts reports whether the key restricted applies to a member. It never does to an admin.
func (t *Tenant) Restricts(user string) bool {
	return t.restricted.find(user) != nil && !t.IsAdmin(user)
}

// NeedsACLsAsMember reports whether being a member gives a user no access. An admin has access
// nevertheless, but its delegation tokens do not.
func (t *Tenant) NeedsACLsAsMember(user string) bool {
	return t.ACLOnly || t.restricted.find(user) != nil
}

// HasFullAccess reports whether a member needs no ACL for the names that the tenant owns.
func (t *Tenant) HasFullAccess(user string) bool {
	return t.Prefix != "" && (!t.NeedsACLsAsMember(user) || t.IsAdmin(user))
}

// Protects reports whether the topic with a full name must not be deleted. t may be nil.
func (t *Tenant) Protects(topic string) bool {
	return t.Owns(topic) && t.protected.find(topic[len(t.Prefix):]) != nil
}

// Declared returns a copy of Configs that also has "" for each KeptIfOmitted key that was
// parsed as false or without an item. That is how a file turns such a key off.
func (t *Tenant) Declared() map[string]string {
	keys := maps.Clone(t.Configs)
	for _, key := range t.emptied {
		keys[key] = ""
	}
	return keys
}

// SameExceptTeamKeys reports whether two sets differ at most in keys that admins can change.
func (s *Set) SameExceptTeamKeys(other *Set) bool {
	same := func(a, b *Tenant) bool {
		if a == b {
			return true
		}
		differs := func(k Key) bool { return !k.ByAdmin && a.Configs[k.Name] != b.Configs[k.Name] }
		return a.Name == b.Name && !slices.ContainsFunc(Keys, differs)
	}
	if s == other {
		return true
	}
	return maps.Equal(s.Total().Configs, other.Total().Configs) && slices.EqualFunc(s.All(), other.All(), same)
}

func readRestricted(t *Tenant, value string) error {
	t.Restricted = splitStored(value)
	t.restricted = disjointPatterns(t, t.Restricted)
	return nil
}

func readProtected(t *Tenant, value string) error {
	t.Protected = splitStored(value)
	t.protected = disjointPatterns(t, t.Protected)
	return nil
}

func readSelfService(t *Tenant, value string) error {
	t.SelfService = value == "true"
	return nil
}

func checkRestricted(t *Tenant, user string) error {
	if err := checkUser(user, t.Restricted); err != nil {
		return fmt.Errorf("user %w", err) // the word keeps a namespace from shortening the name
	}
	return nil
}

func checkProtected(t *Tenant, topic string) error {
	if topic != "*" && kafka.CheckTopicName(t.Prefix+strings.TrimSuffix(topic, "*")) != nil {
		return fmt.Errorf(`%q must have up to %d letters, digits, ".", "_" and "-", and may end in "*"`,
			kafka.TruncateName(topic), kafka.MaxTopicName-len(t.Prefix))
	}
	return nil
}

// MatchesMember reports whether a name, or a prefix that ends in "*", overlaps Users.
func (t *Tenant) MatchesMember(item string) bool {
	text, isPrefix := strings.CutSuffix(item, "*")
	return slices.ContainsFunc(t.patterns, pattern{text, isPrefix, t}.overlaps)
}

// WithoutStaleRestrictions returns a copy of t without the items of restricted whose users have
// left or become admins, and those items. A broker rejects them in a new tenant.
func (t *Tenant) WithoutStaleRestrictions() (clean *Tenant, stale []string, err error) {
	var kept []string
	for _, item := range t.Restricted {
		if t.MatchesMember(item) && !t.IsAdmin(item) {
			kept = append(kept, item)
		} else {
			stale = append(stale, item)
		}
	}
	configs := maps.Clone(t.Configs)
	delete(configs, KeyRestricted)
	if len(kept) > 0 {
		configs[KeyRestricted] = strings.Join(kept, ",")
	}
	clean, err = Load(t.Name, configs)
	return clean, stale, err
}

// checkTeamKeys rejects a new item that would not restrict or protect what it names. An item
// that loses its effect later stays valid; see WithoutStaleRestrictions.
func (s *Set) checkTeamKeys(c Change) error {
	old, t := cmp.Or(c.Old, &Tenant{}), c.Next
	for _, user := range addedItems(old.Restricted, t.Restricted) {
		switch {
		case !t.MatchesMember(user) || s.IsSuperUser(user):
			return t.invalid(KeyRestricted, "user %q is not a member (write the whole name; users is %s)",
				user, kafka.TruncateName(t.Configs[KeyUsers]))
		case t.IsAdmin(user):
			return t.invalid(KeyRestricted, "user %q is an admin, and an admin cannot be restricted", user)
		}
	}
	for _, topic := range addedItems(old.Protected, t.Protected) {
		// Without quotes, a namespace leaves the prefix in the message.
		if local, hasPrefix := strings.CutPrefix(topic, t.Prefix); hasPrefix {
			return t.invalid(KeyProtected, "%s begins with the tenant's prefix (write %s)", topic, cmp.Or(local, "*"))
		}
	}
	return nil
}
