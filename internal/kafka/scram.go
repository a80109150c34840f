package kafka

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"hash"
	"math/big"
)

// ScramMechanism is a SCRAM variant, numbered as in the protocol (KIP-554).
type ScramMechanism int8

// The SCRAM mechanisms.
const (
	ScramUnknown ScramMechanism = 0
	ScramSHA256  ScramMechanism = 1
	ScramSHA512  ScramMechanism = 2
)

// ScramMechanisms lists the supported mechanisms in numeric order.
var ScramMechanisms = []ScramMechanism{ScramSHA256, ScramSHA512}

// The iteration counts that AlterUserScramCredentials accepts (KIP-554).
const (
	MinScramIterations = 4096
	MaxScramIterations = 16384
)

// ScramIterations is the iteration count of credentials that kaasd generates.
const ScramIterations = 8192

// A salt of kaasd has the form that Kafka's ScramFormatter gives it: a random 130-bit number in
// base 36, which usually has 25 or 26 digits. kafka-ts cannot log in unless a salt is text.
const (
	ScramSaltBits     = 130
	ScramSaltBase     = 36
	ScramSaltSeedSize = (ScramSaltBits + 7) / 8 // bytes
)

// NewScramSalt returns a random salt.
func NewScramSalt() []byte {
	seed := make([]byte, ScramSaltSeedSize)
	rand.Read(seed)
	return ScramSalt(seed)
}

// ScramSalt derives a salt from the first ScramSaltSeedSize bytes of a uniformly random seed.
func ScramSalt(seed []byte) []byte {
	n := new(big.Int).SetBytes(seed[:ScramSaltSeedSize])
	n.Rsh(n, 8*ScramSaltSeedSize-ScramSaltBits)
	return n.Append(nil, ScramSaltBase)
}

// String returns the mechanism's SASL name.
func (m ScramMechanism) String() string {
	switch m {
	case ScramSHA256:
		return "SCRAM-SHA-256"
	case ScramSHA512:
		return "SCRAM-SHA-512"
	}
	return "UNKNOWN"
}

// Hash returns a new instance of the mechanism's hash function H.
func (m ScramMechanism) Hash() hash.Hash {
	if m == ScramSHA256 {
		return sha256.New()
	}
	return sha512.New()
}

// Sum returns H(data).
func (m ScramMechanism) Sum(data []byte) []byte {
	h := m.Hash()
	h.Write(data)
	return h.Sum(nil)
}

// HMAC returns HMAC(key, text) with the mechanism's hash.
func (m ScramMechanism) HMAC(key []byte, text string) []byte {
	mac := hmac.New(m.Hash, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

// KeySize returns the length of the mechanism's keys in bytes.
func (m ScramMechanism) KeySize() int {
	if m == ScramSHA256 {
		return sha256.Size
	}
	return sha512.Size
}

// ScramCredential is the stored form of a password (RFC 5802). It can verify a login but
// cannot be used to log in.
type ScramCredential struct {
	Mechanism  ScramMechanism
	Salt       []byte
	StoredKey  []byte // H(ClientKey)
	ServerKey  []byte
	Iterations int
}

// NewScramCredential derives a credential from a password (RFC 5802 section 3). Like
// Kafka, it does not apply SASLprep.
func NewScramCredential(m ScramMechanism, password string, salt []byte, iterations int) (ScramCredential, error) {
	salted, err := pbkdf2.Key(m.Hash, password, salt, iterations, m.KeySize())
	if err != nil {
		return ScramCredential{}, fmt.Errorf("derive %s keys: %w", m, err)
	}
	return SaltedScramCredential(m, salted, salt, iterations), nil
}

// SaltedScramCredential derives a credential from the SaltedPassword that clients send
// in AlterUserScramCredentials (KIP-554).
func SaltedScramCredential(m ScramMechanism, salted, salt []byte, iterations int) ScramCredential {
	return ScramCredential{
		Mechanism:  m,
		Salt:       salt,
		StoredKey:  m.Sum(m.HMAC(salted, "Client Key")),
		ServerKey:  m.HMAC(salted, "Server Key"),
		Iterations: iterations,
	}
}

// String describes the credential without revealing its keys.
func (c ScramCredential) String() string {
	return fmt.Sprintf("%s, %d iterations", c.Mechanism, c.Iterations)
}
