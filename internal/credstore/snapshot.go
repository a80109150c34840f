package credstore

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"kaasd/internal/kafka"
	"kaasd/internal/sorted"
)

// Snapshot is the immutable content of a valid file.
type Snapshot struct {
	Users  map[string]*User // by exact name
	SHA256 string           // hex digest of the file; empty if there is no file
	ACLs   []kafka.ACL      // of all users, sorted and distinct

	listed       []*User                  // Users in file order, which is also their order in memory
	byCN         map[string]*User         // users with authType tls, by tlsCN
	byAccount    map[ServiceAccount]*User // the first user in name order
	reloadMemory int64                    // estimated peak bytes of reloading this file

	sortOnce sync.Once
	names    sorted.Names
}

func emptySnapshot() *Snapshot { return newSnapshot(map[string]*User{}, nil, "") }

func newSnapshot(users map[string]*User, listed []*User, sha256 string) *Snapshot {
	s := &Snapshot{Users: users, SHA256: sha256, listed: listed, byCN: map[string]*User{}, byAccount: map[ServiceAccount]*User{}}
	s.ACLs = collectACLs(users)
	for _, u := range listed {
		if u.AuthType == AuthTLS && u.TLSCN != "" {
			s.byCN[u.TLSCN] = u
		}
		if a := u.ServiceAccount; u.AuthType == AuthServiceAccount && a != nil {
			if other := s.byAccount[*a]; other == nil || u.Username < other.Username {
				s.byAccount[*a] = u
			}
		}
	}
	return s
}

// All yields the users in file order. With many users, that is much faster than ranging over Users.
func (s *Snapshot) All() iter.Seq[*User] { return slices.Values(s.listed) }

// pairedWith yields each user of s and the user of that name in other, or nil. Two versions
// of a file mostly have the same order, which saves the lookups.
func (s *Snapshot) pairedWith(other *Snapshot) iter.Seq2[*User, *User] {
	return func(yield func(*User, *User) bool) {
		rest := other.listed
		for _, u := range s.listed {
			var match *User
			if len(rest) > 0 && rest[0].Username == u.Username {
				match = rest[0]
			} else {
				match = other.Users[u.Username]
			}
			if match != nil {
				rest = other.listed[match.position+1:]
			}
			if !yield(u, match) {
				return
			}
		}
	}
}

// Sorted returns the users in name order.
func (s *Snapshot) Sorted() []*User {
	return slices.SortedFunc(maps.Values(s.Users), func(a, b *User) int { return strings.Compare(a.Username, b.Username) })
}

// Scram returns the user's credential for the mechanism.
func (s *Snapshot) Scram(user string, m kafka.ScramMechanism) (kafka.ScramCredential, bool) {
	u, ok := s.Users[user]
	if !ok || u.Scram == nil || u.Scram.Mechanism != m {
		return kafka.ScramCredential{}, false
	}
	return *u.Scram, true
}

// Scrams yields the users that have a credential for the mechanism.
func (s *Snapshot) Scrams(m kafka.ScramMechanism) iter.Seq2[string, kafka.ScramCredential] {
	return func(yield func(string, kafka.ScramCredential) bool) {
		for name := range s.Users {
			if c, ok := s.Scram(name, m); ok && !yield(name, c) {
				return
			}
		}
	}
}

// Checksum returns the SHA-256 of the file.
func (s *Snapshot) Checksum() string { return s.SHA256 }

// Plain returns a password check if the user may log in with PLAIN.
func (s *Snapshot) Plain(user string) (check func(password string) bool, ok bool) {
	u, ok := s.Users[user]
	if !ok || u.password == nil {
		return nil, false
	}
	return u.checkPassword, true
}

// ByTLSCN returns the TLS user whose tlsCN is name.
func (s *Snapshot) ByTLSCN(name string) (*User, bool) {
	u, ok := s.byCN[name]
	return u, ok
}

// ByServiceAccount returns the user for the subject of a Kubernetes service account token.
func (s *Snapshot) ByServiceAccount(subject string) (*User, bool) {
	account, ok := strings.CutPrefix(subject, "system:serviceaccount:")
	if !ok {
		return nil, false
	}
	namespace, name, _ := strings.Cut(account, ":")
	u, ok := s.byAccount[ServiceAccount{Name: name, Namespace: namespace}]
	return u, ok
}

// Revoked returns the users whose connections must be closed: those that next removes or
// gives another authType. Changed keys do not count, because Kubernetes operators
// generate new salts for an unchanged password.
func Revoked(old, next *Snapshot) []string {
	var names []string
	for u, n := range old.pairedWith(next) {
		if n == nil || n.AuthType != u.AuthType {
			names = append(names, u.Username)
		}
	}
	slices.Sort(names)
	return names
}

// change counts the users that differ between two snapshots.
type change struct{ added, removed, quotas int }

func compare(old, next *Snapshot) change {
	var c change
	for u, n := range old.pairedWith(next) {
		switch {
		case n == nil && u.HasQuotas():
			c.quotas++
			fallthrough
		case n == nil:
			c.removed++
		case !sameQuotas(u, n):
			c.quotas++
		}
	}
	for n, u := range next.pairedWith(old) {
		if u != nil {
			continue
		}
		c.added++
		if n.HasQuotas() {
			c.quotas++
		}
	}
	return c
}

// Names returns the keys of Users. They are sorted at the first call, so that a reload does not
// pay for it.
func (s *Snapshot) Names() sorted.Names {
	s.sortOnce.Do(func() { s.names = sorted.NewNames(maps.Keys(s.Users)) })
	return s.names
}
