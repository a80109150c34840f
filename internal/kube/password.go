package kube

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"kaasd/internal/credstore"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/kafka"
)

const (
	passwordKey     = "password" // in generated Secrets
	caKey           = "ca.crt"
	maxPasswordSize = 1024
)

// clientEndpoint returns the part of a client file that all users share. It has no address if the options
// have none.
func (o Options) clientEndpoint(secrets map[string]*secret) (l clientfile.Login, err error) {
	protocol, address, _ := strings.Cut(o.ClientAddress, "://")
	l = clientfile.Login{Bootstrap: address, TLS: protocol == "SASL_SSL"}
	if o.ClientCASecret == "" {
		return l, nil
	}
	// A generated Secret is never updated, so it must wait for a certificate that is still being issued.
	source := secrets[o.ClientCASecret]
	if source == nil {
		return l, fmt.Errorf("the brokers' TLS Secret %q does not exist", o.ClientCASecret)
	}
	l.CAs = source.certificates()
	return l, nil
}

// newPasswordSecret returns a Secret with a random password, the keys that Strimzi uses, and
// client files if login has an address. Kubernetes deletes it together with its owner.
func newPasswordSecret(name, apiVersion string, owner *kafkaUser, login clientfile.Login) *secret {
	login.Comment = "The Kafka login of the KafkaUser " + owner.Name + ". Keep this file secret."
	login.User = owner.Name
	login.Password = credstore.NewPassword()
	login.Mechanism = scramMechanisms[owner.spec.authType]
	s := newSecret(name, map[string][]byte{passwordKey: []byte(login.Password), "sasl.jaas.config": []byte(login.JAAS())})
	if login.Bootstrap != "" {
		env, _ := login.Env() // neither a resource's name nor a valid address has control characters
		s.Data["bootstrap.servers"] = []byte(login.Bootstrap)
		s.Data["client.properties"] = []byte(login.Text())
		s.Data["client.env"] = []byte(env)
	}
	if login.CAs != "" {
		s.Data[caKey] = []byte(login.CAs)
	}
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
