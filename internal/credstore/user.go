package credstore

import (
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"strings"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// The known values of authType. Users with another value keep their quotas but cannot
// log in.
const (
	AuthScramSHA512    = "scram-sha-512"
	AuthScramSHA256    = "scram-sha-256"
	AuthTLS            = "tls"
	AuthPlain          = "plain"
	AuthServiceAccount = "kubernetes-serviceaccount"
	AuthExternal       = "external" // only quotas and ACLs, for a user who logs in by other means
)

// User is one immutable entry of the file.
type User struct {
	Username       string
	AuthType       string
	Scram          *kafka.ScramCredential // nil without usable keys
	TLSCN          string
	ServiceAccount *ServiceAccount
	Quotas         map[string]float64 // enforced base quotas by Kafka's key; users with equal quotas share the map
	Rates          *tenant.Rates      // the byte rates, if they are observed or have a burst; otherwise nil
	ACLs           []kafka.ACL

	password     *[sha256.Size]byte // digest of plainPassword, or nil
	position     int                // in Snapshot.listed
	loginProblem string             // why the user cannot log in, or ""
	mistyped     bool               // its username or tlsCN
}

// ServiceAccount identifies a Kubernetes service account.
type ServiceAccount struct{ Name, Namespace string }

// CanLogin reports whether the user can authenticate and, if not, why.
func (u *User) CanLogin() (bool, string) { return u.loginProblem == "", u.loginProblem }

// HasLoginMistake reports whether the entry has a finding of the kind CannotLogIn or MistypedName.
func (u *User) HasLoginMistake() bool {
	return u.mistyped || u.loginProblem != "" && u.AuthType != AuthExternal
}

// HasPlainPassword reports whether the user may log in with PLAIN.
func (u *User) HasPlainPassword() bool { return u.password != nil }

// checkPassword compares digests, so timing reveals neither the content nor the length
// of the password.
func (u *User) checkPassword(password string) bool {
	sum := sha256.Sum256([]byte(password))
	return subtle.ConstantTimeCompare(sum[:], u.password[:]) == 1
}

// mechanism returns the SCRAM mechanism of an authType, or ScramUnknown.
func mechanism(authType string) kafka.ScramMechanism {
	switch authType {
	case AuthScramSHA512:
		return kafka.ScramSHA512
	case AuthScramSHA256:
		return kafka.ScramSHA256
	}
	return kafka.ScramUnknown
}

func scramAuthType(m kafka.ScramMechanism) string {
	if m == kafka.ScramSHA256 {
		return AuthScramSHA256
	}
	return AuthScramSHA512
}

func isKnownAuthType(authType string) bool {
	switch authType {
	case AuthScramSHA512, AuthScramSHA256, AuthTLS, AuthPlain, AuthServiceAccount, AuthExternal:
		return true
	}
	return false
}

// canonicalAuthType also accepts Kafka's spellings, such as SCRAM-SHA-512.
func canonicalAuthType(authType string) string {
	if lower := strings.ReplaceAll(strings.ToLower(authType), "_", "-"); isKnownAuthType(lower) {
		return lower
	}
	return authType
}

// resolveLogin drops credentials that do not fit the authType, and sets loginProblem if
// none remain.
func (u *User) resolveLogin() {
	m := mechanism(u.AuthType)
	problem := scramProblem(m, u.Scram)
	if problem != "" {
		u.Scram = nil
	}
	if m == kafka.ScramUnknown && u.AuthType != AuthPlain {
		u.password = nil
	}
	switch {
	case u.password != nil || u.Scram != nil:
	case u.AuthType == AuthPlain:
		u.loginProblem = "plainPassword is missing"
	case u.AuthType == AuthTLS && u.TLSCN == "":
		u.loginProblem = "tlsCN is missing"
	case u.AuthType == AuthServiceAccount && u.ServiceAccount == nil:
		u.loginProblem = "serviceAccount is missing"
	case u.AuthType == AuthExternal:
		u.loginProblem = "authType is external"
	case !isKnownAuthType(u.AuthType):
		u.loginProblem = fmt.Sprintf("authType %.64q is not known", textfile.SafeName(u.AuthType))
	case m != kafka.ScramUnknown:
		u.loginProblem = problem
	}
}

// scramProblem returns why c is unusable for m. If c is usable, it sets c.Mechanism and
// returns "".
func scramProblem(m kafka.ScramMechanism, c *kafka.ScramCredential) string {
	switch {
	case m == kafka.ScramUnknown:
		return "not a SCRAM entry"
	case c == nil:
		return "scram is missing"
	case len(c.Salt) == 0:
		return "scram.salt is empty"
	case len(c.StoredKey) != m.KeySize():
		return fmt.Sprintf("scram.storedKey has %d bytes, %s requires %d", len(c.StoredKey), m, m.KeySize())
	case len(c.ServerKey) != m.KeySize():
		return fmt.Sprintf("scram.serverKey has %d bytes, %s requires %d", len(c.ServerKey), m, m.KeySize())
	}
	c.Mechanism = m
	return ""
}
