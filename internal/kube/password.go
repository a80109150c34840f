package kube

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
)

const (
	passwordKey     = "password" // in generated Secrets
	maxPasswordSize = 1024
)

// newPasswordSecret returns a Secret with a random password and the keys that Strimzi
// uses. Kubernetes deletes it together with its owner.
func newPasswordSecret(name, apiVersion string, owner *kafkaUser) *secret {
	password := credstore.NewPassword()
	s := newSecret(name, map[string][]byte{
		passwordKey:        []byte(password),
		"sasl.jaas.config": fmt.Appendf(nil, "org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;", owner.Name, password),
	})
	s.OwnerReferences = []metav1.OwnerReference{{APIVersion: apiVersion, Kind: userKind, Name: owner.Name, UID: owner.UID}}
	return s
}

// generatedFor reports whether s holds the generated password of u. A resource does not
// inherit the password of a deleted one with the same name. A Secret that was restored
// from a backup has no owner, but still has its labels.
func (s *secret) generatedFor(u *kafkaUser) bool {
	for _, owner := range s.OwnerReferences {
		if owner.UID == u.UID {
			return true
		}
	}
	return len(s.OwnerReferences) == 0 && (s.managed() || s.Labels["strimzi.io/kind"] == userKind)
}

// keyInput identifies what SCRAM keys were derived from.
type keyInput struct {
	username  string
	mechanism kafka.ScramMechanism
	password  [sha256.Size]byte
}

// deriveKeys returns the keys of previous if they match the password, and otherwise keys
// with a new salt. previous may be nil.
func deriveKeys(m kafka.ScramMechanism, password string, previous *entry) (*scramKeys, error) {
	if previous != nil && previous.Scram != nil && previous.Scram.Iterations <= kafka.MaxScramIterations {
		old := previous.Scram
		c, err := kafka.NewScramCredential(m, password, old.Salt, old.Iterations)
		if err == nil && bytes.Equal(c.StoredKey, old.StoredKey) && bytes.Equal(c.ServerKey, old.ServerKey) {
			return old, nil
		}
	}
	c, err := credstore.NewScram(m, password)
	if err != nil {
		return nil, err
	}
	return &scramKeys{c.Salt, c.StoredKey, c.ServerKey, c.Iterations}, nil
}
