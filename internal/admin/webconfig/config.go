package webconfig

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"golang.org/x/crypto/bcrypt"

	"kaasd/internal/auth/certificate"
	"kaasd/internal/input/textfile"
	"kaasd/internal/input/watch"
)

// config is the immutable, parsed content of a web config and the files it names.
type config struct {
	sum       [sha256.Size]byte    // of all files
	blank     bool                 // the file is empty
	tls       *tls.Config          // nil for plain HTTP
	pair      *certificate.KeyPair // nil for plain HTTP
	clientCAs certificate.CABundle
	sans      bool   // client_allowed_sans is set
	joinedSAN string // an item of it that has absorbed the next one
	headers   map[string]string
	users     map[string][]byte // bcrypt hashes by username; empty disables basic auth
	decoyHash []byte            // verified for unknown users, so that they take as long as real ones
}

// maxSize is the size limit of each file, in bytes.
const maxSize = 1 << 20

// readConfig reads a web config and the files it names.
func readConfig(read watch.ReadFunc, path string) (*config, error) {
	content, err := textfile.ReadWith(read, path, maxSize)
	if err != nil {
		return nil, err
	}
	file, err := decode(path, content)
	if err != nil {
		return nil, err
	}
	c := &config{blank: len(bytes.TrimSpace(content)) == 0, headers: file.HTTP.Headers, users: map[string][]byte{}}
	if err := c.loadUsers(file.Users); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if err := c.loadTLS(read, content, &file.TLS); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}

// Changes that require a restart.
var (
	errTLSToggled       = errors.New("turning TLS on or off requires a restart")
	errEmptied          = errors.New("the file is empty and may be partly written (restart to apply an empty file)")
	errNoUsers          = errors.New("removing basic_auth_users requires a restart (is the file partly written?)")
	errWeakerClientAuth = errors.New("weakening client_auth_type requires a restart (is the file partly written?)")
	errNoSANs           = errors.New("removing client_allowed_sans requires a restart (is the file partly written?)")
)

// checkTransition rejects a reload that weakens access control. A partly written file is
// often valid YAML that merely lacks the restrictions.
func (c *config) checkTransition(next *config) error {
	switch {
	case next.blank && !c.blank:
		return errEmptied
	case (next.tls == nil) != (c.tls == nil):
		return errTLSToggled
	case len(next.users) == 0 && len(c.users) > 0:
		return errNoUsers
	case next.certPolicy() < c.certPolicy():
		return errWeakerClientAuth
	case c.sans && !next.sans:
		return errNoSANs
	}
	return nil
}

// certPolicy returns the effective requirement. client_allowed_sans makes an optional
// certificate mandatory.
func (c *config) certPolicy() certPolicy {
	if c.tls == nil {
		return noCert
	}
	switch auth := c.tls.ClientAuth; {
	case auth == tls.RequireAndVerifyClientCert, auth == tls.VerifyClientCertIfGiven && c.sans:
		return verifiedCert
	case auth == tls.RequireAnyClientCert, auth == tls.RequestClientCert && c.sans:
		return anyCert
	}
	return noCert
}

// certPolicy is a client certificate requirement, from weakest to strictest.
type certPolicy int

const (
	noCert       certPolicy = iota
	anyCert                 // even a self-signed one
	verifiedCert            // issued by a trusted CA
)

// restricted reports whether clients must authenticate.
func (c *config) restricted() bool { return len(c.users) > 0 || c.certPolicy() == verifiedCert }

// openReason explains why access is unrestricted, or returns "".
func (c *config) openReason() string {
	const noUsers = "basic_auth_users is not set"
	const noAuth = "client_auth_type is not RequireAndVerifyClientCert, and " + noUsers
	switch {
	case c.restricted():
		return ""
	case c.blank:
		return "no password or certificate is required: the file is empty"
	case c.certPolicy() == anyCert:
		return "self-signed client certificates are accepted: " + noAuth
	case c.tls != nil && c.tls.ClientAuth != tls.NoClientCert:
		return "client certificates are optional: " + noAuth
	}
	return "no password or certificate is required: " + noUsers
}

// Certificate returns the server certificate that the web config at path names, or nil
// if it does not enable TLS.
func Certificate(path string) (*x509.Certificate, error) {
	content, err := textfile.ReadWith(watch.Read, path, maxSize)
	if err != nil {
		return nil, err
	}
	file, err := decode(path, content)
	if err != nil || !file.TLS.enabled() {
		return nil, err
	}
	var c config
	if err := c.loadTLS(watch.Read, content, &file.TLS); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return c.pair.TLS.Leaf, nil
}

// maxCost is the highest accepted bcrypt cost. One verification at this cost takes about
// a second, and blocks all others.
const maxCost = 14

// loadUsers validates the password hashes and creates a decoy hash with the highest cost
// among them.
func (c *config) loadUsers(users passwords) error {
	slowest := bcrypt.MinCost
	for name, hash := range users {
		cost, err := bcrypt.Cost([]byte(hash))
		if err != nil {
			return fmt.Errorf("basic_auth_users: the password of %q is not a bcrypt hash (create one with htpasswd -nBC 10 NAME)", textfile.SafeName(name))
		}
		if cost > maxCost {
			return fmt.Errorf("basic_auth_users: user %q: bcrypt cost %d exceeds the maximum of %d (rehash with htpasswd -nBC 10 NAME)", name, cost, maxCost)
		}
		slowest = max(slowest, cost)
		c.users[name] = []byte(hash)
	}
	if len(c.users) == 0 {
		return nil
	}
	var err error
	c.decoyHash, err = bcrypt.GenerateFromPassword([]byte(rand.Text()), slowest)
	return err
}
