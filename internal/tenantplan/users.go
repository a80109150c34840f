package tenantplan

import (
	"maps"
	"slices"
	"strings"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// user is a user that can log in before and after a change. As a name, a pattern such as shop.*
// matches itself, and so stands for the users that the broker cannot list.
type user struct {
	name        string
	exists      bool // it has a credential, a token or a connection, and is not only mentioned
	hasToken    bool
	connections []auth.Caller
}

// users returns the users whose rights and limits are compared, by name.
func (p *planner) users() []*user {
	byName := map[string]*user{}
	add := func(name string, exists bool) *user {
		if byName[name] == nil {
			byName[name] = &user{name: name}
		}
		u := byName[name]
		u.exists = u.exists || exists
		return u
	}
	for _, name := range p.Declared {
		add(name, true)
	}
	var connections []Connection
	for _, c := range p.Connections {
		keepsPassword := byName[c.Principal.Name] != nil && !c.Delegated
		if c.External || keepsPassword || !p.RemovesLogins(c.Principal.Name) {
			connections = append(connections, c)
		}
	}
	for _, c := range connections {
		u := add(c.Principal.Name, true)
		u.connections = append(u.connections, c.Caller)
		u.hasToken = u.hasToken || c.Delegated
	}
	for _, name := range p.Image.ScramUsers() {
		if !p.RemovesLogins(name) {
			add(name, true)
		}
	}
	for _, t := range p.Image.DelegationTokens() {
		if t.ExpiryTime >= p.Now && !p.RemovesToken(t) {
			add(string(t.Owner), true).hasToken = true
		}
	}
	for _, name := range p.mentionedUsers() {
		add(name, false)
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b *user) int { return strings.Compare(a.name, b.name) })
}

// mentionedUsers returns the names and patterns in ACLs and in the keys of the changed tenants.
func (p *planner) mentionedUsers() []string {
	names := []string{AnyUser}
	needsNoCredential := func(name string) bool { return p.HasUnlisted || name == kafka.Anonymous.Name }
	for a := range p.before.acls.All() {
		if name, ok := userOf(a.Principal); ok && (needsNoCredential(name) || !p.RemovesLogins(name)) {
			names = append(names, name)
		}
	}
	for _, c := range p.Changes {
		for _, t := range []*stored.Tenant{c.Old, c.Next} {
			if t == nil {
				continue
			}
			for _, name := range slices.Concat(t.Users, t.Admins, t.Restricted) {
				if needsNoCredential(name) {
					names = append(names, name)
				}
			}
		}
	}
	return names
}

// userOf returns the one user that a principal names.
func userOf(principal string) (string, bool) {
	name, ok := strings.CutPrefix(principal, kafka.PrincipalUser+":")
	return name, ok && name != kafka.Wildcard
}
