package auth

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/sorted"
)

// Index is an immutable set of ACLs, organized for lookup by resource and by principal. A
// request is decided by the rules of its principal and of User:*, however many others there
// are. A nil Index is empty.
type Index struct {
	all        rules
	principals sorted.List[*principalRules] // by principal
	anyUser    rules                        // those of User:*, which every request needs
}

// principalRules are the ACLs that name one principal.
type principalRules struct {
	principal kafka.Principal
	rules     rules
}

var (
	anyUser     = kafka.User(kafka.Wildcard)
	anyUserText = anyUser.String()
)

// NewIndex indexes acls.
func NewIndex(acls []kafka.ACL) *Index {
	all := make([]*rule, len(acls))
	for i, a := range acls {
		all[i] = newRule(a)
	}
	slices.SortFunc(all, func(a, b *rule) int { return a.Compare(b.ACL) })
	all = slices.CompactFunc(all, func(a, b *rule) bool { return a.ACL == b.ACL })
	byPrincipal := map[kafka.Principal][]*rule{}
	for _, r := range all {
		p := principalOf(r.ACL)
		byPrincipal[p] = append(byPrincipal[p], r)
	}
	principals := make([]*principalRules, 0, len(byPrincipal))
	for p, own := range byPrincipal {
		principals = append(principals, &principalRules{p, sorted.New(own)})
	}
	slices.SortFunc(principals, func(a, b *principalRules) int { return comparePrincipals(a.principal, b.principal) })
	return &Index{all: sorted.New(all), principals: sorted.New(principals), anyUser: sorted.New(byPrincipal[anyUser])}
}

// With returns a copy of x that has a.
func (x *Index) With(a kafka.ACL) *Index {
	r := newRule(a)
	return x.edit(principalOf(a), func(list rules) rules { return list.With(atACL(a), r) })
}

// Without returns a copy of x that lacks a.
func (x *Index) Without(a kafka.ACL) *Index {
	return x.edit(principalOf(a), func(list rules) rules { return list.Without(atACL(a)) })
}

// edit returns a copy of x in which change has replaced the lists with the ACLs of p.
func (x *Index) edit(p kafka.Principal, change func(rules) rules) *Index {
	next := *x.orEmpty()
	next.all = change(next.all)
	own := change(next.rulesOf(p))
	if len(own) == 0 {
		next.principals = next.principals.Without(atPrincipal(p))
	} else {
		next.principals = next.principals.With(atPrincipal(p), &principalRules{p, own})
	}
	if p == anyUser {
		next.anyUser = own
	}
	return &next
}

var emptyIndex Index

func (x *Index) orEmpty() *Index { return cmp.Or(x, &emptyIndex) }

// Has reports whether a is in x.
func (x *Index) Has(a kafka.ACL) bool {
	_, found := x.orEmpty().all.Get(atACL(a))
	return found
}

// All yields the ACLs in the order of kafka.ACL.Compare.
func (x *Index) All() iter.Seq[kafka.ACL] { return eachACL(x.orEmpty().all) }

// OfPrincipal yields the ACLs that name p, in the same order.
func (x *Index) OfPrincipal(p kafka.Principal) iter.Seq[kafka.ACL] {
	return eachACL(x.orEmpty().rulesOf(p))
}

// Within yields the ACLs for topics, groups and transactional IDs whose resource name begins
// with prefix, in the same order.
func (x *Index) Within(prefix string) iter.Seq[kafka.ACL] {
	return func(yield func(kafka.ACL) bool) {
		more := true
		for _, t := range ownedTypes {
			x.orEmpty().all.Ascend(beforeName(t, prefix), func(r *rule) bool {
				if r.Type != t || !strings.HasPrefix(r.Name, prefix) {
					return false
				}
				more = yield(r.ACL)
				return more
			})
			if !more {
				return
			}
		}
	}
}

// Candidates yields every ACL that f matches, and possibly others, in any order and possibly
// twice. It uses the name and the principal of f to skip the rest.
func (x *Index) Candidates(f kafka.ACLFilter) iter.Seq[kafka.ACL] {
	list := x.orEmpty().all
	if f.Principal != nil {
		list = x.orEmpty().rulesOf(principalOf(kafka.ACL{Principal: *f.Principal}))
	}
	if f.Name == nil || *f.Name == "" {
		return eachACL(list)
	}
	return func(yield func(kafka.ACL) bool) {
		more := true
		for t := kafka.ResourceAny + 1; more && t <= kafka.ResourceUser; t++ {
			if f.Type != kafka.ResourceAny && f.Type != t {
				continue
			}
			visitMatches(list, kafka.Resource{Type: t, Name: *f.Name}, func(r *rule) bool {
				more = yield(r.ACL)
				return more
			})
		}
	}
}

func eachACL(list rules) iter.Seq[kafka.ACL] {
	return func(yield func(kafka.ACL) bool) {
		list.Ascend(func(*rule) int { return 1 }, func(r *rule) bool { return yield(r.ACL) })
	}
}

func (x *Index) rulesOf(p kafka.Principal) rules {
	if own, found := x.principals.Get(atPrincipal(p)); found {
		return own.rules
	}
	return nil
}

// Covers reports whether an ACL of any principal applies to r.
func (x *Index) Covers(r kafka.Resource) (found bool) {
	visitMatches(x.orEmpty().all, r, func(*rule) bool {
		found = true
		return false
	})
	return found
}

func principalOf(a kafka.ACL) kafka.Principal {
	kind, name, _ := strings.Cut(a.Principal, ":")
	return kafka.Principal{Type: kind, Name: name}
}

func comparePrincipals(a, b kafka.Principal) int {
	if order := strings.Compare(a.Name, b.Name); order != 0 {
		return order
	}
	return strings.Compare(a.Type, b.Type)
}

func atPrincipal(p kafka.Principal) func(*principalRules) int {
	return func(own *principalRules) int { return comparePrincipals(own.principal, p) }
}
