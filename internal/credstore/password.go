package credstore

import (
	"crypto/rand"
	"errors"
	"math/big"
	"reflect"
	"unicode/utf8"

	"kaasd/internal/kafka"
)

// NewScram derives a credential from a password with a random salt.
func NewScram(m kafka.ScramMechanism, password string) (kafka.ScramCredential, error) {
	if password == "" {
		return kafka.ScramCredential{}, errors.New("the password is empty")
	}
	return kafka.NewScramCredential(m, password, kafka.NewScramSalt(), kafka.ScramIterations)
}

// StoresPassword reports whether the user's only credential is one that NewScram could return.
func (u *User) StoresPassword(m kafka.ScramMechanism, password string) bool {
	if u.Scram == nil || u.HasPlainPassword() || !utf8.Valid(u.Scram.Salt) { // some clients need a salt of text
		return false
	}
	derived, err := kafka.NewScramCredential(m, password, u.Scram.Salt, kafka.ScramIterations)
	return err == nil && reflect.DeepEqual(derived, *u.Scram)
}

// passwordLetters omits characters that are easily confused.
const passwordLetters = "ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz23456789"

// passwordSize yields 139 bits of entropy.
const passwordSize = 24

// NewPassword returns a random password.
func NewPassword() string {
	password := make([]byte, passwordSize)
	for i := range password {
		n, err := rand.Int(rand.Reader, big.NewInt(int64(len(passwordLetters))))
		if err != nil { // unreachable: rand.Reader does not return errors
			panic("credstore: no randomness: " + err.Error())
		}
		password[i] = passwordLetters[n.Int64()]
	}
	return string(password)
}
