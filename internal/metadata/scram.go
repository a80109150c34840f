package metadata

import (
	"fmt"
	"iter"
	"slices"

	"kaasd/internal/kafka"
)

// ScramCredentialSet adds or replaces a user's credential for one mechanism. It does not
// contain the password.
type ScramCredentialSet struct {
	User       Name                 `json:"user"`
	Mechanism  kafka.ScramMechanism `json:"mechanism"`
	Salt       []byte               `json:"salt"`
	StoredKey  []byte               `json:"storedKey"`
	ServerKey  []byte               `json:"serverKey"`
	Iterations int                  `json:"iterations"`
}

// ScramCredentialRemoved deletes a user's credential for one mechanism.
type ScramCredentialRemoved struct {
	User      Name                 `json:"user"`
	Mechanism kafka.ScramMechanism `json:"mechanism"`
}

func (ScramCredentialSet) kind() string     { return "ScramCredentialSet" }
func (ScramCredentialRemoved) kind() string { return "ScramCredentialRemoved" }

// NewScramCredentialSet returns the change that stores c for user.
func NewScramCredentialSet(user string, c kafka.ScramCredential) ScramCredentialSet {
	return ScramCredentialSet{
		User: Name(user), Mechanism: c.Mechanism, Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: c.Iterations,
	}
}

func (c ScramCredentialSet) apply(d *Draft) error {
	switch {
	case !slices.Contains(kafka.ScramMechanisms, c.Mechanism):
		return fmt.Errorf("user %q: unknown SCRAM mechanism %d", c.User, c.Mechanism)
	case len(c.StoredKey) != c.Mechanism.KeySize() || len(c.ServerKey) != c.Mechanism.KeySize() || c.Iterations < 1:
		return fmt.Errorf("invalid %s credential for user %q: keys of %d and %d bytes, %d iterations",
			c.Mechanism, c.User, len(c.StoredKey), len(c.ServerKey), c.Iterations)
	}
	d.charge(c)
	d.scrams.put(scramKey{string(c.User), c.Mechanism}, &kafka.ScramCredential{
		Mechanism: c.Mechanism, Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: c.Iterations,
	})
	d.scramUsers = d.scramUsers.With(string(c.User))
	d.scramVersion++
	return nil
}

func (c ScramCredentialRemoved) apply(d *Draft) error {
	key := scramKey{string(c.User), c.Mechanism}
	if _, ok := d.scrams.get(key); !ok {
		return kafka.Errorf(kafka.ResourceNotFound, "user %q has no %s credential", c.User, c.Mechanism)
	}
	d.charge(c)
	d.scrams.remove(key)
	if !d.HasScram(key.user) {
		d.scramUsers = d.scramUsers.Without(key.user)
	}
	d.scramVersion++
	return nil
}

func (c ScramCredentialSet) growth(m *Image) (kind entryKind, bytes int) {
	return scramEntries, entryOverhead[scramEntries] + len(c.User) + len(c.Salt) - m.scramBytes(scramKey{string(c.User), c.Mechanism})
}

func (c ScramCredentialRemoved) growth(m *Image) (kind entryKind, bytes int) {
	return scramEntries, -m.scramBytes(scramKey{string(c.User), c.Mechanism})
}

// scramBytes returns a credential's estimated memory use, or 0 if it does not exist.
func (m *Image) scramBytes(key scramKey) int {
	c, ok := m.scrams.get(key)
	if !ok {
		return 0
	}
	return entryOverhead[scramEntries] + len(key.user) + len(c.Salt)
}

func (c ScramCredentialSet) checkNew(m *Image) error {
	switch old, there := m.scrams.get(scramKey{string(c.User), c.Mechanism}); {
	case !there && len(c.User) > kafka.MaxName:
		return kafka.Errorf(kafka.UnacceptableCredential, "the user name %.64q~ has %d bytes; the maximum is %d", string(c.User), len(c.User), kafka.MaxName)
	case len(c.Salt) > kafka.MaxName && (!there || len(c.Salt) > len(old.Salt)):
		return kafka.Errorf(kafka.UnacceptableCredential, "the salt of user %.64q has %d bytes; the maximum is %d", string(c.User), len(c.Salt), kafka.MaxName)
	}
	return nil
}

func (ScramCredentialRemoved) checkNew(*Image) error { return nil }

// scramKey identifies a credential. A user can have one per mechanism.
type scramKey struct {
	user      string
	mechanism kafka.ScramMechanism
}

func (k scramKey) hash() uint8 { return hashName(k.user) }

// Scram returns a credential that was set through the Kafka API.
func (m *Image) Scram(user string, mechanism kafka.ScramMechanism) (kafka.ScramCredential, bool) {
	c, ok := m.scrams.get(scramKey{user, mechanism})
	if !ok {
		return kafka.ScramCredential{}, false
	}
	return *c, true
}

// ScramVersion changes whenever a SCRAM credential does. It is comparable only between
// images of the same store.
func (m *Image) ScramVersion() int { return m.scramVersion }

// Scrams yields each user and credential of a mechanism, in no particular order.
func (m *Image) Scrams(mechanism kafka.ScramMechanism) iter.Seq2[string, kafka.ScramCredential] {
	return func(yield func(string, kafka.ScramCredential) bool) {
		for key, c := range m.scrams.all() {
			if key.mechanism == mechanism && !yield(key.user, *c) {
				return
			}
		}
	}
}

// HasScram reports whether a user has a credential for any mechanism.
func (m *Image) HasScram(user string) bool {
	for _, mechanism := range kafka.ScramMechanisms {
		if _, ok := m.Scram(user, mechanism); ok {
			return true
		}
	}
	return false
}

// ScramUsers returns the sorted names of the users that have credentials.
func (m *Image) ScramUsers() []string { return slices.Collect(m.ScramUsersMatching("*")) }

// ScramUsersMatching yields the ScramUsers of each pattern; see sorted.List.Matching.
func (m *Image) ScramUsersMatching(patterns ...string) iter.Seq[string] {
	return m.scramUsers.Matching(patterns...)
}

// RemovedScrams returns the user of each credential that m has and next lacks.
func (m *Image) RemovedScrams(next *Image) (users []string) {
	for key := range m.scrams.unshared(&next.scrams) {
		if _, kept := next.scrams.get(key); !kept {
			users = append(users, key.user)
		}
	}
	return users
}
