package auth

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"

	"kaasd/internal/kafka"
)

// plainLogin is the server side of PLAIN (RFC 4616).
type plainLogin struct {
	secrets Secrets
	options Options
	name    string
	static  bool
}

func (p *plainLogin) user() string   { return p.name }
func (p *plainLogin) isStatic() bool { return p.static }
func (p *plainLogin) token() *Token  { return nil }

func (p *plainLogin) step(token []byte) ([]byte, bool, *kafka.Error) {
	parts := bytes.SplitN(token, []byte{0}, 4) // the limit bounds the allocation for a token of NULs
	if len(parts) != 3 {
		return nil, false, malformed(Plain, "expected three fields separated by NUL")
	}
	authzid, name, password := string(parts[0]), string(parts[1]), string(parts[2])
	p.name = name
	switch {
	case name == "":
		return nil, false, malformed(Plain, "the user name is empty")
	case password == "":
		return nil, false, malformed(Plain, "the password is empty")
	case authzid != "" && authzid != name:
		return nil, false, authzidMismatch()
	}
	if failure := p.options.admit(name); failure != nil {
		return nil, false, failure
	}
	check, ok := p.secrets.Plain(name)
	if !ok {
		check = decoyCheck
	}
	match := check(password)
	if staticMatch, exists := p.options.Static.checkPlain(name, password); exists {
		match, p.static = staticMatch, true
	}
	if !match {
		return nil, false, InvalidCredentials()
	}
	return []byte{}, true, nil
}

// decoyCheck is the password check for unknown users. It takes as long as a real check
// and always fails.
func decoyCheck(password string) bool {
	sum := sha256.Sum256([]byte(password))
	subtle.ConstantTimeCompare(sum[:], make([]byte, sha256.Size))
	return false
}

// authzidMismatch returns the error for an attempt to act as another user.
func authzidMismatch() *kafka.Error {
	return kafka.Errorf(kafka.SASLAuthenticationFailed, "authentication failed: the authorization ID must be empty or equal to the username")
}
