package auth

import (
	"crypto/sha256"
	"crypto/subtle"
	"fmt"

	"kaasd/internal/kafka"
)

// StaticUsers are users defined in the broker configuration. They cannot change
// while the broker runs. The zero value has no users.
type StaticUsers struct {
	// Plain maps usernames to passwords from a listener's sasl.jaas.config. It
	// takes precedence over Secrets.
	Plain map[string]string
	// Scram is used when Secrets has no credential for the user and mechanism.
	Scram ScramUsers
}

// ScramUsers holds credentials by mechanism and username.
type ScramUsers map[kafka.ScramMechanism]map[string]kafka.ScramCredential

// NewScramUsers derives a credential for each user and mechanism. The salts are
// derived from saltKey like decoy salts: a salt that changed on restart would
// reveal that the user exists.
func NewScramUsers(passwords map[string]string, saltKey []byte) (ScramUsers, error) {
	users := ScramUsers{}
	for _, m := range kafka.ScramMechanisms {
		users[m] = map[string]kafka.ScramCredential{}
		for name, password := range passwords {
			salt, iterations := new(ScramProfiles).decoy(saltKey, m, name)
			c, err := kafka.NewScramCredential(m, password, salt, iterations)
			if err != nil {
				return nil, fmt.Errorf("derive %s credential of user %q: %w", m, name, err)
			}
			users[m][name] = c
		}
	}
	return users, nil
}

// Has reports whether user has a credential for any mechanism.
func (u StaticUsers) Has(user string) bool {
	for _, credentials := range u.Scram {
		if _, ok := credentials[user]; ok {
			return true
		}
	}
	_, ok := u.Plain[user]
	return ok
}

// checkPlain verifies a password. It does the same work whether or not the user exists.
func (u StaticUsers) checkPlain(user, password string) (match, exists bool) {
	stored, exists := u.Plain[user]
	got, want := sha256.Sum256([]byte(password)), sha256.Sum256([]byte(stored))
	return subtle.ConstantTimeCompare(got[:], want[:]) == 1 && exists, exists
}
