package tenantplan

import (
	"fmt"
	"slices"
	"strings"

	"kaasd/internal/auth"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/stored"
)

// Review reads the effects of an edit that no person reads. A rule that is harmless inside a
// namespace is not outside, so it looks at the users who join or leave one.
type Review struct {
	stored.Edit
	ACLs []*auth.Index // of the Kafka API and of the credentials file
}

// rules returns the ALLOW rules that name a user and give one of the operations of e on a type of resource.
func (r Review) rules(user string, e Effect, t kafka.ResourceType, operations ...kafka.Operation) (found []kafka.ACL) {
	for _, index := range r.ACLs {
		for a := range index.OfPrincipal(kafka.User(user)) {
			gives := func(op kafka.Operation) bool {
				return e.Includes(op) && (a.Operation == op || a.Operation == kafka.OpAll)
			}
			if a.Permission == kafka.PermissionAllow && a.Type == t && slices.ContainsFunc(operations, gives) {
				found = append(found, a)
			}
		}
	}
	return found
}

func spellsOut(a kafka.ACL, name string) bool {
	return a.Name == name || a.Pattern == kafka.PatternPrefixed && strings.HasPrefix(name, a.Name)
}

// crossers returns the users of e who are outside all namespaces in one set, and in one in the other.
func crossers(e Effect, outside, inside *stored.Set) []string {
	return slices.DeleteFunc(slices.Clone(e.Users.Names), func(user string) bool {
		return outside.OfUser(user).Namespace() != nil || inside.OfUser(user).Namespace() == nil
	})
}

// Diverted returns the parts of e in which a user who joins a namespace loses Read or Write on a topic
// that one of its own rules names. Its clients would use another topic, now or once that exists.
func (r Review) Diverted(e Effect) (parts []Effect) {
	if e.Kind != Loss || e.Of != OfTopic {
		return nil
	}
	for _, user := range crossers(e, r.Old, r.Next) {
		rules := r.rules(user, e, kafka.ResourceTopic, kafka.OpRead, kafka.OpWrite)
		part := Effect{Kind: Redirect, Of: OfTopic, Users: ListOf(user), To: r.Next.OfUser(user).Prefix}
		for _, topic := range e.Names.Names {
			isNamed := slices.ContainsFunc(rules, func(a kafka.ACL) bool { return spellsOut(a, topic) })
			if isNamed && !r.Old.OfUser(user).Owns(topic) { // a user is meant to lose the tenant that it leaves
				part.Names.add(topic)
			}
		}
		if !part.Names.IsZero() {
			parts = append(parts, part)
		}
	}
	return parts
}

// Reimports returns an effect for each local name that changes from one imported topic to another.
// Unlike a plan, it has those of a namespace without known users too.
func (r Review) Reimports() (effects []Effect) {
	for _, c := range r.Changes {
		old, next := c.Old.Namespace(), c.Next.Namespace()
		for _, local := range old.ChangedImports(next) {
			if from, to := old.ImportAs(local), next.ImportAs(local); from != "" && to != "" {
				effects = append(effects, Effect{Kind: Reimport, Users: ListOf(c.Old.Users...), Names: ListOf(local), From: from, To: to})
			}
		}
	}
	return effects
}

// Removes reports whether all the users leave their tenants, and join no other.
func (r Review) Removes(users List) bool {
	isOther := func(user string) bool { return r.Old.OfUser(user) == nil || r.Next.OfUser(user) != nil }
	return users.More == 0 && !slices.ContainsFunc(users.Names, isOther)
}

// AddsToNamespace reports whether any user may join a namespace.
func (r Review) AddsToNamespace() bool {
	return slices.ContainsFunc(r.Changes, func(c stored.Change) bool {
		isNew := func(user string) bool { return c.Old == nil || !c.Old.HasUser(user) }
		return c.Next.Namespace() != nil && slices.ContainsFunc(c.Next.Users, isNew)
	})
}

// foreign returns the names of e that belong to a tenant of which a user is no member before or
// after the edit, and those tenants.
func (r Review) foreign(e Effect, user string) (names, tenants []string) {
	for _, name := range e.Names.Names {
		owner := r.Old.OfName(name)
		if owner != nil && !r.Old.OfUser(user).Owns(name) && !r.Next.OfUser(user).Owns(name) {
			names = append(names, name)
			tenants = append(tenants, owner.Name)
		}
	}
	return names, ListOf(tenants...).Names
}

// dataOperations read, change or destroy data.
var dataOperations = []kafka.Operation{kafka.OpRead, kafka.OpWrite, kafka.OpDelete, kafka.OpAlter, kafka.OpAlterConfigs}

// Outsiders says whom a pending edit leaves outside their namespaces, and whose data they reach there.
func (r Review) Outsiders(effects []Effect) (sentences []string) {
	var users, reaching, reached []string
	for _, e := range effects {
		if e.Kind != Loss || !e.IsAboutData() || !slices.ContainsFunc(dataOperations, e.Includes) {
			continue
		}
		for _, user := range crossers(e, r.Old, r.Next) {
			users = append(users, user)
			if _, tenants := r.foreign(e, user); len(tenants) > 0 {
				reaching = append(reaching, user)
				reached = append(reached, tenants...)
			}
		}
	}
	if len(users) > 0 {
		sentences = append(sentences, "still outside the namespace: "+ListOf(users...).describe(OfUser))
	}
	if len(reaching) > 0 {
		sentences = append(sentences, fmt.Sprintf("%s can reach the data of %s",
			ListOf(reaching...).describe(OfUser), ListOf(reached...).describe(OfTenant)))
	}
	return sentences
}
