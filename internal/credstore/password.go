package credstore

import (
	"crypto/rand"
	"errors"
	"math/big"

	"kaasd/internal/kafka"
)

// NewScram derives a credential from a password with a random salt.
func NewScram(m kafka.ScramMechanism, password string) (kafka.ScramCredential, error) {
	if password == "" {
		return kafka.ScramCredential{}, errors.New("the password is empty")
	}
	return kafka.NewScramCredential(m, password, kafka.NewScramSalt(), kafka.ScramIterations)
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
